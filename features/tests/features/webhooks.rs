//! What a webhook costs other rooms, where its log lives, its batches, and account events across a crash.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;

use cluster::Kind;
use features::integrations::Registry;
use features::now_ms;
use features::outbound::{Outbound, Policy};
use features::server_api::AppData;
use features::webhooks::{AccountChange, Notices, Webhooks};
use parking_lot::Mutex;
use schema::record::{DisabledAccount, FeedCursor, WebhookLog, WebhookLogShard};
use schema::rest::{DeadLetterPolicy, WebhookDelivery, WebhookEventType};
use schema::{ErrorCode, IntegrationId, RoomId, UserId};
use serde_json::{Value, json};
use store::{Expect, RecordsExt, SimStore};

use crate::fixture::{Cluster, Process, store, until};
use crate::moderation::user;

pub fn outbound() -> Outbound {
    Outbound::new(Policy { public: false, networks: vec!["127.0.0.1/32".parse().unwrap()] }, &[]).unwrap()
}

/// Returns its URL, and the bodies that it has received.
pub fn endpoint() -> (String, Arc<Mutex<Vec<Value>>>) {
    let (listener, bodies) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::<Mutex<Vec<Value>>>::default());
    let (url, received) = (format!("http://{}/", listener.local_addr().unwrap()), bodies.clone());
    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten().map(BufReader::new) {
            let head: Vec<String> = socket.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse::<usize>().ok());
            let mut body = vec![0; length.unwrap_or(0)];
            if length.is_some() && socket.read_exact(&mut body).is_ok() {
                received.lock().push(serde_json::from_slice(&body).unwrap());
                let _ = socket.get_mut().write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n");
            }
        }
    });
    (url, bodies)
}

fn service(node: &Process) -> (Webhooks, Registry) {
    let registry = Registry::new(node.host.clone());
    node.runtime.block_on(registry.reload()).unwrap();
    (Webhooks::new(registry.clone(), outbound(), AppData::new(node.host.clone())), registry)
}

fn create(node: &Process, webhooks: &Webhooks, request: Value) -> Result<IntegrationId, ErrorCode> {
    let created = node.runtime.block_on(webhooks.create(serde_json::from_value(request).unwrap()));
    created.map(|created| created.webhook.id).map_err(|error| error.code)
}

/// The events of a busy room can be dated a little ahead of the clock.
fn pass_recent_events() {
    let now = now_ms();
    until("the clock advances", || now_ms() > now + 50);
}

#[test]
fn a_new_webhook_stores_cursors_only_for_active_rooms_that_it_covers() {
    let shared = Arc::<SimStore>::default();
    let cluster = Cluster::start(1, || store(shared.clone()));
    let (node, rooms) = (&cluster.nodes[0], Vec::from_iter((1..=20).map(|number| cluster.create_room(number))));
    cluster.project();
    pass_recent_events();
    let ((url, bodies), (webhooks, _)) = (endpoint(), service(node));
    let one = create(node, &webhooks, json!({ "url": url, "rooms": [rooms[0]] })).unwrap();
    let all = create(node, &webhooks, json!({ "url": endpoint().0 })).unwrap();
    node.runtime.spawn(webhooks.clone().run());
    let cursors = |id: IntegrationId| {
        cluster.settle(&format!("webhook:{id}"));
        let key = |room: RoomId| FeedCursor::key_of(&format!("webhook:{id}"), node.ring.slot(Kind::Room, room.as_bytes()), room);
        Vec::from_iter(rooms.iter().copied().filter(|room| shared.with(|core| core.get(&key(*room))).is_some()))
    };
    assert_eq!((cursors(one), cursors(all)), (vec![], vec![]));
    cluster.post(rooms[1]);
    cluster.post(rooms[0]);
    until("the active rooms have cursors", || cursors(all).len() >= 2 && !cursors(one).is_empty());
    assert_eq!((cursors(one), cursors(all)), (rooms[..1].to_vec(), rooms[..2].to_vec()));

    // A room that joins the filter starts now, although it has no cursor.
    pass_recent_events();
    node.runtime.block_on(webhooks.update(one, serde_json::from_value(json!({ "rooms": rooms[..2] })).unwrap())).unwrap();
    cluster.post(rooms[1]);
    let received = || BTreeSet::from_iter(bodies.lock().iter().map(|body| format!("{} {}", body["data"]["room"], body["data"]["seq"])));
    let expected = BTreeSet::from([format!("\"{}\" 2", rooms[0]), format!("\"{}\" 3", rooms[1])]);
    until("the new room's event arrives", || received().is_superset(&expected));
    assert_eq!(received(), expected);
}

