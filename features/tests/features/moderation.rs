//! Limits that tests against a running server cannot reach quickly: full room lists, full report queues and old audit entries.

use std::sync::Arc;

use features::audit::{Audit, Query};
use features::moderation::{Moderation, SERVER};
use features::{Host, derive_cmid, now_ms};
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::{BotRecord, RoomHead, RoomListEntry, RoomRow, User};
use schema::rest::{AuditActor, CreateReport, ReportCategory, ReportOutcome, UpdateServerSettings};
use schema::{ErrorCode, Role, RoomId, RoomKind, RoomSettings, UserId};
use store::{Expect, RecordsExt, SimStore, Write};
use uuid::Uuid;

use crate::fixture::{self, Cluster};

pub fn run(test: impl AsyncFnOnce(&Host, Moderation)) {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    node.runtime.block_on(async { test(&node.host, Moderation::start(&node.host)).await });
}

pub async fn user(host: &Host) -> UserId {
    let user =
        User { id: UserId(Uuid::now_v7()), name: String::new(), display: String::new(), admin: false, created_at: 0, last_seen: None };
    host.records().store(&user, Expect::Absent).await.unwrap();
    user.id
}

pub async fn submit(host: &Host, user: UserId, room: RoomId, command: RoomCommand) -> Result<u64, RequestError> {
    Ok(host.submit(user, room, derive_cmid(&[Uuid::now_v7().as_bytes()]), command).await?.seq)
}

pub async fn create(host: &Host, owner: UserId, kind: RoomKind, members: &[UserId]) -> Result<RoomId, RequestError> {
    let (room, settings) = (RoomId(Uuid::now_v7()), RoomSettings { name: "Name".into(), ..RoomSettings::default() });
    submit(host, owner, room, RoomCommand::Create { kind, settings, members: members.to_vec() }).await.map(|_| room)
}

async fn fill_room_list(host: &Host, user: UserId, rooms: u128) {
    let entry = |number| RoomListEntry { user, room: RoomId(Uuid::from_u128(number)), role: Role::Member, seq: 1 };
    host.records().put_many((1..=rooms).map(|number| Write::put(&entry(number), 1)).collect()).await.unwrap();
}

#[test]
fn other_users_cannot_fill_a_room_list() {
    run(async |host, _moderation| {
        let (sender, busy, full) = (user(host).await, user(host).await, user(host).await);
        fill_room_list(host, busy, 9_000).await;
        fill_room_list(host, full, 10_000).await;
        assert!(create(host, sender, RoomKind::Workspace, &[busy]).await.unwrap_err().message.contains("too many rooms"));
        let room = create(host, sender, RoomKind::Group, &[]).await.unwrap();
        assert_eq!(submit(host, sender, room, RoomCommand::Invite { user: busy }).await.unwrap_err().code, ErrorCode::Forbidden);
        submit(host, UserId::SYSTEM, room, RoomCommand::Invite { user: busy }).await.unwrap();

        let by_backend = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: vec![busy] };
        submit(host, sender, RoomId(Uuid::new_v4()), by_backend).await.unwrap();

        create(host, busy, RoomKind::Group, &[sender]).await.unwrap();
        assert!(create(host, full, RoomKind::Group, &[]).await.unwrap_err().message.contains("you are in too many rooms"));
    });
}

#[test]
fn a_bot_has_no_room_limit() {
    run(async |host, _moderation| {
        let sender = user(host).await;
        let bot = user(host).await;
        host.records().store(&BotRecord { user: bot }, Expect::Absent).await.unwrap();
        fill_room_list(host, bot, 10_000).await;
        create(host, sender, RoomKind::Group, &[bot]).await.unwrap();
    });
}

/// Stores `count` direct rooms of `user` that `creator` opened, and that were last active `idle_days` ago.
async fn fill_with_direct_rooms(host: &Host, user: UserId, creator: UserId, count: usize, idle_days: u64) {
    let at = now_ms() - idle_days * 86_400_000;
    let mut writes = Vec::new();
    for _ in 0..count {
        let room = RoomId(Uuid::new_v8(Uuid::new_v4().into_bytes()));
        writes.push(Write::put(&RoomListEntry { user, room, role: Role::Owner, seq: 1 }, 1));
        writes.push(Write::put(
            &RoomHead {
                slot: cluster::slot_of(cluster::Kind::Room, room.as_bytes(), fixture::SLOTS),
                room,
                head: 1,
                ordinal: 0,
                at,
                sent_at: None,
            },
            1,
        ));
        writes.push(Write::put(&RoomRow { room, kind: RoomKind::Direct, pair: Some((creator, user)) }, 1));
    }
    host.records().put_many(writes).await.unwrap();
}

