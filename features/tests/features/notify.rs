//! The expiry of notification rows, which tests against a running server cannot wait for.

use std::sync::Arc;

use features::moderation::Blocks;
use features::notify::{Config, Notifier};
use features::outbound::{Outbound, Policy};
use features::{jobs, now_ms};
use schema::record::{InboxRow, NOTIFY_WEEK_MS, NotifiedUser, OutcomeRow};
use schema::rest::{ActivityKind, NotifyReason};
use schema::{RoomId, UserId};
use store::Write;
use tokio::task::JoinSet;

use crate::fixture::{self, Cluster, until};

/// Several pages of users in each of two shards.
fn rows(week: u64) -> Vec<Write> {
    let (room, at) = (RoomId::default(), week * NOTIFY_WEEK_MS);
    let of_user = |number: u128| {
        let user = UserId::from_bytes((number * 8 + 7).to_be_bytes());
        [
            Write::put(&NotifiedUser { week, user }, 1),
            Write::put(&InboxRow { user, at, kind: ActivityKind::Mention, room, seq: 2, actor: user, emoji: None }, at),
            Write::put(&OutcomeRow { user, week, room, seq: 2, reason: NotifyReason::NoDevice, delivery: None }, at),
        ]
    };
    (0..110).flat_map(of_user).collect()
}

#[test]
fn an_expired_week_is_deleted_and_the_next_one_stays() {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (host, runtime, mut tasks) = (&cluster.nodes[0].host, &cluster.nodes[0].runtime, JoinSet::new());
    runtime.block_on(async {
        host.records().put_many([rows(100), rows(101)].concat()).await.unwrap();
        let outbound = Outbound::new(Policy { networks: Vec::new(), public: false }, &[]).unwrap();
        let config = Config {
            outbound,
            contact: String::new(),
            mobile: Arc::default(),
            mailer: None,
            public_url: String::new(),
            digest_interval_ms: 1,
        };
        Notifier::start(host.clone(), Blocks::new(host.clone()), config, &mut tasks);
        for _node in 0..2 {
            jobs::Queue::new(host.clone(), "notify").schedule(now_ms(), r#"{"expire":{"week":100}}"#.into()).await.unwrap();
        }
    });
    let exists = |row: Write| runtime.block_on(host.records().get(row.key)).unwrap().is_some();
    until("the week is deleted", || !rows(100).into_iter().any(exists));
    assert!(rows(101).into_iter().all(exists));
}
