//! Deletes many messages of a room, as ordinary deletions by the moderator.

use std::collections::HashSet;

use futures_util::future::join_all;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::rest::{BulkDelete, BulkDeleted};
use schema::{ErrorCode, EventBody, RoomId, UserId};

use super::Moderation;

const DELETIONS_MAX: usize = 200;
const SCANNED_MAX: u64 = 2_000;
const IN_FLIGHT: usize = 16;

impl Moderation {
    pub async fn bulk_delete(&self, room: RoomId, moderator: UserId, request: BulkDelete) -> Result<BulkDeleted, RequestError> {
        let BulkDelete { seqs, user, since, before, reason } = request;
        let (seqs, before) = match (user, seqs.len()) {
            (None, 1..=DELETIONS_MAX) if since.or(before).is_none() => (seqs, None),
            (Some(user), 0) => self.clear_user(room, user, since.unwrap_or(0), before).await?,
            _ => {
                let detail = format!("give either `seqs` with 1 to {DELETIONS_MAX} messages, or `user` with optional `since` and `before`");
                return Err(RequestError::new(ErrorCode::BadRequest, detail));
            }
        };
        let mut deleted = 0;
        for chunk in seqs.chunks(IN_FLIGHT) {
            let mut deletions = Vec::new();
            for &target in chunk {
                deletions.push(self.host.submit_new(moderator, room, RoomCommand::Delete { target, reason: reason.clone() }));
            }
            for result in join_all(deletions).await {
                match result {
                    Ok(_) => deleted += 1,
                    Err(rejected) if rejected.code == ErrorCode::NotFound => {}
                    Err(rejected) => return Err(rejected),
                }
            }
        }
        Ok(BulkDeleted { deleted, before })
    }

    /// Removes the user's reactions. Returns the seqs of their messages, newest first, and where to continue.
    async fn clear_user(
        &self,
        room: RoomId,
        user: UserId,
        since: u64,
        before: Option<u64>,
    ) -> Result<(Vec<u64>, Option<u64>), RequestError> {
        let (events, older) = self.events_before(room, before, SCANNED_MAX).await?;
        let mut seqs = Vec::new();
        let mut reactions = HashSet::new();
        for event in events.iter().rev() {
            if event.at < since {
                return Ok((seqs, None));
            }
            if let EventBody::Message(message) = &event.body
                && event.user == user
                && message.origin.as_ref().is_none_or(|origin| origin.at >= since)
            {
                seqs.push(event.seq);
            }
            // Only the newest event of a reaction says whether it is on. A reaction can be removed only in its author's name.
            if let EventBody::React { target, emoji, on } = &event.body
                && event.user == user
                && reactions.insert((target, emoji))
                && *on
                && let Err(rejected) =
                    self.host.submit_new(user, room, RoomCommand::React { target: *target, emoji: emoji.clone(), on: false }).await
                && rejected.code.is_temporary()
            {
                return Err(rejected);
            }
            if seqs.len() + reactions.len() >= DELETIONS_MAX {
                return Ok((seqs, Some(event.seq)));
            }
        }
        Ok((seqs, older))
    }
}
