//! From a signal to a stopped node: everybody goes in their own time, and what is not saved yet is.

use std::io::{IsTerminal, Write};
use std::net::SocketAddr;
use std::time::Duration;

use actors::outlet::Drain;
use tokio::signal::unix::{SignalKind, signal};

use super::{Running, start};
use crate::app::cluster::place;
use crate::app::systemd;
use crate::config::Config;

/// After the drain window, for what is still under way.
const DRAIN_GRACE_MS: u64 = 1_000;
/// From one connection that is sent away to the next, as long as the drain window has room for it: where they go, each signs on anew.
const APART_MS: u64 = 5;

/// Runs a node until SIGTERM or Ctrl-C, then lets everybody go. A second signal ends it at once.
pub async fn serve(config: &Config) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // SIGHUP reloads the TLS certificate once the listener runs. Without a handler, an earlier one would kill the process.
    let _hangup = signal(SignalKind::hangup())?;
    // It may wait for its group, or for its store, as long as these are away.
    let running = tokio::select! {
        started = start(config) => started?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    };
    let scheme = if config.listen.tls_cert.as_os_str().is_empty() { "http" } else { "https" };
    tracing::info!(address = %format!("{scheme}://{}", running.http), admin = %running.admin, "serving");
    print_url(scheme, running.http);
    systemd::serves();
    let member = running.member.clone();
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
        removed = member.removed() => {
            tracing::error!("{removed}");
            running.leave().await;
            return Err(removed.into());
        }
    }
    tracing::info!("draining");
    systemd::stops();
    tokio::select! {
        stopped = running.stop() => stopped?,
        _ = terminate.recv() => return Ok(()),
        _ = interrupt.recv() => return Ok(()),
    }
    tracing::info!("stopped: all data is saved");
    Ok(())
}

/// Prints only on a terminal. Log collectors expect JSON lines, and the log already contains the URL.
fn print_url(scheme: &str, address: SocketAddr) {
    let mut stdout = std::io::stdout();
    if stdout.is_terminal() {
        let host = if address.ip().is_unspecified() { format!("localhost:{}", address.port()) } else { address.to_string() };
        let _ = writeln!(stdout, "Hubbub is running at {scheme}://{host}");
    }
}

impl Running {
    /// Lets everybody go in their own time, then saves what is not saved yet.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        self.health.draining();
        self.door.drain();
        let is_given = place::give_away(&self.member).await;
        self.send_away(is_given).await;
        self.door.close();
        if is_given && !place::is_given(&self.member) {
            // Taken for down meanwhile, it said that it is here, and may have been given slots for that.
            place::give_away(&self.member).await;
        }
        self.features.shutdown().await;
        self.engagement.save().await;
        self.node.flush().await?;
        self.node.end();
        self.active.save().await;
        self.member.stop().await;
        Ok(())
    }

    /// The group has removed this node: what it had is others' by now, and there is nothing to hand over and nothing to save.
    async fn leave(self) {
        self.health.draining();
        self.door.drain();
        self.door.close();
        self.send_away(false).await;
        self.member.stop().await;
    }

    /// `in_turn`: others have the rooms, and people lose nothing while they wait for their turn.
    async fn send_away(&self, in_turn: bool) {
        let within_ms = self.drain_ms;
        // The last one's requests are to be answered, too.
        let spread_ms = (self.lots.connections() as u64 * APART_MS).min(u64::from(within_ms) * 9 / 10) as u32;
        let mut drain = Drain { within_ms, spread_ms, in_turn };
        self.node.send_away(drain);
        let mut looks = tokio::time::interval(Duration::from_millis(50));
        let deadline = tokio::time::Instant::now() + Duration::from_millis(u64::from(within_ms) + DRAIN_GRACE_MS);
        while self.lots.connections() > 0 && tokio::time::Instant::now() < deadline {
            looks.tick().await;
            if drain.in_turn && !place::is_given(&self.member) {
                // Nobody is left who has the rooms, as when all nodes are stopped one after the other.
                drain.in_turn = false;
                self.node.send_away(drain);
            }
        }
    }
}
