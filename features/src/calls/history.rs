//! The system messages that record a call. Clients render `custom.call`; the text is a fallback and names no user.

use schema::authz::Action;
use schema::client::RoomCommand;
use schema::content::Custom;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::{Call, CallKind, CallOutcome};
use schema::{ErrorCode, RoomId, UserId};
use serde_json::{Map, json};

use crate::{Host, derive_cmid};

/// Posts the call's start, or its end, at most once. Returns the seq, or 0 if the room or the caller's limits refuse the message.
pub async fn post(host: &Host, room: RoomId, call: &Call, ended: Option<(CallOutcome, u64)>) -> Result<u64, RequestError> {
    let mut details = json!({ "id": call.id, "kind": call.kind, "started_by": call.started_by });
    if let Some((outcome, duration_ms)) = ended {
        details["outcome"] = json!(outcome);
        details["duration_ms"] = json!(duration_ms);
    }
    let custom = Custom::new(Map::from_iter([("call".to_owned(), details)])).map_err(|_| ErrorCode::Internal)?;
    let message = Message { text: text(call.kind, ended), custom: Some(custom), ..Message::default() };
    let step = if ended.is_some() { "call.end" } else { "call.start" };
    let cmid = derive_cmid(&[step.as_bytes(), call.id.as_bytes().as_slice()]);
    // The end completes the start's message, so no limit applies to it.
    let user = if ended.is_some() { UserId::SYSTEM } else { call.started_by };
    match host.submit_for(user, Action::Post, room, cmid, RoomCommand::post(message)).await {
        Ok(committed) => Ok(committed.seq),
        Err(error) if !error.code.is_temporary() => Ok(0),
        Err(error) => Err(error),
    }
}

fn text(kind: CallKind, ended: Option<(CallOutcome, u64)>) -> String {
    let noun = if kind == CallKind::Stream { "Live stream" } else { "Call" };
    match ended {
        None => format!("{noun} started"),
        Some((CallOutcome::Missed, _)) => "Missed call".to_owned(),
        Some((CallOutcome::Declined, _)) => "Call declined".to_owned(),
        Some((CallOutcome::Completed, ms)) => format!("{noun} ended after {} min {} s", ms / 60_000, ms / 1000 % 60),
    }
}
