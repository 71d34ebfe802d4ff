//! Events that a webhook has set aside so that their rooms can go on. The list holds only their positions in history.

use std::time::{Duration, Instant};

use metrics::{Counter, counter};
use schema::error::RequestError;
use schema::record::{DeadLetterList, Record, WebhookRecord};
use schema::rest::{DeadLetter, DeadLetterPolicy, WebhookEventType, WebhookStatus};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, Event, IntegrationId};
use serde::{Deserialize, Serialize};

use super::Webhooks;
use super::delivery::Report;
use crate::integrations::endpoint::Failure;
use crate::integrations::validate;
use crate::jobs::{Handler, Job};
use crate::now_ms;
use crate::platform::rows;

/// While the list is full, refused events keep their rooms waiting, so that none is lost.
const LETTERS_MAX: usize = 1_000;
/// After this, a job hands the rest to a new job.
const STEP: Duration = Duration::from_secs(10);

/// Sends the letters whose times are in `from..=to`.
#[derive(Serialize, Deserialize)]
struct Replay {
    webhook: IntegrationId,
    from: u64,
    to: u64,
}

/// The status, if the endpoint refused this event. The excluded statuses say that it takes no events at the moment.
pub fn refusal(failure: &Failure) -> Option<u16> {
    failure.status.filter(|status| !matches!(status, 408 | 410 | 429 | 502..))
}

pub fn added() -> Counter {
    counter!(description: "Events that a webhook set aside because its endpoint kept refusing them.", "hubbub_webhook_dead_letters_total")
}

impl Webhooks {
    pub async fn set_dead_letter_policy(&self, id: IntegrationId, policy: DeadLetterPolicy) -> Result<(), RequestError> {
        let is_valid = policy.after_attempts.is_none_or(|attempts| (1..=10_000).contains(&attempts));
        validate::require(is_valid, "field `after_attempts`: must be between 1 and 10000")?;
        rows::update(&self.registry.host, WebhookRecord::key_of(&id), |stored: Option<WebhookRecord>| {
            let mut stored = stored.ok_or(ErrorCode::NotFound)?;
            stored.dead_letter_after = policy.after_attempts;
            Ok(stored)
        })
        .await?;
        self.registry.publish().await
    }

    /// The status of each webhook. `backlog` gives a feed consumer's failing rooms and its lag in milliseconds.
    pub async fn statuses(&self, backlog: impl Fn(&str) -> (u64, u64)) -> Result<Vec<WebhookStatus>, RequestError> {
        let stored = rows::list::<WebhookRecord>(&self.registry.host, WebhookRecord::partition()).await?;
        let keys = stored.iter().map(|stored| DeadLetterList::empty(stored.webhook.id).key()).collect();
        let lists = rows::get_all::<DeadLetterList>(&self.registry.host, keys).await?;
        let statuses = stored.into_iter().zip(lists).map(|(stored, list)| {
            let webhook = stored.webhook.id;
            let dead_letters = list.map_or(0, |list| list.letters.len() as u32);
            let (failing_rooms, lag_ms) = backlog(&super::supervisor::consumer_name(webhook));
            WebhookStatus { webhook, failing_rooms, lag_ms, dead_letters, dead_letter_after: stored.dead_letter_after }
        });
        Ok(statuses.collect())
    }

    pub async fn dead_letters(&self, id: IntegrationId) -> Result<Vec<DeadLetter>, RequestError> {
        self.stored(id).await?.ok_or(ErrorCode::NotFound)?;
        Ok(rows::load(&self.registry.host, DeadLetterList::empty(id)).await?.letters)
    }

    pub async fn discard_dead_letters(&self, id: IntegrationId) -> Result<(), RequestError> {
        self.stored(id).await?.ok_or(ErrorCode::NotFound)?;
        rows::edit(&self.registry.host, DeadLetterList::empty(id), |list| list.letters.clear()).await?;
        Ok(())
    }

    pub async fn replay_dead_letters(&self, id: IntegrationId) -> Result<(), RequestError> {
        let stored = self.stored(id).await?.ok_or(ErrorCode::NotFound)?;
        validate::require(!stored.webhook.paused, "the webhook is paused; resume it first")?;
        if let Some(last) = self.dead_letters(id).await?.last() {
            self.dead_letter_replays.schedule(0, to_msgpack(&Replay { webhook: id, from: 0, to: last.at })).await?;
        }
        Ok(())
    }

    /// Returns false if the list is full.
    pub(super) async fn add_dead_letter(
        &self,
        id: IntegrationId,
        event: &Event,
        target: Option<u64>,
        status: u16,
    ) -> Result<bool, RequestError> {
        let room = event.room;
        let seq = event.seq;
        let event = WebhookEventType::of(&event.body);
        let add = |list: &mut DeadLetterList| {
            let is_listed = list.letters.iter().any(|letter| (letter.room, letter.seq, letter.target) == (room, seq, target));
            if is_listed || list.letters.len() >= LETTERS_MAX {
                return Ok::<_, RequestError>(is_listed);
            }
            let at = now_ms().max(list.letters.last().map_or(0, |last| last.at + 1));
            list.letters.push(DeadLetter { room, seq, target, event, status, at });
            Ok(true)
        };
        let is_listed = rows::modify(&self.registry.host, DeadLetterList::empty(id), add).await?;
        added().increment(is_listed.into());
        Ok(is_listed)
    }
}

pub(super) struct DeadLetterSender(pub Webhooks);

impl Handler for DeadLetterSender {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let webhooks = &self.0;
        let host = &self.0.registry.host;
        let started = Instant::now();
        let replay: Replay = from_msgpack(&job.payload)?;
        let Some(stored) = webhooks.stored(replay.webhook).await? else { return Ok(()) };
        anyhow::ensure!(!stored.webhook.paused, "the webhook is paused");
        let mut letters = webhooks.dead_letters(replay.webhook).await?;
        letters.retain(|letter| (replay.from..=replay.to).contains(&letter.at));
        for letter in letters {
            if started.elapsed() >= STEP {
                webhooks.dead_letter_replays.schedule(0, to_msgpack(&Replay { from: letter.at, ..replay })).await?;
                break;
            }
            // The letter of an event that a damaged room lacks stays in the list.
            let Some(event) = host.surviving_events_unchecked(letter.room, letter.seq, letter.seq).await?.pop() else { continue };
            let report = Report { event: &event, part: letter.target };
            match webhooks.deliver(&stored, &[report], true).await.result {
                Err(failure) if refusal(&failure).is_some() => continue,
                delivered => delivered?,
            }
            rows::edit(host, DeadLetterList::empty(replay.webhook), |list| list.letters.retain(|other| *other != letter)).await?;
        }
        Ok(())
    }
}
