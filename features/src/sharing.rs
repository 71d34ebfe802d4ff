//! Forwarded messages, and previews of links to messages.
//!
//! A forward is an ordinary message that refers to its original. Nothing is copied, so edits, deletion, retention and erasure reach it.
//! A client can build the same message itself, so every read must repeat the checks of [`Sharing::prepare`].

use schema::authz::Action;
use schema::error::{Reason, RequestError};
use schema::event::Message;
use schema::level::Capability;
use schema::rest::{CurrentMessage, ForwardMessage, ForwardedMessage};
use schema::{Cmid, ErrorCode, RoomId, UserId};

use crate::Host;
use crate::files::Files;
use crate::moderation::Moderation;
use crate::platform::forward::{self, Reference};

/// Public methods check the user's permissions.
#[derive(Clone)]
pub struct Sharing {
    host: Host,
    files: Files,
    moderation: Moderation,
}

impl Sharing {
    pub fn new(host: Host, files: Files, moderation: Moderation) -> Self {
        Self { host, files, moderation }
    }

    /// The message to post to `target`, and the cmid that it must have. A retry must repeat `nonce`.
    pub async fn prepare(
        &self,
        user: UserId,
        target: RoomId,
        nonce: Cmid,
        request: ForwardMessage,
    ) -> Result<(Cmid, Message), RequestError> {
        if request.original && !self.host.supports(Capability::SafeDefaults) {
            return Err(Reason::UpgradePending.into());
        }
        let reference = Reference { room: request.room, seq: request.seq, nonce, original: request.original };
        let cmid = reference.cmid(user, target);
        // A retry is acknowledged even if the original has gone since.
        if let Err(refusal) = self.check(user, target, reference).await
            && !self.host.has_committed(user, target, cmid).await?
        {
            return Err(refusal);
        }
        Ok((cmid, reference.message(request.text)?))
    }

    async fn check(&self, user: UserId, target: RoomId, reference: Reference) -> Result<(), RequestError> {
        self.host.permit(user, target, Action::Read).await?;
        let original = forward::require(&self.host, user, reference).await?;
        self.refusal(user, target, &original).await?.map_or(Ok(()), Err)
    }

    /// Why the original must not appear in `target`.
    async fn refusal(&self, forwarder: UserId, target: RoomId, original: &CurrentMessage) -> Result<Option<RequestError>, RequestError> {
        if self.moderation.tenants.separates(original.room, target).await? {
            return Ok(Some(RequestError::new(ErrorCode::Forbidden, "a message cannot be forwarded to another workspace")));
        }
        // Only the room's type counts here, so that a forward outlasts a timeout or its sender's membership.
        if !original.attachments.is_empty()
            && let Err(error) = self.host.permit(forwarder, target, Action::Upload).await
        {
            if error.code.is_temporary() {
                return Err(error);
            }
            if error.reason == Some(Reason::NotPermitted) {
                return Ok(Some(error));
            }
        }
        let is_allowed = self.moderation.allows_text(forwarder, target, &original.text).await?;
        let reason = Reason::ModerationRule;
        Ok((!is_allowed).then(|| RequestError::forbidden(reason, reason.message_with("the forwarded text is not allowed here"))))
    }

    pub async fn original(&self, user: UserId, room: RoomId, seq: u64) -> Result<ForwardedMessage, RequestError> {
        self.host.authorize(user, room, Action::Read).await?;
        if let Some((forwarder, original)) = forward::original_of(&self.host, room, seq).await?
            && self.refusal(forwarder, room, &original).await?.is_none()
            && !self.has_forbidden_edit(forwarder, room, seq, &original).await?
        {
            return Ok(ForwardedMessage { files: self.files.attached_to(&original).await?, message: Some(original) });
        }
        Ok(ForwardedMessage { message: None, files: Vec::new() })
    }

    /// Whether the original changed after the forward at `seq`, and its author may not change what the forward's room shows.
    async fn has_forbidden_edit(&self, forwarder: UserId, room: RoomId, seq: u64, original: &CurrentMessage) -> Result<bool, RequestError> {
        if original.user == forwarder {
            match self.host.authorize(original.user, room, Action::EditMessage { own: true }).await {
                Ok(()) | Err(ErrorCode::Archived) => return Ok(false),
                Err(code) if code.is_temporary() => return Err(code.into()),
                Err(_) => {}
            }
        } else if self.moderation.settings.posting_status(room, original.user).await?.sanction.is_none() {
            // Another author need not be a member of the room, so only a sanction counts.
            return Ok(false);
        }
        let Some(edit) = self.host.last_change_unchecked(original.room, original.seq).await? else { return Ok(false) };
        Ok(self.host.event_unchecked(room, seq).await?.is_none_or(|event| edit.at >= event.at))
    }

    /// Errors: `NotFound`, whether the message is missing or hidden from the user.
    pub async fn preview(&self, user: UserId, room: RoomId, seq: u64) -> Result<CurrentMessage, RequestError> {
        Ok(forward::read(&self.host, user, room, seq).await?.ok_or(ErrorCode::NotFound)?.0)
    }
}
