//! Applies the pause of `hubbub restore --pause-outbound`, and follows the store until it ends.

use std::time::Duration;

use futures_util::FutureExt;
use store::outbound_pause::is_paused;

use super::context::Wiring;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const NAME: &str = "outbound";
const DESCRIPTION: &str = "webhooks, pushes and e-mail have been paused since a restore; run `hubbub outbound resume` to send them";

/// Must run before any feature that sends.
pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    if !is_paused(cx.host.records()).await? {
        return Ok(());
    }
    tracing::warn!("{DESCRIPTION}");
    cx.outbound.set_paused(true);
    cx.health.add_limitation(NAME, DESCRIPTION);
    let host = cx.host.clone();
    let outbound = cx.outbound.clone();
    let health = cx.health.clone();
    let follow = async move {
        while is_paused(host.records()).await.unwrap_or(true) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        outbound.set_paused(false);
        health.remove_limitation(NAME);
        tracing::info!("webhooks, pushes and e-mail are resumed");
    };
    cx.tasks.spawn(follow.boxed());
    Ok(())
}