async fn open_direct(host: &Host, from: UserId, to: UserId) -> Result<u64, RequestError> {
    let create = RoomCommand::Create { kind: RoomKind::Direct, settings: RoomSettings::default(), members: vec![to] };
    submit(host, from, RoomId::direct(from, to), create).await
}

#[test]
fn old_direct_rooms_and_a_full_list_of_groups_leave_a_user_reachable() {
    run(async |host, _moderation| {
        let customer = user(host).await;
        let agent = user(host).await;
        fill_with_direct_rooms(host, agent, agent, 35_000, 31).await;
        open_direct(host, customer, agent).await.unwrap();
        open_direct(host, agent, user(host).await).await.unwrap();
        create(host, customer, RoomKind::Group, &[agent]).await.unwrap();
        create(host, agent, RoomKind::Group, &[]).await.unwrap();

        let busy = user(host).await;
        fill_room_list(host, busy, 10_000).await;
        open_direct(host, customer, busy).await.unwrap();
    });
}

#[test]
fn active_direct_rooms_limit_their_creator_and_a_flood_does_not_silence_its_target() {
    run(async |host, _moderation| {
        let spammer = user(host).await;
        let target = user(host).await;
        let other = user(host).await;
        fill_with_direct_rooms(host, spammer, spammer, 10_000, 29).await;
        assert!(open_direct(host, spammer, other).await.unwrap_err().message.contains("you are in too many rooms"));

        fill_with_direct_rooms(host, target, spammer, 35_000, 29).await;
        assert!(open_direct(host, other, target).await.unwrap_err().message.contains("this user is in too many rooms"));
        open_direct(host, target, other).await.unwrap();
        create(host, target, RoomKind::Group, &[other]).await.unwrap();
    });
}

#[test]
fn one_stranger_cannot_use_up_a_users_requests() {
    run(async |host, moderation| {
        moderation
            .settings
            .update_server(UpdateServerSettings {
                message_requests: Some(true),
                require_recent_sign_in: None,
                require_two_factor: None,
                signup: None,
            })
            .await
            .unwrap();
        let (spammer, other, target) = (user(host).await, user(host).await, user(host).await);
        for _ in 0..20 {
            create(host, spammer, RoomKind::Workspace, &[target]).await.unwrap();
        }
        assert!(create(host, spammer, RoomKind::Group, &[target]).await.unwrap_err().message.contains("unanswered requests"));
        let workspace = Some(moderation.blocks.requests(target).await.unwrap()[0].room);
        for number in 0..=100 {
            let settings = RoomSettings { name: "Name".into(), workspace, ..RoomSettings::default() };
            let command = RoomCommand::Create { kind: RoomKind::Channel, settings, members: vec![target] };
            assert_eq!(submit(host, spammer, RoomId(Uuid::now_v7()), command).await.is_ok(), number < 100);
        }
        create(host, other, RoomKind::Group, &[target]).await.unwrap();
        assert_eq!(moderation.blocks.requests(target).await.unwrap().len(), 21);
    });
}

#[test]
fn one_user_cannot_fill_a_report_queue() {
    run(async |host, moderation| {
        let (author, reporter) = (user(host).await, user(host).await);
        let room = create(host, author, RoomKind::Group, &[reporter]).await.unwrap();
        let report = |user, seq| {
            moderation
                .reports
                .create(user, CreateReport { room, seq, category: ReportCategory::Harassment, escalate: false, revealed: None })
        };
        let (mut ids, mut seq) = (Vec::new(), 0);
        for number in 0..=100 {
            seq = submit(host, author, room, RoomCommand::Post { text: format!("message {number}"), reply: None, origin: None })
                .await
                .unwrap();
            ids.extend(report(reporter, seq).await.ok());
        }
        assert_eq!(ids.len(), 100);
        assert_eq!(report(reporter, seq).await.unwrap_err().code, ErrorCode::QuotaExceeded);

        let first = moderation.reports.get(ids[0]).await.unwrap();
        assert_eq!(moderation.reports.evidence(&first).await.unwrap(), ["message 0"]);
        moderation.reports.resolve(&first, UserId::SYSTEM, ReportOutcome::Dismissed).await.unwrap();
        assert!(moderation.reports.evidence(&first).await.unwrap().is_empty());
        report(reporter, seq).await.unwrap();
    });
}

