//! Deletes many messages of a room, as ordinary deletions by the moderator.

use futures_util::future::join_all;
use schema::client::Act;
use schema::rest::{BulkDelete, BulkDeleted};
use schema::{ErrorCode, EventBody, RoomId, UserId};
use uuid::Uuid;

use super::Moderation;
use crate::{Error, derive_cmid};

const DELETIONS_MAX: usize = 200;
const SCANNED_MAX: u64 = 2_000;
const IN_FLIGHT: usize = 16;

impl Moderation {
    pub async fn bulk_delete(&self, room: RoomId, moderator: UserId, request: BulkDelete) -> Result<BulkDeleted, Error> {
        let BulkDelete { seqs, user, since, before, reason } = request;
        let (seqs, before) = match (user, seqs.len()) {
            (None, 1..=DELETIONS_MAX) if since.or(before).is_none() => (seqs, None),
            (Some(user), 0) => self.messages_by(room, user, since.unwrap_or(0), before).await?,
            _ => {
                let detail = format!("give either `seqs` with 1 to {DELETIONS_MAX} messages, or `user` with optional `since` and `before`");
                return Err(Error::new(ErrorCode::BadRequest, detail));
            }
        };
        let mut deleted = 0;
        for chunk in seqs.chunks(IN_FLIGHT) {
            let mut deletions = Vec::new();
            for &target in chunk {
                let cmid = derive_cmid(&[Uuid::new_v4().as_bytes()]);
                deletions.push(self.host.submit(moderator, room, cmid, Act::Delete { target, reason: reason.clone() }));
            }
            for result in join_all(deletions).await {
                match result {
                    Ok(_) => deleted += 1,
                    Err(rejected) if rejected.0.code == ErrorCode::NotFound => {}
                    Err(rejected) => return Err(rejected.into()),
                }
            }
        }
        Ok(BulkDeleted { deleted, before })
    }

    /// Returns the seqs, newest first, and where to continue.
    async fn messages_by(&self, room: RoomId, user: UserId, since: u64, before: Option<u64>) -> Result<(Vec<u64>, Option<u64>), Error> {
        let (events, older) = self.events_before(room, before, SCANNED_MAX).await?;
        let mut seqs = Vec::new();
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
            if seqs.len() == DELETIONS_MAX {
                return Ok((seqs, Some(event.seq)));
            }
        }
        Ok((seqs, older))
    }
}
