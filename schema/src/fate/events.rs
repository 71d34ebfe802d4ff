//! The fate of each text field of an event. An export has the user's messages, edits and reactions.

use super::Removal;
use crate::access::RoomAccess;
use crate::event::Message;
use crate::record::EXPIRED_REASON;
use crate::{Event, EventBody, RoomSettings, emoji};

impl Event {
    /// The event as history must store it after the removal, or `None` if no row needs to be rewritten.
    pub fn redacted(&self, removal: Removal) -> Option<Self> {
        let is_deleted = removal == Removal::RoomDeletion;
        let body = match &self.body {
            // Every removal deletes the message, and projecting that deletion erases the whole body and all edits.
            EventBody::Message(Message {
                text: _,
                reply: _,
                origin: _,
                attachments: _,
                thread: _,
                custom: _,
                converted: _,
                rewritten: _,
                encrypted: _,
                silent: _,
            })
            | EventBody::Edit { target: _, text: _, silent: _ }
            | EventBody::EditCustom { target: _, custom: _ }
            | EventBody::EncryptedEdit { target: _, encrypted: _ } => return None,
            EventBody::Delete { target, reason } => {
                reason.as_ref().filter(|reason| *reason != EXPIRED_REASON)?;
                EventBody::Delete { target: *target, reason: None }
            }
            EventBody::React { target: _, emoji, on: _ } => emoji::is_text(emoji).then_some(EventBody::Erased)?,
            // A name and a topic belong to the room, not to their author.
            EventBody::Created { kind, settings, members } => {
                is_deleted.then(|| EventBody::Created { kind: *kind, settings: settings.redacted(), members: members.clone() })?
            }
            EventBody::Settings(settings) => is_deleted.then(|| EventBody::Settings(settings.redacted()))?,
            EventBody::Pin { target: _, on: _ }
            | EventBody::Member { user: _, role: _, members: _, previous: _ }
            | EventBody::Erased
            | EventBody::RoomDeleted { workspace: _ }
            | EventBody::EncryptionEnabled {}
            | EventBody::DevicesChanged { user: _ }
            | EventBody::HistoryDropped { after: _, through: _, ordinal: _ }
            | EventBody::AccessChanged(RoomAccess { viewers: _, post: _, react: _ }) => return None,
        };
        Some(Self { body, ..*self })
    }

    /// Whether this is an API key's edit, which removes the message's earlier text for everybody.
    pub fn is_redaction(&self) -> bool {
        matches!(self.body, EventBody::Edit { .. }) && self.cmid.is_redaction()
    }

    /// The event without the text that `edit` replaces, or `None` if it has no such text. An earlier edit is erased. The message takes the
    /// new text, so that a client is right even before it has the edit, and `rewritten` lets a retry of its post still match it.
    pub fn superseded_by(&self, edit: &Self) -> Option<Self> {
        let EventBody::Edit { target, text, .. } = &edit.body else { return None };
        if let EventBody::Message(message) = &self.body {
            let message = (self.seq == *target).then(|| Message { text: text.clone(), rewritten: true, ..message.clone() })?;
            return Some(Self { body: EventBody::Message(message), ..*self });
        }
        let is_earlier_edit = self.seq < edit.seq && matches!(self.body, EventBody::Edit { target: edited, .. } if edited == *target);
        is_earlier_edit.then_some(Self { body: EventBody::Erased, ..*self })
    }
}

impl RoomSettings {
    /// The settings of a deleted room.
    pub fn redacted(&self) -> Self {
        let Self { name: _, topic: _, workspace, public, archived } = *self;
        Self { name: String::new(), topic: String::new(), workspace, public, archived }
    }
}
