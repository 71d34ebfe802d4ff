//! Sends a range of a room's events again, as a chain of durable jobs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use schema::error::RequestError;
use schema::record::WebhookRecord;
use schema::rest::ReplayWebhook;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, Event, IntegrationId, RoomId};
use serde::{Deserialize, Serialize};

use super::Webhooks;
use super::dead_letters::refusal;
use super::delivery::{Outcome, matches_filters};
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
    /// The reports of the event at `from` that have been delivered.
    #[serde(default)]
    parts_sent: usize,
}

impl Replay {
    fn count_delivered(&mut self, seq: u64) {
        self.parts_sent = if seq == self.from { self.parts_sent + 1 } else { 1 };
        self.from = seq;
    }
}

impl Webhooks {
    pub async fn replay(&self, id: IntegrationId, request: ReplayWebhook) -> Result<(), RequestError> {
        let ReplayWebhook { room, from, to } = request;
        let webhook = self.stored(id).await?.ok_or(ErrorCode::NotFound)?.webhook;
        validate::require(!webhook.paused, "the webhook is paused; resume it first")?;
        validate::require(webhook.rooms.is_empty() || webhook.rooms.contains(&room), "field `room`: not among the webhook's rooms")?;
        let head =
            self.registry.host.room(room).await?.ok_or_else(|| RequestError::new(ErrorCode::NotFound, "field `room`: no such room"))?.head;
        let from = from.max(1);
        let to = to.unwrap_or(head).min(head);
        validate::require(from <= to, format!("field `from`: must not exceed {to}, the last seq to send"))?;
        self.replays.schedule(0, to_msgpack(&Replay { webhook: id, room, from, to, parts_sent: 0 })).await?;
        Ok(())
    }

    /// Advances `replay` past each report that it has delivered.
    async fn replay_step(&self, stored: &WebhookRecord, replay: &mut Replay) -> anyhow::Result<()> {
        let started = Instant::now();
        while replay.from <= replay.to && started.elapsed() < STEP {
            let events =
                self.registry.host.events_unchecked(replay.room, replay.from, replay.to.min(replay.from + EVENTS_PER_READ - 1)).await?;
            let last_seq = events.last().context("the room's history is not available")?.seq;
            let wanted: Vec<&Event> = events.iter().map(Arc::as_ref).filter(|event| matches_filters(&stored.webhook, event)).collect();
            let reports = self.reports(wanted).await?;
            let mut done = reports.partition_point(|report| report.event.seq == replay.from).min(replay.parts_sent);
            // As in live delivery, the reports of a refused batch are sent one at a time.
            let mut singly_before = 0;
            while done < reports.len() {
                let offered = if done < singly_before { &reports[done..=done] } else { &reports[done..] };
                let Outcome { count, result } = self.deliver(stored, offered, true).await;
                if count > 1 && result.as_ref().is_err_and(|failure| refusal(failure).is_some()) {
                    singly_before = done + count;
                    continue;
                }
                result?;
                offered[..count].iter().for_each(|report| replay.count_delivered(report.event.seq));
                done += count;
                if started.elapsed() >= STEP {
                    return Ok(());
                }
            }
            replay.from = last_seq + 1;
            replay.parts_sent = 0;
        }
        Ok(())
    }
}

impl Handler for Webhooks {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let mut replay: Replay = from_msgpack(&job.payload).ok().context("cannot decode a webhook replay")?;
        let Some(stored) = self.stored(replay.webhook).await? else { return Ok(()) };
        anyhow::ensure!(!stored.webhook.paused, "the webhook is paused");
        let first = (replay.from, replay.parts_sent);
        let result = self.replay_step(&stored, &mut replay).await;
        if (replay.from, replay.parts_sent) == first {
            return result;
        }
        if replay.from <= replay.to {
            self.replays.schedule(0, to_msgpack(&replay)).await?;
        }
        Ok(())
    }
}
