//! Configures and calls the before-send hook. `gate.rs` keeps requests in order around the call.

use std::time::Duration;

use metrics::counter;
use schema::client::{RequestHeader, RoomCommand};
use schema::content::Custom;
use schema::error::{Reason, RequestError};
use schema::event::Message;
use schema::record::BeforeSendRecord;
use schema::rest::{BeforeSendHook, HookFailurePolicy, SetBeforeSendHook, SigningSecret};
use schema::{ErrorCode, UserId, limits};
use serde::Deserialize;
use serde_json::json;

use crate::integrations::endpoint::{self, Endpoint, Failure};
use crate::integrations::{Registry, secret, validate};
use crate::now_ms;
use crate::outbound::Outbound;
use crate::platform::forward::{self, Reference};
use crate::platform::rows;
use crate::server_api::AppData;

const TIMEOUT_DEFAULT_MS: u32 = 1_000;

#[derive(Clone)]
pub struct BeforeSend {
    registry: Registry,
    outbound: Outbound,
    data: AppData,
}

pub enum Verdict {
    Allow,
    Rewrite(RoomCommand),
    Reject(RequestError),
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Response {
    Allow,
    Reject { reason: Option<String> },
    Rewrite { text: Option<String>, custom: Option<Custom> },
}

impl BeforeSend {
    pub fn new(registry: Registry, outbound: Outbound, data: AppData) -> Self {
        Self { registry, outbound, data }
    }

    pub async fn set(&self, request: SetBeforeSendHook) -> Result<SigningSecret, RequestError> {
        let timeout_ms = request.timeout_ms.unwrap_or(TIMEOUT_DEFAULT_MS);
        validate::require((50..=5_000).contains(&timeout_ms), "field `timeout_ms`: must be between 50 and 5000")?;
        self.outbound.check(&request.url).await?;
        let hook = BeforeSendHook { url: request.url, timeout_ms, on_failure: request.on_failure };
        let record = rows::update(&self.registry.host, BeforeSendRecord::key_of(), |old: Option<BeforeSendRecord>| {
            Ok(BeforeSendRecord { hook: hook.clone(), secret: old.map_or_else(secret::signing, |old| Ok(old.secret))? })
        })
        .await?;
        self.registry.publish().await?;
        Ok(SigningSecret { secret: record.secret })
    }

    pub async fn delete(&self) -> Result<(), RequestError> {
        self.registry.host.records().delete(BeforeSendRecord::key_of()).await?;
        self.registry.publish().await
    }

    pub fn is_enabled(&self) -> bool {
        self.registry.current().before_send.is_some()
    }

    /// Asks the hook about a post or an edit, and applies the failure policy. Other commands are allowed.
    pub async fn review(&self, user: UserId, header: RequestHeader, command: &RoomCommand) -> Verdict {
        let snapshot = self.registry.current();
        let (Some(record), Some(message)) = (&snapshot.before_send, content(command)) else { return Verdict::Allow };
        // An encrypted room refuses plaintext, which must not reach the hook either.
        match self.registry.host.is_encrypted(header.room).await {
            Ok(false) => {}
            Ok(true) => return Verdict::Allow,
            Err(error) => return Verdict::Reject(error.into()),
        }
        let target =
            if let RoomCommand::Edit { target, .. } | RoomCommand::EditCustom { target, .. } = command { Some(*target) } else { None };
        // A client can build a forward itself, so the forwarding route is not the place for this check.
        if let Some(reference) = Reference::of_post(&message, user, header.room, header.cmid)
            && let Err(error) = Box::pin(self.review_original(record, user, header, &message, reference)).await
        {
            return Verdict::Reject(error);
        }
        self.call_hook(record, user, header, message, target).await
    }

    /// Asks about a forward as if its text were the original's. A forward holds no copy, so that text cannot be rewritten.
    async fn review_original(
        &self,
        record: &BeforeSendRecord,
        user: UserId,
        header: RequestHeader,
        message: &Message,
        reference: Reference,
    ) -> Result<(), RequestError> {
        let original = forward::require(&self.registry.host, user, reference).await?;
        let shown = Message { text: original.text.clone(), ..message.clone() };
        match self.call_hook(record, user, header, shown, None).await {
            Verdict::Reject(error) => Err(error),
            Verdict::Rewrite(command) if command.text() != Some(original.text.as_str()) => {
                let detail = format!("{}: the forwarded text is not allowed here", Reason::HookRejected.message());
                Err(RequestError::forbidden(Reason::HookRejected, detail))
            }
            Verdict::Allow | Verdict::Rewrite(_) => Ok(()),
        }
    }