#[test]
fn the_log_is_written_in_shards_and_read_with_the_row_of_release_0_2() {
    let shared = Arc::<SimStore>::default();
    let cluster = Cluster::start(1, || store(shared.clone()));
    let (node, room) = (&cluster.nodes[0], cluster.create_room(1));
    let (webhooks, _) = service(node);
    let id = create(node, &webhooks, json!({ "url": endpoint().0, "events": ["message.created"] })).unwrap();
    let event = WebhookEventType::MessageCreated;
    let old = WebhookDelivery { room, seq: 77, event, at: 1, duration_ms: 1, replay: false, status: Some(200), error: None };
    node.runtime.block_on(shared.store(&WebhookLog { webhook: id, deliveries: vec![old] }, Expect::Absent)).unwrap();
    node.runtime.spawn(webhooks.clone().run());
    cluster.post(room);
    let log = || Vec::from_iter(node.runtime.block_on(webhooks.deliveries(id)).unwrap().iter().map(|delivery| delivery.seq));
    until("the delivery is logged", || log() == [2, 77]);
    let row = |shard| shared.with(|core| core.get(&WebhookLogShard::key_of(id, shard)));
    assert_eq!(row(None).unwrap().stamp, 1);

    node.runtime.block_on(webhooks.delete(id)).unwrap();
    until("the log is removed", || (0..=u8::MAX).map(Some).chain([None]).all(|shard| row(shard).is_none()));
}

#[test]
fn the_batch_setting_survives_other_changes() {
    let shared = Arc::<SimStore>::default();
    let cluster = Cluster::start(1, || store(shared.clone()));
    let node = &cluster.nodes[0];
    let (webhooks, _) = service(node);
    let id = create(node, &webhooks, json!({ "url": endpoint().0 })).unwrap();
    let update = |request: Value| {
        let updated = node.runtime.block_on(webhooks.update(id, serde_json::from_value(request).unwrap()));
        updated.map(|webhook| webhook.batch).map_err(|error| error.code)
    };
    assert_eq!(update(json!({ "batch": false })), Ok(false));
    assert_eq!(update(json!({ "batch": true })), Ok(true));
    node.runtime.block_on(webhooks.rotate_secret(id)).unwrap();
    node.runtime.block_on(webhooks.set_dead_letter_policy(id, DeadLetterPolicy { after_attempts: Some(3) })).unwrap();
    node.runtime.block_on(webhooks.update(id, serde_json::from_value(json!({ "paused": true })).unwrap())).unwrap();
    assert_eq!(update(json!({ "rooms": [RoomId::from_bytes([1; 16])] })), Ok(true));
}

#[test]
fn a_backlog_arrives_in_order_in_full_batches() {
    let shared = Arc::<SimStore>::default();
    let cluster = Cluster::start(1, || store(shared.clone()));
    let node = &cluster.nodes[0];
    let room = cluster.create_room(1);
    let (url, bodies) = endpoint();
    let (webhooks, _) = service(node);
    let request = json!({ "url": url, "events": ["message.created"], "batch": true });
    node.runtime.block_on(webhooks.create(serde_json::from_value(request).unwrap())).unwrap();
    let posted = Vec::from_iter((0..150).map(|_| cluster.post(room)));
    cluster.project();
    node.runtime.spawn(webhooks.clone().run());

    let batches = || Vec::from_iter(bodies.lock().iter().map(|body| body["data"]["events"].as_array().unwrap().clone()));
    until("every event arrives", || batches().concat().len() >= posted.len());
    assert_eq!(Vec::from_iter(batches().iter().map(Vec::len)), [100, 50]);
    let ids = Vec::from_iter(batches().concat().iter().map(|event| event["id"].as_str().unwrap().to_owned()));
    assert_eq!(ids, Vec::from_iter(posted.iter().map(|seq| format!("evt_{room}_{seq}"))));
}

#[test]
fn an_account_event_survives_its_node_and_waits_for_its_change() {
    let shared = Arc::<SimStore>::default();
    let mut cluster = Cluster::start(2, || store(shared.clone()));
    let ((url, bodies), (webhooks, registry), first) = (endpoint(), service(&cluster.nodes[0]), &cluster.nodes[0]);
    let request = json!({ "url": url, "events": ["user.created", "user.disabled"] });
    create(first, &webhooks, request).unwrap();
    let ann = first.runtime.block_on(async {
        let (ann, notices) = (user(&first.host).await, Notices::new(registry));
        notices.account(UserId::from_bytes([9; 16]), AccountChange::Created).await.unwrap();
        for change in [AccountChange::Disabled, AccountChange::Erased, AccountChange::Created] {
            notices.account(ann, change).await.unwrap();
        }
        ann
    });
    cluster.kill(0);
    cluster.assign([1; 4]);

    let next = &cluster.nodes[0];
    next.runtime.spawn(service(next).0.run());
    until("the creation arrives", || !bodies.lock().is_empty());
    next.runtime
        .block_on(shared.store(&DisabledAccount { user: ann, since: 1, ban_only: None, deleted_bot: false }, Expect::Absent))
        .unwrap();
    until("the disabling arrives", || bodies.lock().len() >= 2);
    let received = Vec::from_iter(bodies.lock().iter().map(|body| json!([body["type"], body["data"]["user"], body["data"]["disabled"]])));
    assert_eq!(received, [json!(["user.created", ann, false]), json!(["user.disabled", ann, true])]);
}
