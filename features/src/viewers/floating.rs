//! Reactions that are shown and never stored. The room's owner sums them, so a connection gets one frame per tick however many react.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::FloatingReactions;
use schema::viewer::FLOATING_REACTIONS;
use schema::{ErrorCode, RoomId, UserId};
use serde_json::json;
use store::memory::Bounds;
use tokio::time::Instant;

use super::{Viewer, Viewers};
use crate::moderation::Moderation;
use crate::platform::cache::Expiring;
use crate::platform::host::canonical_emoji;
use crate::{Caller, RoomService};

const TICK: Duration = Duration::from_millis(500);
/// In one request or frame.
const KINDS_MAX: usize = 16;
/// The reactions in one request.
const USER_TOTAL_MAX: u64 = 10;
const BACKEND_TOTAL_MAX: u64 = 100_000;
/// Below a tick, so that the network's jitter does not cost a client that sends once per tick a request.
const USER_INTERVAL: Duration = Duration::from_millis(400);

type Counts = BTreeMap<&'static str, u32>;

pub struct ReactionRelay {
    viewers: Arc<Viewers>,
    moderation: Moderation,
    recent_senders: Expiring<(RoomId, UserId), ()>,
    /// Invariant: each entry has a task that removes and sends it.
    pending: Mutex<HashMap<RoomId, Counts>>,
}

impl ReactionRelay {
    pub fn start(viewers: Arc<Viewers>, moderation: Moderation) -> Arc<Self> {
        let recent_senders = Expiring::new(Bounds::SMALL, USER_INTERVAL, |_, _| 0);
        let relay = Arc::new(Self { viewers, moderation, recent_senders, pending: Mutex::default() });
        relay.viewers.host.serve(&relay);
        relay
    }

    /// Sends a backend's reactions. The caller must check that the room exists.
    pub async fn send(&self, room: RoomId, reactions: &FloatingReactions) -> Result<(), RequestError> {
        self.viewers.host.rpc::<Self>(UserId::SYSTEM, room, reactions).await
    }

    async fn admit(&self, user: UserId, room: RoomId, counts: &Counts) -> Result<(), RequestError> {
        if self.recent_senders.get(&(room, user)).is_some() {
            return Err(RequestError::new(ErrorCode::RateLimited, "send floating reactions at most twice a second"));
        }
        self.recent_senders.insert((room, user), (), Instant::now());
        // Viewers come first, because that decision needs no read.
        if let Err(refusal) = self.permit_viewer(user, room).await {
            let as_member = self.viewers.host.permit(user, room, Action::React).await;
            as_member.map_err(|error| if error.code == ErrorCode::NotFound { refusal } else { error })?;
        }
        for emoji in counts.keys() {
            if !self.moderation.allows_text(user, room, emoji).await? {
                return Err(RequestError::new(ErrorCode::Forbidden, "a moderation rule does not allow this reaction"));
            }
        }
        Ok(())
    }

    async fn permit_viewer(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        let open = self.viewers.open_room(room).await?;
        self.viewers.permit(Viewer { user: Some(user), has_token: false }, room, &open, Action::React).await
    }

    fn add(self: &Arc<Self>, room: RoomId, counts: Counts) {
        let mut pending = self.pending.lock();
        if !pending.contains_key(&room) {
            crate::task::spawn(self.clone().send_after_tick(room));
        }
        let totals = pending.entry(room).or_default();
        for (emoji, count) in counts {
            let total = totals.entry(emoji).or_default();
            *total = total.saturating_add(count);
        }
    }

    async fn send_after_tick(self: Arc<Self>, room: RoomId) {
        tokio::time::sleep(TICK).await;
        let totals = self.pending.lock().remove(&room).unwrap_or_default();
        self.viewers.host.signal_room(room, FLOATING_REACTIONS, json!({ "counts": most_frequent(totals) }).to_string());
    }
}

impl RoomService for ReactionRelay {
    const NAME: &'static str = FLOATING_REACTIONS;
    type Request = FloatingReactions;
    type Response = ();

    async fn handle(self: Arc<Self>, caller: Caller, request: FloatingReactions) -> Result<(), RequestError> {
        let is_backend = caller.user == UserId::SYSTEM;
        let counts = validate(&request, if is_backend { BACKEND_TOTAL_MAX } else { USER_TOTAL_MAX })?;
        if !is_backend {
            self.admit(caller.user, caller.room, &counts).await?;
        }
        self.add(caller.room, counts);
        Ok(())
    }
}

/// Merges the spellings of each emoji.
fn validate(request: &FloatingReactions, total_max: u64) -> Result<Counts, RequestError> {
    let invalid = |problem: String| RequestError::new(ErrorCode::BadRequest, format!("field `counts`: {problem}"));
    if !(1..=KINDS_MAX).contains(&request.counts.len()) {
        return Err(invalid(format!("must have 1 to {KINDS_MAX} emoji")));
    }
    let total: u64 = request.counts.values().copied().map(u64::from).sum();
    if total > total_max || request.counts.values().any(|count| *count == 0) {
        return Err(invalid(format!("each must be at least 1, and their sum at most {total_max}")));
    }
    let mut counts = Counts::new();
    for (text, count) in &request.counts {
        let emoji = canonical_emoji(text).ok_or_else(|| invalid("each key must be one Unicode emoji".to_owned()))?;
        *counts.entry(emoji).or_default() += count;
    }
    Ok(counts)
}

fn most_frequent(totals: Counts) -> Counts {
    let mut totals = Vec::from_iter(totals);
    totals.sort_by_key(|(_, count)| Reverse(*count));
    totals.into_iter().take(KINDS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn validated(counts: &[(&str, u32)]) -> Result<Counts, ErrorCode> {
        let counts = counts.iter().map(|(emoji, count)| ((*emoji).to_owned(), *count)).collect();
        validate(&FloatingReactions { counts }, USER_TOTAL_MAX).map_err(|error| error.code)
    }

    #[test]
    fn a_request_holds_only_emoji_within_the_limit() {
        assert_eq!(validated(&[("\u{2764}", 4), ("\u{2764}\u{fe0f}", 6)]), Ok(Counts::from([("\u{2764}\u{fe0f}", 10)])));
        let invalid: [&[(&str, u32)]; 6] =
            [&[], &[("🎉", 0)], &[("🎉", 5), ("👍", 6)], &[("🎉", u32::MAX), ("👍", 2)], &[("buy now", 1)], &[("🎉🎉", 1)]];
        for counts in invalid {
            assert_eq!(validated(counts), Err(ErrorCode::BadRequest), "{counts:?}");
        }
    }

    #[test]
    fn rare_emoji_cannot_displace_frequent_ones() {
        let sent = most_frequent(emojis::iter().map(emojis::Emoji::as_str).zip(1..=100).collect());
        assert_eq!((sent.len(), sent.values().min()), (KINDS_MAX, Some(&85)));
    }
}
