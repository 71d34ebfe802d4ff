//! Reads reactions as totals.
//!
//! Totals are not stored. A node counts a message's rows when it is first read, caches the result, and applies the room's later events
//! to it. Only the last event of each user and emoji matters, so rows that were read during a projection become exact once the events up
//! to the newest of them are applied.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Weak};
use std::time::Duration;

use schema::future::boxed;
use schema::rest::{MessageReactions, ReactionEntry};
use schema::{Event, EventBody, RoomId, UserId};
use store::Error;
use store::memory::{Bounds, Cache};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::tally::{REACTORS_MAX, Tally};
use super::{Confirmation, Reader, View};

/// One shard, so that one room can use the whole capacity.
const BOUNDS: Bounds = Bounds { bytes_min: 8 << 20, bytes_max: 128 << 20, shards: 1 };
/// Beyond this many messages, a room keeps only those with many reactions.
const MESSAGES_MAX: usize = 2_000;
const MANY_REACTIONS: usize = 100;
const MESSAGE_BYTES: usize = 96;
const EVENTS_PER_READ: u64 = 200;
/// Another node's erasure can remove a reaction's text without an event, so tallies with text are counted again after this time.
const TEXT_LIFETIME: Duration = Duration::from_secs(60);
/// Limits on one response, which its messages share.
const RESPONSE_TOTALS_MAX: usize = 4_000;
const RESPONSE_USERS_MAX: usize = 4_000;
const MESSAGE_TOTALS_MIN: usize = 20;
const MESSAGE_TOTALS_MAX: usize = 100;

/// Each message's tally, and when its rows were read.
type Tallies = BTreeMap<u64, (Tally, Instant)>;

#[derive(Default)]
struct RoomTallies {
    /// The tallies include exactly the events up to this seq.
    as_of: u64,
    messages: Tallies,
}

type SharedTallies = Arc<Mutex<RoomTallies>>;

pub(super) struct TallyCache {
    /// Concurrent readers share a room's tallies even if they are too large to be retained.
    rooms: parking_lot::Mutex<HashMap<RoomId, Weak<Mutex<RoomTallies>>>>,
    /// Keeps tallies alive between reads, with their size in bytes.
    retained: Cache<RoomId, (SharedTallies, usize)>,
}

impl Default for TallyCache {
    fn default() -> Self {
        Self { rooms: Default::default(), retained: Cache::new(BOUNDS, |_, entry: &(SharedTallies, usize)| entry.1) }
    }
}

impl TallyCache {
    fn room(&self, room: RoomId) -> SharedTallies {
        let mut rooms = self.rooms.lock();
        if let Some(shared) = rooms.get(&room).and_then(Weak::upgrade) {
            return shared;
        }
        if rooms.len() == rooms.capacity() {
            rooms.retain(|_, tallies| tallies.strong_count() > 0);
            let alive = rooms.len();
            rooms.reserve(alive);
        }
        let shared = SharedTallies::default();
        rooms.insert(room, Arc::downgrade(&shared));
        shared
    }

    pub fn invalidate(&self, room: RoomId) {
        self.rooms.lock().remove(&room);
        self.retained.remove(&room);
    }
}

impl Reader {
    /// The totals of the messages among `events` that have ever had a reaction, as of `view` or later. It checks no permission.
    pub(crate) async fn reaction_totals(
        &self,
        room: RoomId,
        view: &View,
        events: &[Event],
        caller: Option<UserId>,
    ) -> Result<Vec<MessageReactions>, Error> {
        let messages = events.iter().filter(|event| event.body.is_message());
        let is_followed_by_other_events =
            |message: &&Event| view.head.saturating_sub(message.seq) > view.ordinal.saturating_sub(message.ordinal);
        let seqs: BTreeSet<u64> = messages.filter(is_followed_by_other_events).map(|message| message.seq).collect();
        let limit = (RESPONSE_TOTALS_MAX / seqs.len().max(1)).clamp(MESSAGE_TOTALS_MIN, MESSAGE_TOTALS_MAX);
        let mut reactions = Vec::new();
        let collect = |seq: u64, as_of: u64, tally: &mut Tally| {
            let (totals, omitted) = tally.totals(caller, limit);
            reactions.push(MessageReactions { seq, as_of, totals, omitted: (omitted > 0).then_some(omitted as u32) });
        };
        self.visit_tallies(room, view.head, &seqs, collect).await?;
        limit_users(&mut reactions);
        Ok(reactions)
    }

    /// The emoji of the reactions to these messages, without variation selectors. It checks no permission.
    pub async fn reaction_emoji(&self, room: RoomId, seqs: &BTreeSet<u64>) -> Result<HashMap<u64, Vec<String>>, Error> {
        let head = self.head(room, Confirmation::Recent).await?;
        let mut emoji: HashMap<u64, Vec<String>> = HashMap::new();
        self.visit_tallies(room, head, seqs, |seq, _, tally| _ = emoji.insert(seq, tally.emoji().cloned().collect())).await?;
        Ok(emoji)
    }

    /// A page of the reactions to a message, as `Tally::list` selects it. It checks no permission.
    pub(crate) async fn reaction_list(
        &self,
        (room, head): (RoomId, u64),
        seq: u64,
        only: Option<&str>,
        after: Option<&ReactionEntry>,
        limit: usize,
    ) -> Result<Vec<ReactionEntry>, Error> {
        let mut entries = Vec::new();
        self.visit_tallies(room, head, &BTreeSet::from([seq]), |_, _, tally| entries = tally.list(only, after, limit)).await?;
        Ok(entries)
    }

