//! Caches what the inbox shows of a room: its preview, and a member's unread state.
//!
//! An entry is valid only at the head at which it was read. Edits, deletions, expiry and changes of membership all append an event, so they
//! need no invalidation. The caller checks membership on every request.

use std::sync::Arc;

use schema::peer::SessionRoom;
use schema::{Event, EventBody, RoomId, UserId, limits};
use store::Error;
use store::memory::{Bounds, Cache};

use super::{AnnotatedMessages, Counted, OverBudget, PageStart, Reader, ScanBudget, Unread, View, room_state};
use crate::journal::weight;

const PARTICIPANTS_MAX: usize = 10;
/// How many of the newest messages each attempt searches for one with text.
const PREVIEW_SEARCHES: [usize; 3] = [1, 20, 200];
/// For each of the two caches.
const BOUNDS: Bounds = Bounds::up_to(16 << 20);

struct Preview {
    head: u64,
    last_message: AnnotatedMessages,
    members: Vec<UserId>,
}

struct UnreadState {
    head: u64,
    /// What the session knew. The entry is valid only while that is unchanged.
    from_session: SessionRoom,
    with_mentions: SessionRoom,
    unread: Unread,
}

type UnreadKey = (RoomId, UserId, Counted);

pub(super) struct InboxCache {
    previews: Cache<RoomId, Arc<Preview>>,
    unread: Cache<UnreadKey, Arc<UnreadState>>,
}

impl Default for InboxCache {
    fn default() -> Self {
        Self { previews: Cache::new(BOUNDS, preview_bytes), unread: Cache::new(BOUNDS, unread_bytes) }
    }
}

impl Reader {
    /// Returns the room's last message with text but without its reactions, and its first members.
    pub(crate) async fn preview(&self, room: RoomId, view: &View) -> Result<(AnnotatedMessages, Vec<UserId>), Error> {
        if let Some(cached) = self.inbox.previews.get(&room).filter(|cached| cached.head == view.head) {
            return Ok((cached.last_message.clone(), cached.members.clone()));
        }
        let last_message = self.last_readable(room, view).await?;
        let mut members: Vec<UserId> = match view.pair {
            Some((first, second)) => vec![first.min(second), first.max(second)],
            None => self.members(room, None, PARTICIPANTS_MAX).await?.into_iter().map(|(user, _)| user).collect(),
        };
        members.dedup();
        let preview = Preview { head: view.head, last_message: last_message.clone(), members: members.clone() };
        self.inbox.previews.insert(room, Arc::new(preview));
        Ok((last_message, members))
    }

    /// The newest message that has more than custom data, if it is among the newest 200.
    async fn last_readable(&self, room: RoomId, view: &View) -> Result<AnnotatedMessages, Error> {
        for limit in PREVIEW_SEARCHES {
            let mut page = self.annotated_messages(room, view, PageStart::NEWEST, limit).await?;
            if let Some(last) = page.messages.iter().rfind(|event| is_readable(event, &page.annotations)).cloned() {
                page.annotations.retain(|annotation| annotation.body.target() == Some(last.seq));
                return Ok(AnnotatedMessages { messages: vec![last], ..page });
            }
            if page.before.is_none() || page.messages.is_empty() {
                break;
            }
        }
        Ok(AnnotatedMessages { head: view.head, ..AnnotatedMessages::default() })
    }

    /// Returns `entry` with its mentions as of `view`, and the member's unread messages.
    pub(crate) async fn unread_state(
        &self,
        user: UserId,
        entry: &SessionRoom,
        view: &View,
        counted: Counted,
        budget: &ScanBudget,
    ) -> Result<Result<(SessionRoom, Unread), OverBudget>, Error> {
        if entry.marker.ordinal >= view.ordinal && entry.unread_from.is_none() && entry.mentions.is_empty() {
            return Ok(Ok((entry.clone(), Unread::default())));
        }
        let key = (entry.room, user, counted);
        if let Some(cached) = self.inbox.unread.get(&key).filter(|cached| cached.head == view.head && cached.from_session == *entry) {
            return Ok(Ok((cached.with_mentions.clone(), cached.unread.clone())));
        }
        let looked_up = self.look_up_mentions(user, entry, view).await;
        let is_complete = looked_up.is_some();
        let with_mentions = looked_up.unwrap_or_else(|| entry.clone());
        let state = room_state(user, &with_mentions, view);
        let unread = match self.count_unread(user, &state, counted, budget).await {
            // In a damaged room, every message above the marker counts.
            Err(Error::Corrupt(_)) => {
                let count = (state.ordinal - state.read_ordinal).clamp(u64::from(state.unread_from.is_some()), limits::UNREAD_MAX);
                return Ok(Ok((with_mentions, Unread { count, ..Unread::default() })));
            }
            unread => unread?,
        };
        let Ok(unread) = unread else { return Ok(Err(OverBudget)) };
        if is_complete {
            let state =
                UnreadState { head: view.head, from_session: entry.clone(), with_mentions: with_mentions.clone(), unread: unread.clone() };
            self.inbox.unread.insert(key, Arc::new(state));
        }
        Ok(Ok((with_mentions, unread)))
    }
}

/// An edit gives text to a message that had only custom data.
fn is_readable(event: &Event, annotations: &[Event]) -> bool {
    let is_custom_only = matches!(&event.body, EventBody::Message(message) if message.is_custom_only());
    !is_custom_only || annotations.iter().any(|annotation| matches!(annotation.body, EventBody::Edit { target, .. } if target == event.seq))
}

fn preview_bytes(_: &RoomId, preview: &Arc<Preview>) -> usize {
    let events = preview.last_message.messages.iter().chain(&preview.last_message.annotations);
    size_of::<Preview>() + size_of_val(&preview.members[..]) + events.map(weight).sum::<usize>()
}

fn unread_bytes(_: &UnreadKey, state: &Arc<UnreadState>) -> usize {
    let bytes = |room: &SessionRoom| room.draft.len() + size_of_val(&room.mentions[..]);
    let seqs = state.unread.uncounted.len() + state.unread.older.as_ref().map_or(0, |older| older.unread.len());
    size_of::<UnreadState>() + bytes(&state.from_session) + bytes(&state.with_mentions) + seqs * size_of::<u64>()
}
