//! Records a node's writes, and builds stores that have only some of them.

use std::sync::Arc;
use std::time::Duration;

use actors::Config;
use parking_lot::Mutex;
use schema::client::{RequestHeader, RoomCommand};
use schema::record::{Installation, Key, Table};
use schema::{InstallationId, RoomId, SlotId, UserId};
use store::op::Op;
use store::sim::{Fault, SimCore};
use store::{Expect, Range, RecordsExt, SimStore};

use crate::support::{TestNode, header};

/// Starts a node with one slot, whose events stay in the tail until they are flushed.
pub async fn start(store: &SimStore) -> TestNode {
    let first = Installation { id: InstallationId::default(), created_at: 0, slots: 1 };
    store.store(&first, Expect::Absent).await.unwrap();
    let installation = store.fetch::<Installation>(Installation::key_of()).await.unwrap().unwrap().0.id;
    store.with(SimCore::restart);
    let never = Duration::from_secs(86_400);
    TestNode::with_config(Config { slots: 1, installation, projection_interval: (never, never), ..Config::default() }, store.clone()).await
}

pub async fn header_at_head(node: &TestNode, room: RoomId) -> RequestHeader {
    header(room, node.node.head(room).await.unwrap_or(0))
}

/// Returns the command's seq.
pub async fn commit(node: &TestNode, user: UserId, room: RoomId, command: RoomCommand) -> u64 {
    let result = node.execute(user, header_at_head(node, room).await, command.clone()).await;
    result.unwrap_or_else(|code| panic!("{command:?} failed: {code:?}")).seq
}

pub fn empty_journal(store: &SimStore) {
    store.with(|core| {
        core.set_now(u64::from(u32::MAX));
        core.apply(Op::Trim { slot: SlotId(0), upto: u64::from(u32::MAX) }, Fault::None);
        assert_eq!(core.read(SlotId(0), 1, 1), []);
    });
}

pub fn tables_with_text(store: &SimStore, text: &str) -> Vec<Table> {
    store.with(|core| {
        let partitions = Table::ALL.iter().flat_map(|table| core.partitions(&Key::new(*table, &[], &[]), usize::MAX));
        let rows = partitions.flat_map(|partition| core.scan(&Range::all(partition, usize::MAX)));
        rows.filter(|row| String::from_utf8_lossy(&row.value).contains(text)).map(|row| row.key.table).collect()
    })
}

#[derive(Clone, Default)]
pub struct Recording(Arc<Mutex<Vec<Op>>>);

impl Recording {
    pub async fn start() -> (Self, TestNode) {
        let recording = Self::default();
        let log = recording.clone();
        let store = SimStore::new(move |op| {
            log.0.lock().push(op.clone());
            Fault::None
        });
        (recording, start(&store).await)
    }

    /// The number of writes so far.
    pub fn now(&self) -> usize {
        self.0.lock().len()
    }

    /// `keeps` receives a write's number and its row, or `None` for the journal.
    pub fn replay(&self, keeps: impl Fn(usize, Option<&Key>) -> bool) -> SimStore {
        let store = SimStore::default();
        store.with(SimCore::restart);
        for (time, mut op) in self.0.lock().iter().cloned().enumerate() {
            let is_kept = match &mut op {
                Op::PutMany(writes) => {
                    writes.retain(|write| keeps(time, Some(&write.key)));
                    true
                }
                Op::Put { key, .. } | Op::PutMax { key, .. } | Op::Delete(key) => keeps(time, Some(key)),
                _ => keeps(time, None),
            };
            if is_kept {
                store.with(|core| core.apply(op, Fault::None));
            }
        }
        store
    }
}
