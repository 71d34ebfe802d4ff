//! One attempt to deliver one event.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use schema::record::{Restored, WebhookRecord};
use schema::rest::{UpdateWebhook, Webhook, WebhookDelivery, WebhookEventType};
use schema::{Event, EventBody, RoomId, UserId};
use serde::Serialize;

use super::Webhooks;
use crate::integrations::ExternalId;
use crate::integrations::endpoint::{self, Endpoint, Failure};
use crate::platform::batches::in_batches;
use crate::platform::rows;
use crate::{Error, now_ms};

const TIMEOUT: Duration = Duration::from_secs(15);
const GONE: u16 = 410;
const READS_IN_FLIGHT: usize = 32;

#[derive(Serialize)]
struct Data<'a> {
    #[serde(flatten)]
    event: &'a Event,
    #[serde(skip_serializing_if = "Option::is_none")]
    room_external_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    room_tenant: Option<RoomId>,
    #[serde(flatten)]
    author: ExternalId,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    external_ids: BTreeMap<UserId, ExternalId>,
    replay: bool,
}

/// What the delivery log says about a request.
pub struct Attempt {
    /// The `webhook-id`.
    pub id: String,
    pub kind: WebhookEventType,
    pub room: RoomId,
    pub seq: u64,
    pub replay: bool,
}

pub fn covers_room(webhook: &Webhook, room: RoomId) -> bool {
    webhook.rooms.is_empty() || webhook.rooms.contains(&room)
}

pub fn matches_filters(webhook: &Webhook, event: &Event) -> bool {
    (webhook.events.is_empty() || webhook.events.contains(&WebhookEventType::of(&event.body))) && covers_room(webhook, event.room)
}

impl Webhooks {
    /// One item for each request that reports the event, in order. Dropped history is reported as a deletion of each of its messages.
    pub(super) async fn parts(&self, event: &Event) -> Result<Vec<Option<u64>>, store::Error> {
        if !matches!(event.body, EventBody::HistoryDropped { .. }) {
            return Ok(vec![None]);
        }
        let mut targets = self.registry.host.dropped_messages(event).await?;
        targets.sort_unstable();
        Ok(targets.into_iter().map(Some).collect())
    }

    pub(super) async fn deliver(&self, record: &WebhookRecord, event: &Event, part: Option<u64>, replay: bool) -> Result<(), Failure> {
        let (room, seq, kind) = (event.room, event.seq, WebhookEventType::of(&event.body));
        let id = self.webhook_id(event, part).await.map_err(|error| Failure::new(error.detail))?;
        let deletion = part.map(|target| Event { body: EventBody::Delete { target, reason: Some("expired".to_owned()) }, ..*event });
        let data = self.describe(deletion.as_ref().unwrap_or(event), replay).await.map_err(|error| Failure::new(error.detail))?;
        let body = endpoint::payload(kind, event.at, data);
        self.send(record, Attempt { id, kind, room, seq, replay }, body).await
    }

    /// A restore rewinds the rooms' seqs, so the id of any later event includes its time.
    async fn webhook_id(&self, event: &Event, part: Option<u64>) -> Result<String, Error> {
        let restored = self.restored.get_or_try_init(|| rows::get::<Restored>(&self.registry.host, Restored::key_of())).await?;
        let time = restored.filter(|restored| event.at > restored.seqs_reused_after).map(|_| format!("_t{}", event.at));
        let target = part.map(|target| format!("_{target}"));
        Ok(format!("evt_{}_{}{}{}", event.room, event.seq, target.unwrap_or_default(), time.unwrap_or_default()))
    }

    async fn describe<'a>(&self, event: &'a Event, replay: bool) -> Result<Data<'a>, Error> {
        let members: Vec<UserId> = match &event.body {
            EventBody::Member { user, .. } => vec![*user],
            EventBody::Created { members, .. } => members.iter().map(|member| member.user).collect(),
            _ => Vec::new(),
        };
        let ids = &self.registry.external_ids;
        let reads: Vec<_> = members.iter().map(|user| ids.get(*user)).collect();
        let found = members.iter().copied().zip(in_batches(READS_IN_FLIGHT, reads).await?);
        let external_ids = found.filter(|(_, id)| id.user_external_id.is_some()).collect();
        let (room_external_id, author) = (self.data.external_id(event.room).await?, ids.get(event.user).await?);
        let room_tenant = ids.room_tenant(event.room).await?;
        Ok(Data { event, room_external_id, room_tenant, author, external_ids, replay })
    }

    pub(super) async fn send(&self, record: &WebhookRecord, attempt: Attempt, body: Bytes) -> Result<(), Failure> {
        let (webhook, Attempt { id, kind, room, seq, replay }) = (record.webhook.id, attempt);
        let (at, started) = (now_ms(), Instant::now());
        let previous_secret = record.previous.as_ref().filter(|(_, until)| at < *until).map(|(secret, _)| secret.as_str());
        let target = Endpoint { url: &record.webhook.url, secret: &record.secret, previous_secret, timeout: TIMEOUT };
        let (status, result) = match target.post(&self.outbound, &id, body).await {
            Ok(response) => {
                let status = response.status().as_u16();
                // The status alone decides. Reading the body lets the connection be reused.
                let _ = endpoint::read_body(response).await;
                (Some(status), Ok(()))
            }
            Err(failure) => (failure.status, Err(failure)),
        };
        let (duration_ms, error) = (started.elapsed().as_millis() as u32, result.as_ref().err().map(Failure::to_string));
        self.log.record(webhook, WebhookDelivery { room, seq, event: kind, at, duration_ms, replay, status, error });
        if status == Some(GONE) {
            tracing::warn!(%webhook, "webhook endpoint returned 410 Gone; pausing it");
            // If this fails, the next attempt repeats it.
            let _ = self.update(webhook, UpdateWebhook { url: None, events: None, rooms: None, paused: Some(true) }).await;
        }
        result
    }
}
