//! One simulated server process: its slots, projector and reader. A crash leaves nothing of it but its store calls in flight.

use std::sync::Arc;

use cluster::{NodeId, Ring, Table};
use schema::SlotId;

use crate::sim::bugs::Bug;
use crate::sim::messages::{SlotMail, StepOutput};
use crate::sim::projector::ProjectorDriver;
use crate::sim::slot::{Env, Slot};
use crate::sim::store_net::{SharedNet, StoreClient};
use crate::sim::tasks::{Task, TaskResult};
use crate::support::TestReader;

pub const SLOTS: u16 = 2;
/// The grant in each node's own table. The simulation assigns epochs separately.
pub const GRANT: u64 = 1;

pub struct Node {
    pub slots: Vec<Slot>,
    pub storage: TestReader,
    projector: ProjectorDriver,
    /// How far the node's clock is ahead of the simulation's.
    pub skew_ms: u64,
}

impl Node {
    pub fn new(net: &SharedNet, bug: Option<Bug>) -> Self {
        let store = StoreClient(net.clone());
        let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), GRANT, SLOTS)));
        let storage = TestReader::new(Arc::new(store.clone()), ring, Arc::default());
        let env = Env { bug, store: store.clone(), reader: storage.reader.clone(), tails: storage.tails.clone(), ring: None };
        let projector = ProjectorDriver::new(&storage, Arc::new(store));
        let slots = (0..SLOTS).map(|slot| Slot::new(SlotId(slot), env.clone())).collect();
        Self { slots, storage, projector, skew_ms: 0 }
    }

    pub fn slot(&mut self, slot: SlotId) -> &mut Slot {
        &mut self.slots[usize::from(slot.0)]
    }

    pub fn start_projection(&mut self) -> Option<Task> {
        self.projector.start_round()
    }

    pub fn deliver_projector_progress(&mut self) {
        for (slot, block) in self.projector.take_progress() {
            self.slot(slot).inbox.push_back(SlotMail::Projected(block));
        }
    }

    pub fn on_task_finished(&mut self, result: TaskResult, out: &mut StepOutput) {
        match result {
            TaskResult::Slot { slot, activation, input } => self.slot(slot).inbox.push_back(SlotMail::Step { activation, input }),
            TaskResult::Loaded { slot, room, incarnation, state } => self.slot(slot).on_room_loaded(room, incarnation, *state, out),
            TaskResult::FactFetched { slot, room, incarnation, token, fact } => {
                if let Some(room) = self.slot(slot).rooms.get_mut(&room).filter(|room| room.incarnation == incarnation) {
                    room.enqueue_fact(token, fact);
                }
            }
            TaskResult::Projected => self.projector.finish_round(),
            TaskResult::Joined { .. }
            | TaskResult::Page(_)
            | TaskResult::CaughtUp { .. }
            | TaskResult::RpcHandled { .. }
            | TaskResult::HandoverReady { .. }
            | TaskResult::Nothing => {}
        }
    }
}
