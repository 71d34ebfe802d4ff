//! Wires a node together: from the configuration to a running node, and from a signal to a stopped one.

mod address;
mod configured;
mod operators;
mod router;
mod serve;
pub(crate) mod service_checks;
mod setup_link;
mod start;
pub mod store_process;
mod systemd;
mod usage;
mod wiring;

use std::net::SocketAddr;
use std::sync::Arc;

use actors::{ClusterContext, Node};
use cluster::{Member, NodeId, Ring, Table};
use features::engagement::{ActiveUserTracker, Engagement};
use hubbub_admin::AdminHandler;
use hubbub_admin::maintenance::Maintenance;
use hubbub_admin::observe::Observer;
use hubbub_auth::Auth;
use hubbub_config::Config;
use hubbub_edge::{IoWorkers, Listener};
use hubbub_telemetry::health::Health;
use store::embedded::Lock;

use crate::storage::data::{self, Opened};

pub use address::bind;
pub use configured::check;
pub(crate) use serve::serve;
pub use start::start;

/// A running node's handles and addresses.
pub struct Running {
    pub node: Node,
    pub auth: Auth,
    pub health: Health,
    /// The bound address, which has a real port even if port 0 was configured.
    pub http: SocketAddr,
    pub admin: SocketAddr,
    active: ActiveUserTracker,
    engagement: Arc<Engagement>,
    member: Arc<Member>,
    listener: Arc<Listener>,
    workers: Arc<IoWorkers>,
    features: tokio::task::JoinSet<()>,
    /// The host on which `features` run.
    host: features::Host,
    drain_ms: u32,
    _lock: Option<Lock>,
}

/// The handler of an offline command.
pub(crate) async fn offline_maintenance(config: &Config, has_transfers: bool) -> anyhow::Result<Maintenance<AdminHandler>> {
    let opened = data::open(config).await?;
    let extend = opened.maintenance(config, Health::default());
    Ok(extend(if has_transfers { transfer_handler(config, opened).await? } else { offline_handler(config, opened).await? }))
}

/// Adds imports and exports.
pub(crate) async fn transfer_handler(config: &Config, opened: Opened) -> anyhow::Result<AdminHandler> {
    let files_key = opened.files_key();
    let handler = offline_handler(config, opened).await?;
    let host = features::Host::new(handler.node.clone()).with_listing(config.listing());
    let transfers = wiring::transfer::offline(config, host, &handler.auth, files_key).await?;
    Ok(AdminHandler { transfers: Some(hubbub_admin::transfer::Transfers::new(transfers)), ..handler })
}

/// Opens a handler for admin commands on offline data: a full node without listeners.
pub(crate) async fn offline_handler(config: &Config, opened: Opened) -> anyhow::Result<AdminHandler> {
    let node = offline_node(config, &opened).await?;
    let Opened { records, slots, .. } = opened;
    let auth = wiring::auth::offline(config, features::Host::new(node.clone()), records.clone()).await?;
    let observer = Observer::new(node.clone(), None);
    Ok(AdminHandler { auth, records, node, cluster: None, observer, watch: None, transfers: None, slots })
}

/// Starts only the actors on offline data, which is enough to flush its journal.
pub(crate) async fn offline_node(config: &Config, opened: &Opened) -> anyhow::Result<Node> {
    let journal = opened.journal.clone();
    let records = opened.records.clone();
    let slots = opened.slots;
    let stored = store::level::read(&*records).await?;
    // No code writes the formats of a lower level.
    let level = stored.max(schema::level::Capability::PREVIOUS.level());
    if stored < level {
        store::level::raise(&*records, level).await?;
    }
    let local_id = NodeId(1);
    let grant = data::highest_grant(&*journal, slots).await? + 1;
    let ring = Arc::new(Ring::new(local_id, Table::single_node(local_id, grant, slots)));
    ring.set_feature_level(level);
    let cx = ClusterContext { ring, peers: Arc::default() };
    Ok(Node::start_in_cluster(cx, configured::actors(config, opened.installation, slots), journal, records, Vec::new()).await?)
}
