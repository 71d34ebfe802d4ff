//! Starts the operator interfaces: the admin port, the admin socket, cluster-wide metrics and trace export.

use std::net::SocketAddr;
use std::sync::Arc;

use ::cluster::Member;
use actors::Node;
use anyhow::Context;
use hubbub_admin::ExecuteCommand;
use hubbub_admin::observe::{Observer, ObserverCell};
use hubbub_config::Config;
use hubbub_telemetry::health::Health;

use super::address::bind;

/// The port opens first, so that operators can see why a node is not ready. `observer` is set once the node is serving.
pub(crate) async fn open_port(config: &Config, health: &Health, observer: &ObserverCell) -> anyhow::Result<SocketAddr> {
    let metrics = hubbub_telemetry::metrics::install()?;
    features::task::spawn(hubbub_telemetry::metrics::upkeep(metrics.clone()));
    features::task::spawn(hubbub_telemetry::metrics::measure_runtime_lag());
    let listener = bind(config.listen.admin, "listen.admin").await?;
    let address = listener.local_addr()?;
    let port = hubbub_admin::port::router(hubbub_admin::port::Port { health: health.clone(), metrics, observer: Some(observer.clone()) });
    features::task::spawn(async move { axum::serve(listener, port).await });
    Ok(address)
}

/// Serves this node's metrics to other nodes, and exports its traces.
pub fn observe(config: &Config, node: &Node, member: &Arc<Member>) -> anyhow::Result<Observer> {
    let metrics = hubbub_telemetry::metrics::install()?;
    node.on_metrics(move |names| hubbub_telemetry::metrics::current_values(&metrics, names));
    if let Some(collector) = config.trace.collector()? {
        features::task::spawn(hubbub_telemetry::traces::export(node.clone(), collector));
    }
    Ok(Observer::new(node.clone(), Some(member.clone())))
}

/// Serves admin commands from the CLI for as long as the node runs.
pub(crate) fn serve_commands(config: &Config, handler: impl ExecuteCommand) -> anyhow::Result<()> {
    let commands = hubbub_admin::socket::bind(&config.node.data_dir).context("cannot create the admin socket")?;
    features::task::spawn(hubbub_admin::socket::serve(commands, handler));
    Ok(())
}
