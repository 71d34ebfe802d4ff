//! Room types: what they refuse, whom they belong to, what they cost, and their limits.

use features::Host;
use features::moderation::{Moderation, SERVER};
use features::platform::lifecycle::RoomData;
use features::server_api::{AppData, ServerRooms};
use schema::access::RoomAccess;
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::content::{Attachment, Custom};
use schema::error::RequestError;
use schema::event::Message;
use schema::record::{RoomAppData, Table};
use schema::rest::{RoomType, ServerRoom, UpdateRoom};
use schema::{ErrorCode, Role, RoomId, RoomKind, RoomSettings, UserId};
use serde_json::{Value, json};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::chat;
use crate::counting::Counting;
use crate::fixture::Cluster;
use crate::moderation::{create, run, submit, user};

fn rooms(host: &Host) -> ServerRooms {
    ServerRooms::new(host.clone(), AppData::new(host.clone()))
}

async fn define(moderation: &Moderation, tenant: Option<RoomId>, name: &str, roles: Value) -> Result<RoomType, RequestError> {
    moderation.room_types.put(tenant, name.to_owned(), serde_json::from_value(roles).unwrap()).await
}

async fn set_type(host: &Host, moderation: &Moderation, room: RoomId, name: &str) -> Result<ServerRoom, RequestError> {
    let request = UpdateRoom { room_type: Some(name.to_owned()), ..UpdateRoom::default() };
    rooms(host).change(room, request, &moderation.room_types).await
}

/// Gives the room a new type of the server.
pub async fn limit(host: &Host, moderation: &Moderation, room: RoomId, roles: Value) {
    define(moderation, None, "limited", roles).await.unwrap();
    set_type(host, moderation, room, "limited").await.unwrap();
}

async fn ensure(host: &Host, tenant: Option<RoomId>, name: &str, member: UserId) -> Result<RoomId, RequestError> {
    let request = json!({ "external_id": Uuid::now_v7().to_string(), "members": [member], "room_type": name });
    Ok(rooms(host).ensure(tenant, serde_json::from_value(request).unwrap()).await?.id)
}

fn post() -> RoomCommand {
    RoomCommand::Post { text: "I will pay 500".into(), reply: None, origin: None }
}

fn delete(target: u64) -> RoomCommand {
    RoomCommand::Delete { target, reason: None }
}

/// `ok`, or the right that the room's type denies. Any other refusal fails the test.
async fn attempt(host: &Host, user: UserId, room: RoomId, command: RoomCommand) -> String {
    let Err(rejected) = submit(host, user, room, command).await else { return "ok".to_owned() };
    let right = rejected.message.strip_prefix("your application does not permit this: the room's type denies `");
    right.and_then(|rest| rest.split('`').next()).unwrap_or_else(|| panic!("{rejected}")).to_owned()
}

#[test]
fn a_type_limits_its_role_from_the_rooms_creation_until_it_is_removed() {
    run(async |host, moderation| {
        let (customer, agent) = (user(host).await, user(host).await);
        let denied = json!({ "member": { "deny": ["edit", "delete", "upload", "call", "edit_documents", "leave"] } });
        define(&moderation, None, "ticket", denied).await.unwrap();
        let room = ensure(host, None, "ticket", customer).await.unwrap();
        submit(host, UserId::SYSTEM, room, RoomCommand::Role { user: agent, role: Role::Moderator }).await.unwrap();
        let target = submit(host, customer, room, post()).await.unwrap();
        let with_file = RoomCommand::post(Message { text: "file".into(), attachments: vec![Attachment::default()], ..Message::default() });
        let edit = RoomCommand::Edit { target, text: "I will pay 5".into() };
        for (command, right) in [(edit, "edit"), (delete(target), "delete"), (with_file, "upload"), (RoomCommand::Leave, "leave")] {
            assert_eq!(attempt(host, customer, room, command).await, right);
        }
        for action in [Action::Upload, Action::WriteFolder, Action::JoinCall, Action::EditDocument] {
            assert_eq!(host.authorize(customer, room, action).await, Err(ErrorCode::Forbidden), "{action:?}");
            assert_eq!(host.authorize(agent, room, action).await, Ok(()), "{action:?}");
        }

        // Other writes of the room's row keep the type.
        AppData::new(host.clone()).set_room(room, Custom::default()).await.unwrap();
        assert_eq!(rooms(host).get(room).await.unwrap().room_type.as_deref(), Some("ticket"));
        define(&moderation, None, "ticket", json!({ "member": { "deny": ["leave"] } })).await.unwrap();
        assert_eq!(attempt(host, customer, room, delete(target)).await, "ok");
        assert_eq!(attempt(host, customer, room, RoomCommand::Leave).await, "leave");
        assert_eq!(set_type(host, &moderation, room, "").await.unwrap().room_type, None);
        assert_eq!(attempt(host, customer, room, RoomCommand::Leave).await, "ok");
    });
}

