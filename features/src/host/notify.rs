//! The reads that notifications need.

use schema::client::Status;
use schema::record::{Annotation, FeedCursor};
use schema::{Event, RoomId, UserId};
use store::records::decode;
use store::{Error, Range, RecordsExt};

use super::Host;

impl Host {
    pub(crate) async fn joined_rooms(&self, user: UserId) -> Result<Vec<RoomId>, Error> {
        Ok(self.node.reader().rooms_of(user).await?.into_keys().collect())
    }

    /// Each user's presence as the room's members see it, in the same order.
    pub(crate) async fn presence_in(&self, room: RoomId, users: &[UserId]) -> Vec<Status> {
        self.node.presence_among(UserId::SYSTEM, vec![room], users).await.into_iter().map(|seen| seen.status).collect()
    }

    /// The read marker in the user's session, which this call wakes. `None` if the session does not answer or the user is no member.
    pub(crate) async fn session_read_seq(&self, user: UserId, room: RoomId) -> Option<u64> {
        Box::pin(self.node.room(user, room)).await.ok().map(|state| state.read_seq)
    }

    pub(crate) async fn stored_cursor(&self, consumer: &str, room: RoomId) -> Result<u64, Error> {
        let key = FeedCursor::key_of(consumer, self.node.reader().slot(room), room);
        Ok(self.records().fetch::<FeedCursor>(key).await?.map_or(0, |(cursor, _)| cursor.seq))
    }

    /// The message's deletion or latest edit.
    pub(crate) async fn last_change(&self, room: RoomId, seq: u64) -> Result<Option<Event>, Error> {
        self.last_annotation(room, seq, vec![b"d".to_vec(), b"e".to_vec()]).await
    }

    /// The event that last added or removed the reaction.
    pub(crate) async fn last_reaction(&self, room: RoomId, seq: u64, user: UserId, emoji: &str) -> Result<Option<Event>, Error> {
        self.last_annotation(room, seq, vec![[b"r", user.as_bytes().as_slice(), emoji.as_bytes()].concat()]).await
    }

    /// `kinds` are keys of `Event::annotation_key`. The tail is read first, because projection moves events from it to the store.
    async fn last_annotation(&self, room: RoomId, seq: u64, kinds: Vec<Vec<u8>>) -> Result<Option<Event>, Error> {
        let tail = self.node.reader().tail(room).await?;
        let recent = tail.iter().rfind(|event| event.annotation_key().is_some_and(|(target, kind)| target == seq && kinds.contains(&kind)));
        if let Some(event) = recent {
            return Ok(Some(Event::clone(event)));
        }
        let ranges = kinds.iter().map(|kind| Range::one(Annotation::key_of(room, seq, kind))).collect();
        let rows = self.records().scan_all(ranges).await?;
        let stored = rows.iter().flatten().map(decode::<Annotation>).collect::<Result<Vec<_>, _>>()?;
        Ok(stored.into_iter().map(|annotation| annotation.0).max_by_key(|event| event.seq))
    }
}
