//! One attempt to deliver one event.

use std::time::{Duration, Instant};

use schema::Event;
use schema::record::WebhookRecord;
use schema::rest::{UpdateWebhook, Webhook, WebhookDelivery, WebhookEventType};
use serde::Serialize;

use super::Webhooks;
use crate::integrations::endpoint::{self, Endpoint, Failure};
use crate::now_ms;

const TIMEOUT: Duration = Duration::from_secs(15);
const GONE: u16 = 410;

#[derive(Serialize)]
struct Data<'a> {
    #[serde(flatten)]
    event: &'a Event,
    #[serde(skip_serializing_if = "Option::is_none")]
    room_external_id: Option<String>,
    replay: bool,
}

pub fn matches_filters(webhook: &Webhook, event: &Event) -> bool {
    (webhook.events.is_empty() || webhook.events.contains(&WebhookEventType::of(&event.body)))
        && (webhook.rooms.is_empty() || webhook.rooms.contains(&event.room))
}

impl Webhooks {
    pub(super) async fn deliver(&self, record: &WebhookRecord, event: &Event, replay: bool) -> Result<(), Failure> {
        let (id, kind) = (record.webhook.id, WebhookEventType::of(&event.body));
        let room_external_id = self.data.external_id(event.room).await.map_err(|error| Failure::new(error.detail))?;
        let body = endpoint::payload(kind, event.at, Data { event, room_external_id, replay });
        let (at, started) = (now_ms(), Instant::now());
        let previous_secret = record.previous.as_ref().filter(|(_, until)| at < *until).map(|(secret, _)| secret.as_str());
        let target = Endpoint { url: &record.webhook.url, secret: &record.secret, previous_secret, timeout: TIMEOUT };
        let (status, result) = match target.post(&self.outbound, &format!("evt_{}_{}", event.room, event.seq), body).await {
            Ok(response) => {
                let status = response.status().as_u16();
                // The status alone decides. Reading the body lets the connection be reused.
                let _ = endpoint::read_body(response).await;
                (Some(status), Ok(()))
            }
            Err(failure) => (failure.status, Err(failure)),
        };
        let (duration_ms, error) = (started.elapsed().as_millis() as u32, result.as_ref().err().map(Failure::to_string));
        self.log.record(id, WebhookDelivery { room: event.room, seq: event.seq, event: kind, at, duration_ms, replay, status, error });
        if status == Some(GONE) {
            tracing::warn!(webhook = %id, "webhook endpoint returned 410 Gone; pausing it");
            // If this fails, the next attempt repeats it.
            let _ = self.update(id, UpdateWebhook { url: None, events: None, rooms: None, paused: Some(true) }).await;
        }
        result
    }
}
