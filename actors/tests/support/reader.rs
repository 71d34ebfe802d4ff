//! A node's reader and tails without its actors. The test plays the slots.

use std::sync::Arc;

use actors::Config;
use actors::confirmations::Confirmations;
use actors::env::NodeEnv;
use actors::history::Reader;
use actors::journal::{Tail, Tails};
use actors::projector::Projector;
use actors::routing::Peers;
use cluster::Ring;
use schema::{RoomId, SlotId};
use store::{Journal, Records};

#[derive(Clone)]
pub struct TestReader {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub reader: Reader,
}

impl TestReader {
    pub fn new(records: Arc<dyn Records>, ring: Arc<Ring>, peers: Arc<Peers>) -> Self {
        let slots = ring.slots();
        let env = Arc::new(NodeEnv::new(Config { slots, ..Config::default() }, ring, peers, records));
        let tails = Arc::new(Tails::new(slots, None));
        let reader = Reader::new(env.clone(), tails.clone(), None);
        Self { env, tails, reader }
    }

    pub fn tail_of(&self, room: RoomId) -> Arc<Tail> {
        self.tails.slot(self.reader.slot(room)).clone()
    }

    pub fn projector(&self, journal: Arc<dyn Journal>, projected: impl Fn(SlotId, u64) + Send + Sync + 'static) -> Projector {
        Projector {
            env: self.env.clone(),
            tails: self.tails.clone(),
            reader: self.reader.clone(),
            confirmations: Arc::new(Confirmations::new(self.env.clone())),
            journal,
            wakeup: Arc::default(),
            projected: Box::new(projected),
        }
    }
}
