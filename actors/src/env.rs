//! The handles that all services of a node share.

use std::sync::Arc;

use cluster::Ring;
use store::Records;

use crate::clock::CheckedClock;
use crate::config::Config;
use crate::routing::{Peers, Router};

/// A node's configuration, time, view of the cluster and store. It refers to no service, so every layer above it may hold it.
pub struct NodeEnv {
    pub config: Config,
    pub clock: CheckedClock,
    pub ring: Arc<Ring>,
    pub peers: Arc<Peers>,
    pub router: Arc<Router>,
    pub records: Arc<dyn Records>,
}

impl NodeEnv {
    pub fn new(config: Config, ring: Arc<Ring>, peers: Arc<Peers>, records: Arc<dyn Records>) -> Self {
        let router = Arc::new(Router { ring: ring.clone(), peers: peers.clone(), slots: Default::default() });
        Self { config, clock: CheckedClock::default(), ring, peers, router, records }
    }
}
