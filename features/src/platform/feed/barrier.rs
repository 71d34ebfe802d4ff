//! Waits until a consumer has caught up on every node.
//!
//! The caller broadcasts a request. Each node replies with the slots for which it has handled everything committed before the request.

use std::collections::HashSet;
use std::time::Duration;

use anyhow::Context;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::Consumer;
use super::worker::Feed;
use crate::Host;
use crate::platform::host::next_notice;

const REQUESTS: &str = "feed.barrier";
const REPLIES: &str = "feed.barrier.reply";
const TIMEOUT: Duration = Duration::from_secs(20);
/// Notices can be lost, and slots can move.
const RESEND: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(20);

#[derive(Serialize, Deserialize)]
struct Reply {
    requests: HashSet<String>,
    slots: Vec<u16>,
}

/// Returns once the named consumer has handled every event that was committed before the call, except in damaged rooms.
/// Fails after 20 seconds.
pub async fn barrier(host: &Host, consumer: &str) -> anyhow::Result<()> {
    let request = format!("{consumer} {}", uuid::Uuid::new_v4());
    let mut replies = host.subscribe(REPLIES);
    let collect = async {
        let mut confirmed: HashSet<u16> = HashSet::new();
        loop {
            host.broadcast(REQUESTS, request.clone());
            let resend_at = Instant::now() + RESEND;
            while let Ok(received) = timeout_at(resend_at, replies.recv()).await {
                let reply = received.ok().and_then(|text| serde_json::from_str::<Reply>(&text).ok());
                confirmed.extend(reply.filter(|reply| reply.requests.contains(&request)).map(|reply| reply.slots).unwrap_or_default());
                if confirmed.len() >= usize::from(host.slots()) {
                    return;
                }
            }
        }
    };
    timeout(TIMEOUT, collect).await.with_context(|| format!("the feed consumer `{consumer}` is still catching up"))
}

impl<C: Consumer> Feed<C> {
    pub(super) async fn answer_barriers(&self) {
        let mut received = self.host.subscribe(REQUESTS);
        let prefix = format!("{} ", self.consumer.name());
        while let Some(request) = next_notice(&mut received).await {
            let mut requests = HashSet::from([request]);
            requests.extend(std::iter::from_fn(|| received.try_recv().ok()));
            requests.retain(|request| request.starts_with(&prefix));
            if requests.is_empty() {
                continue;
            }
            let slots = self.catch_up().await;
            match self.consumer.publish().await {
                Ok(()) => self.host.broadcast(REPLIES, serde_json::to_string(&Reply { requests, slots }).unwrap_or_default()),
                Err(error) => tracing::warn!(consumer = self.consumer.name(), %error, "cannot publish the feed consumer's output"),
            }
        }
    }

    /// Waits for the work that is known now. Returns the slots for which that was all the work.
    async fn catch_up(&self) -> Vec<u16> {
        self.host.drain_commits();
        let (scanned, scan_requests) = self.backlog.lock().scanned_slots();
        let started = self.now();
        while self.backlog.lock().has_work_from(started) {
            sleep(POLL).await;
        }
        if self.backlog.lock().scanned_slots().1 != scan_requests {
            return Vec::new();
        }
        scanned.into_iter().filter(|slot| self.host.serves(*slot)).map(|slot| slot.0).collect()
    }
}
