//! Builds the components and settings that depend only on the configuration.

use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use hubbub_admin::cluster::StandaloneReason;
use hubbub_config::{Backend, Config};
use hubbub_edge::{Certificates, Origins};
use schema::InstallationId;
use store::{LimitedRecords, Records};

use crate::control::cluster;
use crate::storage::data;

/// Validates the files and addresses that the configuration names, without starting anything. Returns the first problem.
pub fn check(config: &Config) -> anyhow::Result<()> {
    certificates(config)?;
    origins(config)?;
    config.outbound.install_roots()?;
    config.oidc.all().into_iter().try_for_each(|provider| provider.with_secret().map(drop))?;
    config.trace.collector()?;
    data::check(config)?;
    let web_dir = &config.node.web_dir;
    if !web_dir.as_os_str().is_empty() && !web_dir.is_dir() {
        bail!("node.web_dir: {} is not a directory; build the client or remove this key", web_dir.display());
    }
    Ok(())
}

pub fn certificates(config: &Config) -> anyhow::Result<Option<Arc<Certificates>>> {
    let chain = config.listen.tls_cert.clone();
    let key = config.listen.tls_key.clone();
    match (chain.as_os_str().is_empty(), key.as_os_str().is_empty()) {
        (true, true) => Ok(None),
        (false, false) => Ok(Some(Arc::new(Certificates::load(chain, key)?))),
        _ => bail!("TLS needs both listen.tls_cert and listen.tls_key, or neither"),
    }
}

pub fn origins(config: &Config) -> anyhow::Result<Origins> {
    Origins::new(config.edge.origins.iter().chain(&config.edge.nodes).cloned())
        .map_err(|entry| anyhow::anyhow!("edge.origins and edge.nodes: \"{entry}\" is not an origin such as \"https://chat.example.org\""))
}

pub fn worker_count(config: &Config) -> u16 {
    match config.edge.io_workers {
        0 => std::thread::available_parallelism().map_or(1, |cores| cores.get().min(64) as u16),
        count => count.min(1_024) as u16,
    }
}

pub fn standalone_reason(config: &Config) -> StandaloneReason {
    match config.store.backend {
        Backend::Embedded => Some(cluster::EMBEDDED_STORE_ERROR),
        Backend::Remote | Backend::Cql => None,
    }
}

/// Limits the store calls that users wait for, and makes the store's check fail while they are paused. Background work and the journal have
/// their own limits.
pub(crate) fn limit_calls(config: &Config, store: &mut data::Opened) -> Arc<dyn Records> {
    let timeout = Duration::from_millis(config.store.call_ms.into());
    let records = Arc::new(LimitedRecords::new(store.records.clone(), config.store.calls_max, timeout));
    let check_backend = std::mem::replace(&mut store.check, Box::new(|| Ok(())));
    let limited = records.clone();
    store.check = Box::new(move || check_backend().and_then(|()| limited.check()));
    records
}

pub fn actors(config: &Config, installation: InstallationId, slots: u16) -> actors::Config {
    actors::Config {
        nodes: config.edge.nodes.clone(),
        trace: config.trace.settings(),
        projection_interval: data::projection_intervals(config),
        projection_pacing: data::projection_pacing(config),
        ..config.rooms.settings(installation, slots, config.limits.heartbeat_ms)
    }
}
