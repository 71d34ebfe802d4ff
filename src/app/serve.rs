//! Runs a node until a signal arrives, then shuts it down gracefully: drains the connections and saves pending state.

use std::io::{IsTerminal, Write};
use std::time::Duration;

use actors::worker_queue::Drain;
use hubbub_config::Config;
use tokio::signal::unix::{SignalKind, signal};

use super::Running;
use super::setup_link::local_url;
use super::start::start;
use crate::app::systemd;
use crate::control::cluster::placement;
use crate::control::cluster::scale::StatefulSet;

/// Extra time after the drain window for requests in flight.
const DRAIN_GRACE_MS: u64 = 1_000;
/// The delay between drained connections, if the drain window allows it. Each one causes an initial sync on another node.
const DRAIN_SPACING_MS: u64 = 5;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs a node until SIGTERM or Ctrl-C, then drains it. A second signal ends it immediately.
pub(crate) async fn serve(config: &Config) -> anyhow::Result<()> {
    actors::tick::align();
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // SIGHUP reloads the TLS certificate once the listener runs. Without a handler, an earlier one would kill the process.
    let _hangup = signal(SignalKind::hangup())?;
    // Start-up may wait indefinitely for the cluster or the store.
    let running = tokio::select! {
        started = start(config) => started?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    };
    let scheme = if config.listen.tls_cert.as_os_str().is_empty() { "http" } else { "https" };
    let node = running.member.ring().node().0;
    tracing::info!(node, address = %format!("{scheme}://{}", running.http), admin = %running.admin, "serving");
    print_url(&local_url(config, running.http));
    systemd::notify_ready();
    let member = running.member.clone();
    let stateful_set = StatefulSet::configured(config);
    if let Some(stateful_set) = stateful_set.clone() {
        features::task::spawn(stateful_set.remove_absent_members(member.membership().clone()));
    }
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
        removed = member.removed() => {
            tracing::error!("{removed}");
            running.stop_as_outsider().await;
            return Err(removed.into());
        }
        stopped = member.membership().stopped() => {
            tracing::error!("{stopped}; exiting, so that the node can be restarted");
            running.stop_as_outsider().await;
            return Err(stopped.into());
        }
    }
    tracing::info!("draining");
    systemd::notify_stopping();
    tokio::select! {
        stopped = running.stop_in(stateful_set.as_ref()) => stopped?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    }
    tracing::info!("stopped: all data is saved");
    Ok(())
}

/// The time over which connections are drained. It leaves time to answer the last one's requests.
fn drain_spread_ms(connections: u64, timeout_ms: u32) -> u32 {
    (connections * DRAIN_SPACING_MS).min(u64::from(timeout_ms) * 9 / 10) as u32
}

/// Prints only on a terminal. Log collectors expect JSON lines, and the log already contains the URL.
fn print_url(url: &str) {
    let mut stdout = std::io::stdout();
    if stdout.is_terminal() {
        let _ = writeln!(stdout, "Hubbub is running at {url}");
    }
}

impl Running {
    /// Hands over the slots, drains the connections and saves pending state.
    pub async fn stop(self) -> anyhow::Result<()> {
        self.stop_in(None).await
    }

    async fn stop_in(mut self, stateful_set: Option<&StatefulSet>) -> anyhow::Result<()> {
        let saved = self.stop_serving().await;
        // Also after a failed flush, because the remaining nodes may have no quorum otherwise.
        if let Some(stateful_set) = stateful_set {
            stateful_set.retire_if_scaled_in(&self.member).await;
        }
        self.member.stop().await;
        saved
    }

    async fn stop_serving(&mut self) -> anyhow::Result<()> {
        self.health.draining();
        self.listener.drain();
        let is_handed_over = placement::drain_slots(&self.member).await;
        self.drain_connections(is_handed_over).await;
        self.listener.close();
        self.finish_requests().await;
        if is_handed_over && !placement::is_drained(&self.member) {
            // If the node was declared down meanwhile, it has announced itself again and may have received slots.
            placement::drain_slots(&self.member).await;
        }
        features::feed::hand_over(&self.host).await;
        self.features.shutdown().await;
        self.engagement.save().await;
        self.node.flush().await?;
        self.active.save().await;
        Ok(())
    }

    /// Stops a node that was removed, or whose membership has stopped. Its slots fail over, so there is nothing to hand over or save.
    async fn stop_as_outsider(self) {
        self.health.draining();
        self.listener.drain();
        self.listener.close();
        self.drain_connections(false).await;
        self.member.stop().await;
    }

    /// Waits for HTTP requests and uploads in progress, for at most another drain window.
    async fn finish_requests(&self) {
        let deadline = tokio::time::Instant::now() + Duration::from_millis(self.drain_ms.into());
        let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + POLL_INTERVAL, POLL_INTERVAL);
        // The first wait lets the listener admit the connections in its backlog.
        while ticks.tick().await < deadline && self.listener.http_connections() > 0 {}
    }

    /// `staggered` means that other nodes own the rooms, so clients lose nothing while they wait to be disconnected.
    async fn drain_connections(&self, staggered: bool) {
        let timeout_ms = self.drain_ms;
        let connections = self.workers.connections() as u64;
        let spread_ms = drain_spread_ms(connections, timeout_ms);
        if staggered && connections > u64::from(spread_ms).max(1_000) {
            tracing::warn!(connections, "over 1,000 clients a second must reconnect; raise node.drain_ms and the stop timeout");
        }
        let mut drain = Drain { timeout_ms, spread_ms, is_staggered: staggered };
        self.node.drain_connections(drain);
        let mut ticks = tokio::time::interval(POLL_INTERVAL);
        let deadline = tokio::time::Instant::now() + Duration::from_millis(u64::from(timeout_ms) + DRAIN_GRACE_MS);
        while self.workers.connections() > 0 && tokio::time::Instant::now() < deadline {
            ticks.tick().await;
            if drain.is_staggered && !placement::is_drained(&self.member) {
                // No node is left to own the rooms, as when all nodes are stopped one after another.
                drain.is_staggered = false;
                self.node.drain_connections(drain);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_lasts_as_long_as_its_connections_need_and_ends_within_its_window() {
        assert_eq!([0, 100, 1_000, 1_000_000].map(|connections| drain_spread_ms(connections, 10_000)), [0, 500, 5_000, 9_000]);
    }
}
