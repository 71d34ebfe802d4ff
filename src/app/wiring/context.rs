//! The dependencies that features are built from, and the tasks and data that they register.

use std::sync::Arc;

use features::Host;
use features::outbound::Outbound;
use features::platform::lifecycle::{PersonalData, RoomData};
use hubbub_config::Config;
use hubbub_telemetry::health::Health;
use sha2::{Digest, Sha256};
use store::Ephemeral;
use store::encryption::Keys;
use tokio::task::JoinSet;

pub struct Wiring<'a> {
    pub config: &'a Config,
    pub host: Host,
    pub health: Health,
    pub outbound: Outbound,
    pub ephemeral: Arc<dyn Ephemeral>,
    pub cluster_secret: [u8; 32],
    pub keys: Option<Arc<Keys>>,
    /// Background work, aborted when the node stops.
    pub tasks: JoinSet<()>,
    pub personal_data: Vec<Arc<dyn PersonalData>>,
    pub room_data: Vec<Arc<dyn RoomData>>,
}

impl Wiring<'_> {
    /// A signing secret that all nodes share. It does not survive a restore.
    pub fn secret(&self, purpose: &str) -> [u8; 32] {
        Sha256::new_with_prefix(purpose).chain_update(self.cluster_secret).finalize().into()
    }

    /// The key for data outside the store, if encryption at rest is on.
    pub fn data_key(&self, purpose: &str) -> Option<[u8; 32]> {
        self.keys.as_ref().map(|keys| keys.derive(purpose))
    }
}