#[test]
fn deleting_ones_own_and_other_users_messages_are_separate_rights() {
    run(async |host, moderation| {
        let (owner, member) = (user(host).await, user(host).await);
        let room = create(host, owner, RoomKind::Group, &[member]).await.unwrap();
        for (right, expected) in [("delete", ["delete", "ok"]), ("delete_others", ["ok", "delete_others"])] {
            limit(host, &moderation, room, json!({ "owner": { "deny": [right] } })).await;
            for (author, expected) in [owner, member].into_iter().zip(expected) {
                let target = submit(host, author, room, post()).await.unwrap();
                assert_eq!(attempt(host, owner, room, delete(target)).await, expected);
            }
        }
    });
}

#[test]
fn archiving_or_restoring_does_not_carry_a_denied_change_of_settings() {
    run(async |host, moderation| {
        let owner = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        limit(host, &moderation, room, json!({ "owner": { "deny": ["change_settings"] } })).await;
        for archived in [true, false] {
            for (name, expected) in [("Other", "change_settings"), ("Name", "ok")] {
                let settings = RoomSettings { name: name.into(), archived, ..RoomSettings::default() };
                assert_eq!(attempt(host, owner, room, RoomCommand::Settings { settings }).await, expected);
            }
        }
    });
}

#[test]
fn a_type_that_allows_nothing_limits_viewers_but_not_the_steps_of_an_erasure() {
    run(async |host, moderation| {
        let (owner, member, viewer) = (user(host).await, user(host).await, user(host).await);
        let room = create(host, owner, RoomKind::Group, &[member]).await.unwrap();
        let access: RoomAccess = serde_json::from_value(json!({ "viewers": "signed_in", "post": true, "react": true })).unwrap();
        rooms(host).set_access_settings(room, schema::rest::RoomAccessSettings::new(access, Default::default())).await.unwrap();
        let target = submit(host, member, room, post()).await.unwrap();
        let react = |on| RoomCommand::React { target, emoji: "👍".into(), on };
        submit(host, member, room, react(true)).await.unwrap();
        assert_eq!(attempt(host, viewer, room, post()).await, "ok");

        limit(host, &moderation, room, json!({ "owner": { "allow": [] } })).await;
        assert_eq!(attempt(host, viewer, room, post()).await, "post");
        assert_eq!(attempt(host, member, room, react(false)).await, "ok");
        host.delete_messages(room, &[target], None).await.unwrap();
        assert_eq!(attempt(host, UserId::SYSTEM, room, RoomCommand::Kick { user: member }).await, "ok");
    });
}

#[test]
fn a_tenants_type_is_its_own_overrides_the_servers_and_ends_with_its_workspace() {
    run(async |host, moderation| {
        let (owner, member) = (user(host).await, user(host).await);
        let acme = create(host, owner, RoomKind::Workspace, &[member]).await.unwrap();
        let other = create(host, owner, RoomKind::Workspace, &[member]).await.unwrap();
        define(&moderation, Some(acme), "ticket", json!({ "member": { "deny": ["post"] } })).await.unwrap();
        for tenant in [None, Some(other)] {
            assert_eq!(ensure(host, tenant, "ticket", member).await.unwrap_err().code, ErrorCode::BadRequest);
        }
        define(&moderation, None, "ticket", json!({ "member": { "deny": ["leave"] } })).await.unwrap();
        for (tenant, expected) in [(acme, ["post", "ok"]), (other, ["ok", "leave"])] {
            let room = ensure(host, Some(tenant), "ticket", member).await.unwrap();
            assert_eq!([attempt(host, member, room, post()).await, attempt(host, member, room, RoomCommand::Leave).await], expected);
        }
        AppData::new(host.clone()).purge(acme).await.unwrap();
        assert!(moderation.room_types.list(Some(acme)).await.unwrap().is_empty());
        assert_eq!(moderation.room_types.list(None).await.unwrap().len(), 1);
    });
}