    /// Calls `visit` with each message that has ever had a reaction, the seq up to which its tally is exact, and that tally.
    async fn visit_tallies(
        &self,
        room: RoomId,
        head: u64,
        seqs: &BTreeSet<u64>,
        mut visit: impl FnMut(u64, u64, &mut Tally) + Send,
    ) -> Result<(), Error> {
        if seqs.is_empty() {
            return Ok(());
        }
        let shared = self.tallies.room(room);
        let mut guard = shared.lock().await;
        let tallies = &mut *guard;
        boxed(self.refresh_tallies(room, head, seqs, tallies)).await?;
        for seq in seqs {
            if let Some((tally, _)) = tallies.messages.get_mut(seq).filter(|(tally, _)| tally.is_used) {
                visit(*seq, tallies.as_of, tally);
            }
        }
        let bytes: usize = tallies.messages.values().map(|(tally, _)| MESSAGE_BYTES + tally.bytes()).sum();
        if self.tallies.retained.get(&room).is_none_or(|(retained, known)| known != bytes || !Arc::ptr_eq(&retained, &shared)) {
            self.tallies.retained.insert(room, (shared.clone(), bytes));
        }
        Ok(())
    }

    /// Makes `tallies` cover `seqs` as of `head` or later. They stay consistent if this fails or is cancelled.
    async fn refresh_tallies(&self, room: RoomId, head: u64, seqs: &BTreeSet<u64>, tallies: &mut RoomTallies) -> Result<(), Error> {
        if tallies.messages.len() > MESSAGES_MAX {
            tallies.messages.retain(|seq, (tally, _)| seqs.contains(seq) || tally.reactions() >= MANY_REACTIONS);
        }
        let now = Instant::now();
        tallies.messages.retain(|_, (tally, read_at)| now.duration_since(*read_at) < TEXT_LIFETIME || !tally.has_text(None));
        if head > tallies.as_of {
            let reactions: usize = tallies.messages.values().map(|(tally, _)| tally.reactions()).sum();
            let is_recount_cheaper = tallies.messages.is_empty() || head - tallies.as_of > EVENTS_PER_READ.max(reactions as u64);
            // The rows of reactions may be readable although the history between is damaged.
            if is_recount_cheaper || self.advance_tallies(room, head, tallies, &mut Tallies::new()).await.is_err() {
                *tallies = RoomTallies { as_of: head, messages: Tallies::new() };
            }
        }
        // A second round is needed only after an erasure during the first.
        while seqs.iter().any(|seq| !tallies.messages.contains_key(seq)) {
            let (mut counted, newest) = self.count_missing(room, seqs, &tallies.messages).await?;
            self.advance_tallies(room, newest, tallies, &mut counted).await?;
            tallies.messages.extend(counted);
        }
        Ok(())
    }

    /// Counts the messages among `seqs` that `known` lacks. Also returns the seq of the newest reaction that it saw.
    async fn count_missing(&self, room: RoomId, seqs: &BTreeSet<u64>, known: &Tallies) -> Result<(Tallies, u64), Error> {
        let now = Instant::now();
        let missing: BTreeSet<u64> = seqs.iter().copied().filter(|seq| !known.contains_key(seq)).collect();
        let mut counted: Tallies = missing.iter().map(|seq| (*seq, (Tally::default(), now))).collect();
        let mut newest = 0;
        let count = |event: &Event| {
            if count_reaction(&mut counted, event) {
                newest = event.seq.max(newest);
            }
        };
        self.replay_reactions(room, &missing, count).await?;
        Ok((counted, newest))
    }

    /// Applies the events after `tallies.as_of`, up to `to`, to both sets of messages.
    async fn advance_tallies(&self, room: RoomId, to: u64, tallies: &mut RoomTallies, others: &mut Tallies) -> Result<(), Error> {
        while tallies.as_of < to {
            let end = to.min(tallies.as_of + EVENTS_PER_READ);
            for event in self.events(room, tallies.as_of + 1, end).await? {
                apply(&mut tallies.messages, &event);
                apply(others, &event);
            }
            tallies.as_of = end;
        }
        Ok(())
    }
}

/// Returns whether the event is a reaction to one of the messages.
fn count_reaction(messages: &mut Tallies, event: &Event) -> bool {
    let EventBody::React { target, emoji, on } = &event.body else { return false };
    let Some((tally, _)) = messages.get_mut(target) else { return false };
    tally.set(event.user, emoji, event.seq, *on);
    true
}

fn apply(messages: &mut Tallies, event: &Event) {
    match event.body {
        // It may have been the removal of a reaction with text.
        EventBody::Erased => messages.retain(|_, (tally, _)| !tally.has_text(Some(event.user))),
        EventBody::Delete { target, .. } => _ = messages.remove(&target),
        _ => _ = count_reaction(messages, event),
    }
}

/// Shortens the lists of users until the response is within its limit. Each keeps at least one user.
fn limit_users(reactions: &mut [MessageReactions]) {
    let listed =
        |limit: usize| reactions.iter().flat_map(|message| &message.totals).map(|total| total.users.len().min(limit)).sum::<usize>();
    let limit = (1..=REACTORS_MAX).rev().find(|limit| listed(*limit) <= RESPONSE_USERS_MAX).unwrap_or(1);
    reactions.iter_mut().flat_map(|message| &mut message.totals).for_each(|total| total.users.truncate(limit));
}
