//! One attempt to deliver one event, or one batch of events.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use schema::error::RequestError;
use schema::record::WebhookTarget;
use schema::record::{Restored, WebhookRecord};
use schema::rest::{UpdateWebhook, WebhookDelivery, WebhookEventType};
use schema::wire::to_json;
use schema::{Event, EventBody, RoomId, UserId};
use serde::Serialize;

use super::Webhooks;
use super::batch::Batch;
use crate::integrations::ExternalId;
use crate::integrations::endpoint::{self, Endpoint, Failure, Payload};
use crate::now_ms;
use crate::platform::batches::in_batches;
use crate::platform::rows;

const TIMEOUT: Duration = Duration::from_secs(15);
const GONE: u16 = 410;
const READS_IN_FLIGHT: usize = 32;

#[derive(Serialize)]
struct Data<'a> {
    #[serde(flatten)]
    event: Cow<'a, Event>,
    #[serde(flatten)]
    room_ids: RoomIds,
    #[serde(flatten)]
    author: ExternalId,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    external_ids: BTreeMap<UserId, ExternalId>,
    replay: bool,
}

#[derive(Clone, Serialize)]
struct RoomIds {
    #[serde(skip_serializing_if = "Option::is_none")]
    room_external_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    room_tenant: Option<RoomId>,
}

/// What an endpoint receives as one event. Dropped history is reported as a deletion of each of its messages.
#[derive(Clone, Copy)]
pub struct Report<'a> {
    pub event: &'a Event,
    /// The dropped message.
    pub part: Option<u64>,
}

/// A seq and a part. A room's reports are sent in this order.
pub type Position = (u64, Option<u64>);

impl Report<'_> {
    pub fn position(self) -> Position {
        (self.event.seq, self.part)
    }
}

pub struct Outcome {
    /// How many reports the request held.
    pub count: usize,
    pub result: Result<(), Failure>,
}

struct Request {
    id: String,
    body: Bytes,
    count: usize,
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

pub(crate) fn covers_room(webhook: &WebhookTarget, room: RoomId) -> bool {
    webhook.rooms.is_empty() || webhook.rooms.contains(&room)
}

pub(crate) fn matches_filters(webhook: &WebhookTarget, event: &Event) -> bool {
    (webhook.events.is_empty() || webhook.events.contains(&WebhookEventType::of(&event.body))) && covers_room(webhook, event.room)
}

impl Webhooks {
    pub(super) async fn reports<'a>(&self, events: Vec<&'a Event>) -> Result<Vec<Report<'a>>, store::Error> {
        let mut reports = Vec::with_capacity(events.len());
        for event in events {
            if matches!(event.body, EventBody::HistoryDropped { .. }) {
                let mut targets = self.registry.host.dropped_messages(event).await?;
                targets.sort_unstable();
                reports.extend(targets.into_iter().map(|target| Report { event, part: Some(target) }));
            } else {
                reports.push(Report { event, part: None });
            }
        }
        Ok(reports)
    }

    /// Sends one request with the first report, and with as many of the next ones as fit if the webhook takes batches. `reports` must
    /// be of one room, and not empty.
    pub(super) async fn deliver(&self, stored: &WebhookRecord, reports: &[Report<'_>], replay: bool) -> Outcome {
        let Request { id, body, count } = match self.request(reports, stored.batch, replay).await {
            Ok(request) => request,
            Err(error) => return Outcome { count: 0, result: Err(Failure::new(error.message)) },
        };
        let first = reports[0].event;
        let attempt = Attempt { id, kind: WebhookEventType::of(&first.body), room: first.room, seq: first.seq, replay };
        Outcome { count, result: self.send(stored, attempt, body).await }
    }

    async fn request(&self, reports: &[Report<'_>], is_batch: bool, replay: bool) -> Result<Request, RequestError> {
        let first = reports[0].event;
        let room_external_id = self.data.external_id(first.room).await?;
        let room_tenant = self.registry.external_ids.room_tenant(first.room).await?;
        let room_ids = RoomIds { room_external_id, room_tenant };
        let mut batch = Batch::new(first.room);
        for &report in reports {
            let id = self.webhook_id(report.event, report.part).await?;
            let data = self.describe(report, room_ids.clone(), replay).await?;
            let payload = Payload::new(WebhookEventType::of(&report.event.body), report.event.at, data);
            if !is_batch {
                return Ok(Request { id, body: to_json(&payload), count: 1 });
            }
            if !batch.push(id, payload) {
                break;
            }
        }
        Ok(Request { id: batch.id(), body: batch.body(first.at), count: batch.count() })
    }

    /// A restore rewinds the rooms' seqs, so the id of any later event includes its time.
    async fn webhook_id(&self, event: &Event, part: Option<u64>) -> Result<String, RequestError> {
        let restored = self.restored.get_or_try_init(|| rows::get::<Restored>(&self.registry.host, Restored::key_of())).await?;
        let time = restored.filter(|restored| event.at > restored.seqs_reused_after).map(|_| format!("_t{}", event.at));
        let target = part.map(|target| format!("_{target}"));
        Ok(format!("evt_{}_{}{}{}", event.room, event.seq, target.unwrap_or_default(), time.unwrap_or_default()))
    }

    async fn describe<'a>(&self, report: Report<'a>, room_ids: RoomIds, replay: bool) -> Result<Data<'a>, RequestError> {
        let event = match report.part {
            Some(target) => Cow::Owned(Event { body: EventBody::Delete { target, reason: Some("expired".to_owned()) }, ..*report.event }),
            None => Cow::Borrowed(report.event),
        };
        let members: Vec<UserId> = match &event.body {
            EventBody::Member { user, .. } => vec![*user],
            EventBody::Created { members, .. } => members.iter().map(|member| member.user).collect(),
            _ => Vec::new(),
        };
        let ids = &self.registry.external_ids;
        let reads: Vec<_> = members.iter().map(|user| ids.get(*user)).collect();
        let found = members.iter().copied().zip(in_batches(READS_IN_FLIGHT, reads).await?);
        let external_ids = found.filter(|(_, id)| id.user_external_id.is_some()).collect();
        let author = ids.get(event.user).await?;
        Ok(Data { event, room_ids, author, external_ids, replay })
    }

    pub(super) async fn send(&self, record: &WebhookRecord, attempt: Attempt, body: Bytes) -> Result<(), Failure> {
        let webhook = record.webhook.id;
        let Attempt { id, kind, room, seq, replay } = attempt;
        let at = now_ms();
        let started = Instant::now();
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
        let duration_ms = started.elapsed().as_millis() as u32;
        let error = result.as_ref().err().map(Failure::to_string);
        self.log.record(webhook, WebhookDelivery { room, seq, event: kind, at, duration_ms, replay, status, error });
        if status == Some(GONE) {
            tracing::warn!(%webhook, "webhook endpoint returned 410 Gone; pausing it");
            // If this fails, the next attempt repeats it.
            let _ = self.update(webhook, UpdateWebhook { paused: Some(true), ..UpdateWebhook::default() }).await;
        }
        result
    }
}
