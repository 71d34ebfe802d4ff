//! What a caller is not shown: foreign external IDs, declined requests and a bot's answers to an erased user.

use std::sync::Arc;

use actors::node::InboxQuery;
use features::bots::Bots;
use features::feed;
use features::inbox::{Viewer, participants_for};
use features::integrations::Registry;
use features::moderation::Moderation;
use features::platform::lifecycle::BoxFuture;
use features::privacy::{Accounts, Eraser, Erasures, Indexer, Ledger};
use features::retention::Retention;
use features::tenants::issuer_in;
use schema::client::RoomCommand;
use schema::event::Origin;
use schema::record::ManagedAccount;
use schema::rest::{ErasureRequester, ErasureStage, LinkedIdentity};
use schema::{RoomId, RoomKind, RoomSettings, UserId};
use serde_json::json;
use store::{Expect, RecordsExt, SimStore};
use uuid::Uuid;

use crate::chat;
use crate::fixture::{self, Cluster, Process, until};
use crate::moderation::{run, submit, user};

fn start() -> Cluster {
    let store = Arc::new(SimStore::default());
    Cluster::start(1, || fixture::store(store.clone()))
}

async fn enable_requests(moderation: &Moderation) {
    moderation.settings.update_server(serde_json::from_value(json!({ "message_requests": true })).unwrap()).await.unwrap();
}

#[test]
fn each_viewer_gets_only_the_external_ids_that_it_may_look_up() {
    run(async |host, _moderation| {
        let [acme, other] = [1, 2].map(|number| Some(RoomId::from_bytes([number; 16])));
        let mut users = Vec::new();
        for (tenant, subject) in [(acme, "customer"), (other, "foreigner"), (None, "staff")] {
            let identity = LinkedIdentity { issuer: issuer_in(tenant, "app"), subject: subject.to_owned() };
            let account = ManagedAccount { user: user(host).await, identities: vec![identity], ..ManagedAccount::default() };
            host.records().store(&account, Expect::Absent).await.unwrap();
            users.push(account.user);
        }
        let seen_by = async |viewer: Viewer| {
            let found = participants_for(host, viewer, users.iter().copied().collect(), "app").await.unwrap();
            users.iter().filter_map(|user| found[user].external_id.clone()).collect::<Vec<_>>()
        };
        assert_eq!(seen_by(Viewer::Key(None)).await, ["customer", "foreigner", "staff"]);
        assert_eq!(seen_by(Viewer::Key(acme)).await, ["customer"]);
        assert_eq!(seen_by(Viewer::User(users[2])).await, ["staff"]);
    });
}

#[test]
fn a_declined_request_leaves_the_inbox_until_it_is_accepted() {
    let cluster = start();
    let node = &cluster.nodes[0];
    let moderation = node.runtime.block_on(async { Moderation::start(&node.host) });
    node.runtime.block_on(enable_requests(&moderation));
    let (stranger, ann) = (chat::user(1), chat::user(2));
    let room = chat::direct(node, stranger, ann);
    chat::post(node, stranger, room, "hello");
    let listed = |user: UserId| {
        let query = InboxQuery { limit: 10, ..InboxQuery::default() };
        node.runtime.block_on(node.node.inbox(user, query)).unwrap().0.len()
    };
    until("the request is listed", || listed(ann) == 1 && listed(stranger) == 1);

    node.runtime.block_on(moderation.blocks.decline(ann, room)).unwrap();
    assert_eq!((listed(ann), listed(stranger)), (0, 1));
    node.runtime.block_on(moderation.blocks.accept(ann, room)).unwrap();
    assert_eq!(listed(ann), 1);
}

