//! The expiry and the timing of notification rows, which tests against a running server cannot control.

use std::sync::Arc;

use features::integrations::Registry;
use features::mail::Mailer;
use features::moderation::Blocks;
use features::notify::{Config, InboxQuery, Notifier};
use features::outbound::{Outbound, Policy};
use features::server_api::ApiKeys;
use features::{jobs, now_ms};
use schema::record::{InboxRow, NOTIFY_WEEK_MS, NotifiedUser, NotifyExpiryRow, OutcomeRow};
use schema::rest::{ActivityKind, NotifyReason};
use schema::{RoomId, UserId};
use store::{SimStore, Write};
use tokio::task::JoinSet;

use crate::fixture::{self, AUTHOR, Cluster, Process, until};

/// Pushes only to loopback.
pub fn start(node: &Process, tasks: &mut JoinSet<()>) -> Arc<Notifier> {
    start_with_mailer(node, None, tasks)
}

pub fn start_with_mailer(node: &Process, mailer: Option<Mailer>, tasks: &mut JoinSet<()>) -> Arc<Notifier> {
    let _runtime = node.runtime.enter();
    let config = Config {
        outbound: Outbound::new(Policy { networks: vec!["127.0.0.1/32".parse().unwrap()], public: false }, &[]).unwrap(),
        contact: String::new(),
        mobile: Arc::default(),
        mailer,
        public_url: String::new(),
        digest_interval_ms: 1,
        api_keys: ApiKeys::new(Registry::new(node.host.clone())),
    };
    Notifier::start(node.host.clone(), Blocks::new(node.host.clone()), config, tasks)
}

/// Several pages of users in each of two shards, which are far apart in the current index.
fn rows(week: u64, index: fn(u64, UserId) -> Write) -> Vec<Write> {
    let (room, at) = (RoomId::default(), week * NOTIFY_WEEK_MS);
    let of_user = |number: u128| {
        let user = UserId::from_bytes(((number << 16) + number % 2 * 1_016 + 7).to_be_bytes());
        [
            index(week, user),
            Write::put(&InboxRow { user, at, kind: ActivityKind::Mention, room, seq: 2, actor: user, emoji: None, event: None }, at),
            Write::put(&OutcomeRow { user, week, room, seq: 2, reason: NotifyReason::NoDevice, delivery: None }, at),
        ]
    };
    (0..110).flat_map(of_user).collect()
}

fn expires_one_week(task: &'static str, index: fn(u64, UserId) -> Write) {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (host, runtime, mut tasks) = (&cluster.nodes[0].host, &cluster.nodes[0].runtime, JoinSet::new());
    start(&cluster.nodes[0], &mut tasks);
    runtime.block_on(async {
        host.records().put_many([rows(100, index), rows(101, index)].concat()).await.unwrap();
        for _node in 0..2 {
            jobs::Queue::new(host.clone(), "notify").schedule(now_ms(), task.into()).await.unwrap();
        }
    });
    let exists = |row: Write| runtime.block_on(host.records().get(row.key)).unwrap().is_some();
    until("the week is deleted", || !rows(100, index).into_iter().any(exists));
    assert!(rows(101, index).into_iter().all(exists));
}

#[test]
fn an_expired_week_is_deleted_and_the_next_one_stays() {
    expires_one_week(r#"{"expire_shards":{"week":100,"first":0}}"#, |week, user| Write::put(&NotifyExpiryRow { week, user }, 1));
}

#[test]
fn a_week_of_an_earlier_release_expires_too() {
    expires_one_week(r#"{"expire":{"week":100}}"#, |week, user| Write::put(&NotifiedUser { week, user }, 1));
}

#[test]
fn marking_the_inbox_as_read_leaves_out_a_later_entry_with_the_same_time() {
    let cluster = Cluster::start(1, || fixture::store(Arc::<SimStore>::default()));
    let Process { host, runtime, .. } = &cluster.nodes[0];
    let mut tasks = JoinSet::new();
    let notifier = start(&cluster.nodes[0], &mut tasks);
    let room = cluster.create_room(1);
    let seqs = [cluster.post(room), cluster.post(room)];
    let at = now_ms();
    let store_entry = |seq| {
        let row = InboxRow { user: AUTHOR, at, kind: ActivityKind::Reply, room, seq, actor: AUTHOR, emoji: None, event: Some(seq) };
        host.records().put_many(vec![Write::put(&row, at)])
    };
    let unread = async || {
        let query = InboxQuery { kind: None, unread: true, cursor: String::new(), limit: 10 };
        notifier.inbox(AUTHOR, query).await.unwrap().items.iter().map(|item| item.seq).collect::<Vec<_>>()
    };
    runtime.block_on(async {
        store_entry(seqs[0]).await.unwrap();
        notifier.mark_inbox_read(AUTHOR, at).await.unwrap();
        store_entry(seqs[1]).await.unwrap();
        assert_eq!(unread().await, [seqs[1]]);
        notifier.mark_inbox_read(AUTHOR, at).await.unwrap();
        assert!(unread().await.is_empty());
    });
}