#[test]
fn names_and_the_number_of_types_are_limited_and_an_unknown_type_changes_nothing() {
    run(async |host, moderation| {
        for name in [String::new(), "a b".to_owned(), "x".repeat(65)] {
            assert_eq!(define(&moderation, None, &name, json!({})).await.unwrap_err().code, ErrorCode::BadRequest);
        }
        for number in 0..100 {
            define(&moderation, None, &format!("{number:064}"), json!({})).await.unwrap();
        }
        assert!(define(&moderation, None, "more", json!({})).await.unwrap_err().message.contains("at most 100 room types"));
        let existing = "0".repeat(64);
        define(&moderation, None, &existing, json!({ "guest": {} })).await.unwrap();
        moderation.room_types.delete(None, &existing).await.unwrap();
        assert_eq!(moderation.room_types.delete(None, &existing).await.unwrap_err().code, ErrorCode::NotFound);

        let room = create(host, user(host).await, RoomKind::Group, &[]).await.unwrap();
        let request = UpdateRoom { topic: Some("Refunds".into()), room_type: Some(existing), ..UpdateRoom::default() };
        assert!(rooms(host).change(room, request, &moderation.room_types).await.unwrap_err().message.starts_with("field `room_type`"));
        assert_eq!(rooms(host).get(room).await.unwrap().settings.topic, "");
    });
}

#[test]
fn the_next_owner_of_a_room_enforces_its_type() {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let mut cluster = Cluster::start(2, || crate::fixture::store(store.clone()));
    let (node, member) = (&cluster.nodes[0], chat::user(2));
    let room = chat::group(node, chat::user(1), vec![member]);
    node.runtime.block_on(async { limit(&node.host, &Moderation::start(&node.host), room, json!({ "member": { "allow": [] } })).await });
    cluster.kill(0);
    cluster.assign([1; 4]);
    let node = &cluster.nodes[0];
    node.runtime.block_on(async {
        let _moderation = Moderation::start(&node.host);
        assert_eq!(attempt(&node.host, member, room, RoomCommand::Leave).await, "leave");
    });
}

#[test]
fn a_room_without_a_type_is_read_once_and_only_if_its_scopes_have_types() {
    for (types, expected) in [(0, [0, 0]), (1, [1, 0])] {
        let folder = tempfile::tempdir().unwrap();
        let counting = Counting::new(crate::embedded(&folder));
        let cluster = Cluster::start(1, || counting.store());
        let (node, author) = (&cluster.nodes[0], chat::user(1));
        // Stored directly, because the notice of a change would evict the cache at an unknown moment.
        let mut row = RoomAppData::empty(SERVER);
        row.room_types = vec![RoomType::new("ticket".into(), serde_json::from_str("{}").unwrap()); types];
        node.runtime.block_on(node.host.records().store(&row, Expect::Absent)).unwrap();
        let _moderation = node.runtime.block_on(async { Moderation::start(&node.host) });
        let room = chat::group(node, author, Vec::new());
        counting.take();
        let reads_of_a_post = || {
            chat::post(node, author, room, "hello");
            counting.take().reads.into_iter().filter(|table| *table == Table::AppData).count()
        };
        assert_eq!([reads_of_a_post(), reads_of_a_post()], expected);
    }
}

#[test]
fn a_moderator_outside_the_room_has_a_moderators_limits_when_the_system_acts() {
    run(async |host, moderation| {
        let owner = user(host).await;
        let outsider = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        for (role, expected) in [("member", None), ("moderator", Some(ErrorCode::Forbidden))] {
            limit(host, &moderation, room, json!({ role: { "deny": ["delete_others"] } })).await;
            let target = submit(host, owner, room, post()).await.unwrap();
            let cmid = features::derive_cmid(&[role.as_bytes()]);
            let deleted = host.submit_for(outsider, Action::DeleteMessage { own: false }, room, cmid, delete(target)).await;
            assert_eq!(deleted.err().map(|error| error.code), expected, "{role}");
        }
    });
}

#[test]
fn the_systems_posts_for_a_user_share_their_interval_of_slow_mode() {
    run(async |host, moderation| {
        let owner = user(host).await;
        let member = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[member]).await.unwrap();
        moderation.settings.set_limits(room, serde_json::from_value(json!({ "slow_mode_seconds": 600 })).unwrap()).await.unwrap();
        let post_for = |user: UserId, number: u8| {
            host.submit_for(user, Action::Post, room, features::derive_cmid(&[user.as_bytes().as_slice(), &[number]]), post())
        };
        let accepted = async |user: UserId| -> Vec<u8> {
            let results = futures_util::future::join_all((0..5).map(|number| post_for(user, number))).await;
            (0..).zip(results).filter_map(|(number, result)| result.is_ok().then_some(number)).collect()
        };
        let first = accepted(member).await;
        assert_eq!(first.len(), 1);
        assert_eq!(accepted(member).await, first, "only a retry succeeds");
        assert_eq!(submit(host, member, room, post()).await.unwrap_err().code, ErrorCode::Forbidden);
        assert_eq!(accepted(owner).await.len(), 5);
    });
}
