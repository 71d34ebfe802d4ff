//! The released entry points that take only a `Config`. They use the defaults of `Additions`.

use crate::admin::AdminHandler;
use crate::app::{Running, binding, data, offline_handler_with, serve_with, start_with, transfer_handler_with};
use crate::config::{Additions, Backend, Config};

/// Starts a node and returns once it is serving.
pub async fn start(config: &Config) -> anyhow::Result<Running> {
    start_with(config, &Additions::default()).await
}

/// Runs a node until SIGTERM or Ctrl-C, then drains it. A second signal ends it immediately.
pub async fn serve(config: &Config) -> anyhow::Result<()> {
    serve_with(config, &Additions::default()).await
}

/// Opens a handler for admin commands on offline data: a full node without listeners.
pub async fn offline_handler(config: &Config) -> anyhow::Result<AdminHandler> {
    offline_handler_with(config, open_for_changes(config).await?).await
}

/// Like `offline_handler`, with imports and exports. It raises the feature level, as starting a node on this embedded store would.
pub async fn upgraded_offline_handler(config: &Config) -> anyhow::Result<AdminHandler> {
    let opened = open_for_changes(config).await?;
    store::level::raise(&*opened.records, schema::level::FeatureLevel::CURRENT).await?;
    transfer_handler_with(config, opened).await
}

async fn open_for_changes(config: &Config) -> anyhow::Result<data::Opened> {
    let opened = data::open(config).await?;
    if config.store.backend == Backend::Embedded {
        binding::record_offline_write(&*opened.records, &config.node.data_dir).await?;
    }
    Ok(opened)
}
