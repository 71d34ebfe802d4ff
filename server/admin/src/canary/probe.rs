//! Sends probes: connects as the target node's canary user, posts in its room and waits for its responder's signal.

use std::time::Duration;

use actors::trace::now_us;
use futures_util::future::join_all;
use schema::{ServerEvent, UserId};
use tokio::time::{Instant, MissedTickBehavior, sleep, timeout};
use uuid::Uuid;

use super::connection::Connection;
use super::responder::room_name;
use super::schedule::{Outcome, Peer, Schedule};
use super::{Canary, KIND, RECONNECT_INTERVAL, post, series};

/// A probe without a reply after this long counts as lost.
const LOSS_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_secs(1);

impl Canary {
    pub(super) async fn probe_peers(&self) {
        let mut schedule = Schedule::new(self.node());
        let mut rounds = tokio::time::interval_at(Instant::now() + RECONNECT_INTERVAL.min(self.interval), self.interval);
        rounds.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            rounds.tick().await;
            // Numbered by the wall clock, so that nodes agree on the round whenever they started. Skew only makes the load less even.
            let round = now_us() / self.interval.as_micros() as u64;
            let targets = schedule.targets(&self.peers(), round);
            let outcomes = join_all(targets.iter().map(|peer| self.probe(*peer))).await;
            let peers = self.peers();
            for (peer, outcome) in targets.into_iter().zip(outcomes) {
                let is_lost = schedule.record(peer, outcome, &peers);
                series::lost(peer.node).increment(is_lost.into());
                if let Outcome::Answered(round_trip) = outcome {
                    series::latency(schedule.latency_label(peer, &peers)).record(round_trip);
                }
            }
        }
    }

    async fn probe(&self, peer: Peer) -> Outcome {
        let mut outcome = Outcome::NotConnected;
        let attempts = async {
            while let Err(error) = self.attempt(peer, &mut outcome).await {
                tracing::debug!(%error, node = peer.node, "canary probe reconnecting");
                sleep(RETRY_DELAY).await;
            }
        };
        // After a timeout, `outcome` says how far the probe got.
        _ = timeout(LOSS_TIMEOUT, attempts).await;
        outcome
    }

    /// Fails if the connection ends before the outcome is final.
    async fn attempt(&self, peer: Peer, outcome: &mut Outcome) -> anyhow::Result<()> {
        let (user, room) = self.ids_of(peer.node);
        let Some(mut connection) = self.connect_or_skip(user).await else {
            *outcome = Outcome::Skipped;
            return Ok(());
        };
        let ready = connection.wait_for(|event| if let ServerEvent::Ready(ready) = event { Some(ready) } else { None }).await?;
        match ready.rooms.iter().find(|state| state.room == room && state.settings.name == room_name(peer.incarnation)) {
            None => *outcome = Outcome::Skipped,
            Some(state) => {
                *outcome = Outcome::Unanswered;
                let nonce = Uuid::now_v7().to_string();
                let sent_at = Instant::now();
                connection.send(&post(room, state.head, nonce.clone())).await?;
                let is_reply = |event| matches!(event, ServerEvent::Signal(signal) if signal.kind == KIND && signal.data == nonce);
                connection.wait_for(|event| is_reply(event).then_some(())).await?;
                *outcome = Outcome::Answered(sent_at.elapsed());
            }
        }
        connection.close().await;
        Ok(())
    }

    /// A local socket failure says nothing about the peer.
    async fn connect_or_skip(&self, user: UserId) -> Option<Connection> {
        self.connect(user).await.inspect_err(|error| tracing::debug!(%error, "canary probe skipped")).ok()
    }
}
