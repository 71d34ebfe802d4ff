//! Checks a click against the message's current buttons, and passes it to the bot and to webhooks.

use schema::authz::Action;
use schema::content::Custom;
use schema::error::RequestError;
use schema::rest::ButtonClick;
use schema::{Cmid, ErrorCode, EventBody, RoomId, UserId};
use serde_json::{Value, json};

use super::Bots;
use crate::webhooks::Notices;
use crate::{derive_cmid, now_ms};

/// The key of the buttons in a message's `custom`.
const BUTTONS: &str = "hubbub:buttons";
const SIGNAL: &str = "button.clicked";

impl Bots {
    /// `request` is the same for each retry. Errors: `NotFound` unless the message has the button now.
    pub async fn click(&self, user: UserId, room: RoomId, seq: u64, button: String, request: Cmid) -> Result<ButtonClick, RequestError> {
        let host = &self.registry.host;
        host.permit(user, room, Action::ClickButton).await?;
        host.read_barrier(room).await?;
        let (messages, marks) = host.room_for(user, room).await?.messages_at(&[seq]).await?;
        let event = messages.first().ok_or_else(|| RequestError::new(ErrorCode::NotFound, "no message has this seq"))?;
        let custom = event_custom(messages.iter().chain(&marks));
        // Otherwise a user could post a button and click it, and an application could take it for one of its own.
        let is_trusted = event.user == UserId::SYSTEM || self.registry.is_bot(event.user);
        if !is_trusted || !custom.is_some_and(|custom| has_button(custom, &button)) {
            return Err(RequestError::new(ErrorCode::NotFound, "field `button`: the message has no such button"));
        }
        let id = derive_cmid(&[b"click", request.as_bytes(), &seq.to_be_bytes(), button.as_bytes()]);
        let click = ButtonClick { id, room, seq, author: event.user, button, user, at: now_ms() };
        Notices::new(self.registry.clone()).click(&click).await?;
        // A bot that has left the room must not learn what happens in it.
        if host.role(room, event.user).await?.is_some() {
            host.signal_user(event.user, SIGNAL, json!(click).to_string());
        }
        Ok(click)
    }
}

/// The custom data that the latest of a message's events gave it.
fn event_custom<'a>(events: impl Iterator<Item = &'a schema::Event>) -> Option<&'a Custom> {
    let versions = events.filter_map(|event| match &event.body {
        EventBody::Message(message) => Some((event.seq, message.custom.as_ref())),
        EventBody::EditCustom { custom, .. } => Some((event.seq, Some(custom))),
        _ => None,
    });
    versions.max_by_key(|(seq, _)| *seq)?.1
}

fn has_button(custom: &Custom, id: &str) -> bool {
    let list = custom.field(BUTTONS);
    let mut buttons = list.as_ref().and_then(Value::as_array).into_iter().flatten();
    buttons.any(|button| button["id"] == id && button["label"].is_string() && button["disabled"] != true)
}
