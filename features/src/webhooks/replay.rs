//! Sends a range of a room's events again, as a chain of durable jobs.

use std::time::{Duration, Instant};

use anyhow::Context;
use schema::record::WebhookRecord;
use schema::rest::ReplayWebhook;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, IntegrationId, RoomId};
use serde::{Deserialize, Serialize};

use super::Webhooks;
use super::delivery::matches_filters;
use crate::Error;
use crate::integrations::validate;
use crate::jobs::{Handler, Job};

/// After this, a job hands the rest to a new job.
const STEP: Duration = Duration::from_secs(10);
const EVENTS_PER_READ: u64 = 256;

#[derive(Serialize, Deserialize)]
struct Replay {
    webhook: IntegrationId,
    room: RoomId,
    from: u64,
    to: u64,
    /// The requests for the event at `from` that have succeeded.
    #[serde(default)]
    parts_sent: usize,
}

impl Webhooks {
    pub async fn replay(&self, id: IntegrationId, request: ReplayWebhook) -> Result<(), Error> {
        let ReplayWebhook { room, from, to } = request;
        let webhook = self.stored(id).await?.ok_or(ErrorCode::NotFound)?.webhook;
        validate::require(!webhook.paused, "the webhook is paused; resume it first")?;
        validate::require(webhook.rooms.is_empty() || webhook.rooms.contains(&room), "field `room`: not among the webhook's rooms")?;
        let head = self.registry.host.room(room).await?.ok_or_else(|| Error::new(ErrorCode::NotFound, "field `room`: no such room"))?.head;
        let (from, to) = (from.max(1), to.unwrap_or(head).min(head));
        validate::require(from <= to, format!("field `from`: must not exceed {to}, the last seq to send"))?;
        self.replays.schedule(0, to_msgpack(&Replay { webhook: id, room, from, to, parts_sent: 0 })).await?;
        Ok(())
    }

    /// Advances `replay.from` past each event that it has delivered.
    async fn replay_step(&self, record: &WebhookRecord, replay: &mut Replay) -> anyhow::Result<()> {
        let started = Instant::now();
        while replay.from <= replay.to {
            let events =
                self.registry.host.events_unchecked(replay.room, replay.from, replay.to.min(replay.from + EVENTS_PER_READ - 1)).await?;
            anyhow::ensure!(!events.is_empty(), "the room's history is not available");
            for event in events {
                let parts = if matches_filters(&record.webhook, &event) { self.parts(&event).await? } else { Vec::new() };
                for part in parts.into_iter().skip(replay.parts_sent) {
                    self.deliver(record, &event, part, true).await?;
                    replay.parts_sent += 1;
                    if started.elapsed() >= STEP {
                        return Ok(());
                    }
                }
                (replay.from, replay.parts_sent) = (event.seq + 1, 0);
                if started.elapsed() >= STEP {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}

impl Handler for Webhooks {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let mut replay: Replay = from_msgpack(&job.payload).ok().context("cannot decode a webhook replay")?;
        let Some(record) = self.stored(replay.webhook).await? else { return Ok(()) };
        anyhow::ensure!(!record.webhook.paused, "the webhook is paused");
        let first = (replay.from, replay.parts_sent);
        let result = self.replay_step(&record, &mut replay).await;
        if (replay.from, replay.parts_sent) == first {
            return result;
        }
        if replay.from <= replay.to {
            self.replays.schedule(0, to_msgpack(&replay)).await?;
        }
        Ok(())
    }
}
