//! Stores a stream's one message.

use std::sync::Arc;
use std::time::Duration;

use schema::client::{RequestHeader, RoomCommand};
use schema::content::Custom;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::{MessageStream, StreamOutcome, StreamStatus};
use schema::{Cmid, ErrorCode, EventBody, JobId, RoomId, UserId, limits};
use serde_json::json;

use super::{BotStream, Streams, append, not_open};
use crate::derive_cmid;
use crate::integrations::validate;
use crate::webhooks::Verdict;

/// The key in a stored message's `custom` that names its stream and outcome.
const MARKER: &str = "hubbub:stream";
const STORE_ATTEMPTS: usize = 30;
const STORE_RETRY: Duration = Duration::from_secs(1);

impl Streams {
    /// After a temporary error or invalid input, the stream stays open.
    pub(super) async fn finish(
        &self,
        user: UserId,
        room: RoomId,
        id: JobId,
        text: Option<String>,
        custom: Option<Custom>,
    ) -> Result<StreamStatus, RequestError> {
        let Some(live) = self.find(user, room, id) else { return self.stored(user, room, id).await?.ok_or_else(not_open) };
        append(&live, "", None)?;
        let text = text.unwrap_or_else(|| live.input.borrow().clone());
        validate::require(!text.trim().is_empty(), "field `text`: the stream is empty; append text or cancel it")?;
        super::text::check(&text)?;
        if text.len() > limits::TEXT_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, "field `text`: exceeds `text_bytes_max`"));
        }
        self.store(&live, text, custom.unwrap_or_default(), StreamOutcome::Complete).await
    }

    /// Keeps the text that members have been reading.
    pub(super) async fn finish_abandoned(&self, live: &Arc<BotStream>) {
        let text = live.input.borrow().clone();
        if !text.trim().is_empty() && self.host.is_disabled(live.user).await.is_ok_and(|is_disabled| !is_disabled) {
            for _ in 0..STORE_ATTEMPTS {
                match self.store(live, text.clone(), Custom::default(), StreamOutcome::Interrupted).await {
                    Err(error) if error.code.is_temporary() => tokio::time::sleep(STORE_RETRY).await,
                    _ => break,
                }
            }
        }
        // This signals nothing if storing has ended the stream.
        self.end(live, StreamOutcome::Cancelled);
    }

    async fn store(
        &self,
        live: &Arc<BotStream>,
        text: String,
        custom: Custom,
        outcome: StreamOutcome,
    ) -> Result<StreamStatus, RequestError> {
        let MessageStream { id, room, user, reply, thread, .. } = live.snapshot();
        let mut fields = custom.fields().clone();
        fields.insert(MARKER.to_owned(), json!({ "id": id, "outcome": outcome }));
        let custom = Custom::new(fields).map_err(|reason| RequestError::new(ErrorCode::BadRequest, reason))?;
        let length = text.len() as u32;
        let message = Message { text, reply, thread, custom: Some(custom), ..Message::default() };
        let result = match self.post(user, room, self.cmid(user, id), message).await {
            Ok(seq) => Ok(StreamStatus { id, length, outcome: Some(outcome), seq: Some(seq) }),
            Err(error) if error.code.is_temporary() => return Err(error),
            // An earlier attempt, or another node, may have stored the message.
            Err(error) => self.stored(user, room, id).await?.ok_or(error),
        };
        self.end(live, result.as_ref().ok().and_then(|status| status.outcome).unwrap_or(StreamOutcome::Blocked));
        result
    }

    async fn post(&self, user: UserId, room: RoomId, cmid: Cmid, message: Message) -> Result<u64, RequestError> {
        let command = RoomCommand::post(message);
        let verdict = self.hook.review(user, RequestHeader { id: 0, room, cmid, after: 0, prev: None }, &command).await;
        let command = match verdict {
            Verdict::Allow => command,
            Verdict::Rewrite(rewritten) => rewritten,
            Verdict::Reject(error) => return Err(error),
        };
        Ok(self.host.submit(user, room, cmid, command).await?.seq)
    }

    /// The status of a stream whose message is stored.
    pub(super) async fn stored(&self, user: UserId, room: RoomId, id: JobId) -> Result<Option<StreamStatus>, RequestError> {
        let cmid = self.cmid(user, id);
        if !self.host.has_committed(user, room, cmid).await? {
            return Ok(None);
        }
        // The room takes a rewritten message for a retry whatever its text, and answers with the original seq.
        let probe = RoomCommand::post(Message { rewritten: true, ..Message::default() });
        let seq = self.host.submit(user, room, cmid, probe).await?.seq;
        let events = self.host.events_unchecked(room, seq, seq).await?;
        let (length, marker) = match events.first().map(|event| &event.body) {
            Some(EventBody::Message(message)) => (message.text.len(), message.custom.as_ref().and_then(|data| data.field(MARKER))),
            _ => (0, None),
        };
        let is_interrupted = marker.is_some_and(|marker| marker["outcome"] == json!(StreamOutcome::Interrupted));
        let outcome = if is_interrupted { StreamOutcome::Interrupted } else { StreamOutcome::Complete };
        Ok(Some(StreamStatus { id, length: length as u32, outcome: Some(outcome), seq: Some(seq) }))
    }

    fn cmid(&self, user: UserId, id: JobId) -> Cmid {
        derive_cmid(&[b"stream message", &self.settings.secret, user.as_bytes(), id.as_bytes()])
    }
}