    /// Calls the hook once, and applies the failure policy.
    async fn call_hook(
        &self,
        record: &BeforeSendRecord,
        user: UserId,
        header: RequestHeader,
        message: Message,
        target: Option<u64>,
    ) -> Verdict {
        let response = self.call(record, user, header, &message, target).await;
        response.and_then(|response| verdict(response, message, target)).unwrap_or_else(|error| {
            tracing::warn!(%error, "before-send hook failed");
            counter!(description: "Calls of the before-send hook that failed, so that its failure policy applied.", "hubbub_before_send_failures_total")
                .increment(1);
            match record.hook.on_failure {
                HookFailurePolicy::Allow => Verdict::Allow,
                HookFailurePolicy::Block => Verdict::Reject(RequestError::new(ErrorCode::Unavailable, "the before-send hook is unavailable; retry later")),
            }
        })
    }

    async fn call(
        &self,
        record: &BeforeSendRecord,
        user: UserId,
        header: RequestHeader,
        message: &Message,
        target: Option<u64>,
    ) -> Result<Response, Failure> {
        let external_id = self.data.external_id(header.room).await.map_err(|error| Failure::new(error.message))?;
        let mut data = json!({ "room": header.room, "room_external_id": external_id, "user": user, "message": message, "target": target });
        self.registry.external_ids.complete(&mut data, user, header.room).await.map_err(|error| Failure::new(error.message))?;
        let timeout = Duration::from_millis(record.hook.timeout_ms.into());
        let hook = Endpoint { url: &record.hook.url, secret: &record.secret, previous_secret: None, timeout };
        // Not the cmid: a client chooses that, and could reuse the id of an approved message with an endpoint that caches its answers.
        let id = format!("msg_{}", uuid::Uuid::now_v7());
        let response = hook.post(&self.outbound, &id, endpoint::payload("message.before_send", now_ms(), data)).await?;
        match endpoint::read_body(response).await?.trim_ascii() {
            b"" | b"{}" => Ok(Response::Allow),
            // The parser's error could quote the message.
            body => serde_json::from_slice(body).map_err(|_| Failure::new("the response is not a valid allow, reject or rewrite action")),
        }
    }
}

fn content(command: &RoomCommand) -> Option<Message> {
    match command {
        RoomCommand::Post { text, reply, origin: None } => Some(Message { text: text.clone(), reply: *reply, ..Message::default() }),
        RoomCommand::PostMessage(message) if message.encrypted.is_none() => Some((**message).clone()),
        RoomCommand::EditCustom { custom, .. } => Some(Message { custom: Some(custom.clone()), ..Message::default() }),
        RoomCommand::Edit { text, .. } => Some(Message { text: text.clone(), ..Message::default() }),
        _ => None,
    }
}

/// `target` is set for an edit.
fn verdict(response: Response, message: Message, target: Option<u64>) -> Result<Verdict, Failure> {
    match response {
        Response::Allow => Ok(Verdict::Allow),
        Response::Reject { reason } => {
            let reason = reason.filter(|reason| !reason.trim().is_empty());
            let mut reason = reason.unwrap_or_else(|| Reason::HookRejected.message().to_owned());
            reason.truncate(reason.floor_char_boundary(limits::REASON_BYTES_MAX));
            Ok(Verdict::Reject(RequestError::forbidden(Reason::HookRejected, reason)))
        }
        Response::Rewrite { text: None, custom: None } => Err(Failure::new("a rewrite needs `text` or `custom`")),
        Response::Rewrite { text, custom } => {
            let text = text.unwrap_or_else(|| message.text.clone());
            let custom = custom.or_else(|| message.custom.clone());
            Ok(match target {
                _ if text == message.text && custom == message.custom => Verdict::Allow,
                // Of all edits, only one of custom data has any.
                Some(target) if message.custom.is_some() => {
                    Verdict::Rewrite(RoomCommand::EditCustom { target, custom: custom.unwrap_or_default() })
                }
                Some(target) => Verdict::Rewrite(RoomCommand::Edit { target, text }),
                None => Verdict::Rewrite(RoomCommand::post(Message { text, custom, rewritten: true, ..message })),
            })
        }
    }
}