#[test]
fn a_member_of_a_backends_room_needs_a_strangers_consent_but_the_backend_does_not() {
    run(async |host, moderation| {
        enable_requests(&moderation).await;
        let (owner, first, added, stranger) = (user(host).await, user(host).await, user(host).await, user(host).await);
        let room = RoomId(Uuid::new_v4());
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: vec![first] };
        submit(host, owner, room, create).await.unwrap();
        submit(host, UserId::SYSTEM, room, RoomCommand::Invite { user: added }).await.unwrap();
        submit(host, first, room, RoomCommand::Invite { user: stranger }).await.unwrap();
        for (user, expected) in [(first, 0), (added, 0), (stranger, 1)] {
            assert_eq!(moderation.blocks.requests(user).await.unwrap().len(), expected);
        }

        submit(host, stranger, room, RoomCommand::Leave).await.unwrap();
        let refused = submit(host, first, room, RoomCommand::Invite { user: stranger }).await.unwrap_err();
        assert!(refused.message.contains("cannot be added again"), "{refused}");
    });
}

struct NoAccounts;

impl Accounts for NoAccounts {
    fn anonymize(&self, _: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async { Ok(()) })
    }
}

fn erase(node: &Process, user: UserId) {
    let folder = tempfile::tempdir().unwrap();
    let host = &node.host;
    let erasures = Erasures::new(host.clone());
    node.runtime.block_on(async {
        let ledger = Ledger { path: folder.path().join("erasures") };
        let eraser = Eraser { erasures: erasures.clone(), accounts: Arc::new(NoAccounts), personal_data: Vec::new(), ledger };
        tokio::spawn(feed::run(host.clone(), Indexer::new(host.clone(), Retention::new(host.clone())), feed::Limits::default()));
        tokio::spawn(eraser.work());
    });
    let stage = || node.runtime.block_on(erasures.request(user, ErasureRequester::ApiKey)).unwrap().stage;
    until("the erasure finishes", || stage() == ErasureStage::Done);
}

fn register_bot(node: &Process, bot: UserId) {
    node.runtime.block_on(async { Bots::new(Registry::new(node.host.clone())).register(bot).await.unwrap() });
}

fn import(node: &Process, author: UserId, room: RoomId) -> u64 {
    let origin = Some(Origin { at: 1_600_000_000_000, thread: None });
    chat::submit(node, author, room, RoomCommand::Post { text: "imported".into(), reply: None, origin })
}

fn is_kept(node: &Process, room: RoomId, seq: u64) -> bool {
    !node.runtime.block_on(node.host.messages_at_unchecked(room, &[seq])).unwrap().0.is_empty()
}

#[test]
fn erasure_removes_a_bots_private_answers_but_not_a_friends() {
    let cluster = start();
    let node = &cluster.nodes[0];
    let [ann, bot, friend] = [1, 2, 3].map(chat::user);
    let answers = [bot, friend].map(|peer| {
        let room = chat::direct(node, ann, peer);
        (room, chat::post(node, peer, room, "about your illness"))
    });
    register_bot(node, bot);
    erase(node, ann);
    assert_eq!(answers.map(|(room, seq)| is_kept(node, room, seq)), [false, true]);
}

#[test]
fn erasing_an_imported_author_keeps_the_rest_of_other_users_direct_rooms() {
    let cluster = start();
    let node = &cluster.nodes[0];
    let [ann, bot, ben, employee] = [1, 2, 3, 4].map(chat::user);
    let rooms = [(ann, bot), (bot, ben)].map(|(first, second)| {
        let room = chat::direct(node, first, second);
        (room, [chat::post(node, first, room, "hello"), import(node, employee, room), chat::post(node, second, room, "hello")])
    });
    register_bot(node, bot);
    erase(node, employee);
    for (room, seqs) in rooms {
        assert_eq!(seqs.map(|seq| is_kept(node, room, seq)), [true, false, true]);
    }
}

#[test]
fn erasure_deletes_a_group_without_members_only_if_the_user_was_one() {
    let cluster = start();
    let node = &cluster.nodes[0];
    let [ann, employee] = [1, 2].map(chat::user);
    let rooms = [ann, employee].map(|owner| {
        let room = RoomId(Uuid::now_v7());
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
        chat::submit(node, owner, room, create);
        import(node, employee, room);
        chat::submit(node, UserId::SYSTEM, room, RoomCommand::Kick { user: owner });
        room
    });
    erase(node, employee);
    assert_eq!(rooms.map(|room| node.runtime.block_on(node.host.is_deleted(room)).unwrap()), [false, true]);
}