#[test]
fn old_audit_entries_leave_the_logs_of_the_server_and_the_workspace() {
    run(async |host, _moderation| {
        let (audit, workspace) = (Audit::new(host.clone()), create(host, user(host).await, RoomKind::Workspace, &[]).await.unwrap());
        let today = || (now_ms() / 86_400_000) as u32;
        let first_day = today();
        for _ in 0..250 {
            audit.record(AuditActor::Cli, "test", &[("scope", workspace.to_string())]).await;
        }
        let count = async |scope| {
            let query = Query { action: String::new(), involving: String::new(), cursor: String::new(), limit: 1_000 };
            audit.list(scope, query).await.unwrap().entries.len()
        };
        audit.delete_before(first_day).await.unwrap();
        assert_eq!((count(SERVER).await, count(workspace).await), (250, 250));
        audit.delete_before(today() + 1).await.unwrap();
        assert_eq!((count(SERVER).await, count(workspace).await), (0, 0));
    });
}

#[test]
fn a_sanction_takes_effect_without_reloading_the_others() {
    let folder = tempfile::tempdir().unwrap();
    let counting = crate::counting::Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || counting.store());
    let (host, runtime) = (&cluster.nodes[0].host, &cluster.nodes[0].runtime);
    runtime.block_on(async {
        let moderation = Moderation::start(host);
        let (settings, ann, ben) = (&moderation.settings, user(host).await, user(host).await);
        let room = create(host, ann, RoomKind::Group, &[ben]).await.unwrap();
        let post = async |user| submit(host, user, room, RoomCommand::Post { text: "hello".into(), reply: None, origin: None }).await;
        post(ben).await.unwrap();
        let timeout = schema::rest::PutSanction { kind: schema::rest::SanctionKind::Timeout, seconds: Some(600), reason: String::new() };
        let sanction = settings.impose(SERVER, Some(room), ben, ann, timeout).await.unwrap();
        counting.take();
        assert_eq!(post(ben).await.unwrap_err().code, ErrorCode::Forbidden);
        post(ann).await.unwrap();
        assert!(!counting.take().reads.contains(&schema::record::Table::Moderation));
        settings.lift(SERVER, sanction).await.unwrap();
        post(ben).await.unwrap();
    });
}

#[test]
fn a_flag_that_its_node_never_filed_is_reported_by_a_job() {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (host, runtime) = (&cluster.nodes[0].host, &cluster.nodes[0].runtime);
    let rule = serde_json::json!({ "name": "Fruit", "kind": "words", "action": "flag", "values": ["durian"] });
    let rules = vec![serde_json::from_value(rule).unwrap()];
    cluster.nodes[0].ring.set_feature_level(schema::level::Capability::SafeDefaults.level());
    // Nothing drives this runtime, so the flags in memory are as good as lost.
    let stalled = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let moderation = {
        let _stalled = stalled.enter();
        Moderation::start(host)
    };
    let (room, seq) = runtime.block_on(async {
        moderation.settings.save_rules(SERVER, rules).await.unwrap();
        let ann = user(host).await;
        let room = create(host, ann, RoomKind::Group, &[]).await.unwrap();
        (room, submit(host, ann, room, RoomCommand::Post { text: "durian".into(), reply: None, origin: None }).await.unwrap())
    });
    let open = || runtime.block_on(moderation.reports.list(SERVER, false, None, 10)).unwrap().reports;
    assert!(open().is_empty());

    let queue = features::jobs::Queue::new(host.clone(), "flags").with_clock(|| now_ms() + 600_000);
    runtime.spawn(features::jobs::run(queue, moderation.flags.clone()));
    fixture::until("the flag is reported", || !open().is_empty());
    assert_eq!(Vec::from_iter(open().iter().map(|report| (report.room, report.seq))), [(room, seq)]);
}
