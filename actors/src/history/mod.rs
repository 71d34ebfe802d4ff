//! Reads rooms from the slot's tail and from history, without activating them. Serves pages, resumes, room activations and views.
//!
//! Invariant: the tail is read first. An event that leaves it between the two reads is in history by then; the other order would miss it.

mod access;
mod activity;
mod annotations;
mod cache;
mod channels;
mod compact;
pub(crate) mod damage;
mod edits;
mod expired;
mod floor;
mod heads;
mod hidden;
mod inbox;
mod kinds;
mod known;
mod lookup;
mod memory;
mod mentions;
mod owner;
mod page;
mod permit;
mod pins;
mod prefetched;
mod purge;
mod reactions;
mod redact;
mod rooms;
mod selected;
pub(crate) mod summary;
mod tally;
mod transcript;
mod unread;
mod view;
mod viewer_settings;
mod viewers;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use cluster::{Kind, NodeId};
use futures_util::future::try_join;
use schema::fate::Removal;
use schema::future::boxed;
use schema::hash::FastMap;
use schema::record::HistoryRow;
use schema::{Event, EventBody, RoomId, SlotId, limits};
use store::{Journal, Range, RecordsExt};
use tokio::sync::Semaphore;

use crate::env::NodeEnv;
use crate::journal::Tails;
use crate::restrictions::SharedSource;
use cache::PageCache;
use edits::LatestEdits;

pub use crate::journal::View;
pub use damage::empty_if_damaged;
pub(crate) use edits::removes_text;
pub use memory::ReadPermit;
pub use owner::ALL_MESSAGES;
pub use owner::Confirmation;
use owner::{FetchedTail, TailSource};
pub use page::{EncodedPage, PageQuery};
pub use pins::Pinned;
pub(crate) use prefetched::{PrefetchedTail, replayed_range};
pub(crate) use rooms::{ROOMS_PAGE, presence_rooms, room_list, rooms_in, with_remaining_rows};
pub use selected::SelectedMessages;
pub use tally::canonical_emoji;
pub use transcript::{AnnotatedMessages, PageStart};
pub use unread::Unread;
pub(crate) use unread::{Counted, OverBudget, ScanBudget};
pub use view::room_state;
pub(crate) use viewers::{access_after, apply_edit, finish};

/// Attempts to close a gap between history and the tail. A gap that remains means that the store has lost data.
const READS_MAX: usize = 8;

/// Clones share their caches.
#[derive(Clone)]
pub struct Reader {
    env: Arc<NodeEnv>,
    tails: Arc<Tails>,
    /// Confirms slot ownership. `None` if there are no other nodes.
    journal: Option<Arc<dyn Journal>>,
    cache: Arc<PageCache>,
    mentions: Arc<mentions::MentionCache>,
    activity: Arc<activity::ActivityCache>,
    pub(crate) kinds: Arc<kinds::KnownKinds>,
    inbox: Arc<inbox::InboxCache>,
    unread: Arc<unread::ChunkCache>,
    viewer_settings: Arc<viewer_settings::SettingsCache>,
    damage: Arc<damage::DamageLog>,
    summary_writes: Arc<Semaphore>,
    prefetched: Option<Arc<FastMap<RoomId, PrefetchedTail>>>,
    keeps_edit_history: Arc<AtomicBool>,
    tallies: Arc<reactions::TallyCache>,
    pools: Arc<memory::ReadPools>,
    /// Set during a read that holds a memory permit.
    allowance: Option<Arc<memory::Allowance>>,
    reads_reactions: bool,
    pub(crate) restrictions: SharedSource,
}

impl Reader {
    /// With a `journal`, the reader confirms that this node still owns a slot before it trusts the slot's tail.
    pub fn new(env: Arc<NodeEnv>, tails: Arc<Tails>, journal: Option<Arc<dyn Journal>>) -> Self {
        let cache = Arc::new(PageCache::new(env.config.pages_bytes_max, env.config.cache.clone()));
        Self {
            env,
            tails,
            journal,
            restrictions: SharedSource::default(),
            cache,
            mentions: Arc::default(),
            activity: Arc::default(),
            kinds: Arc::default(),
            inbox: Arc::default(),
            unread: Arc::default(),
            viewer_settings: Arc::default(),
            damage: Arc::default(),
            summary_writes: Arc::new(Semaphore::new(summary::WRITES_MAX)),
            prefetched: None,
            keeps_edit_history: Arc::new(AtomicBool::new(true)),
            tallies: Arc::default(),
            pools: Arc::default(),
            allowance: None,
            reads_reactions: true,
        }
    }
    pub fn cached_bytes(&self) -> u64 {
        self.cache.page_bytes()
    }
    pub fn slot(&self, room: RoomId) -> SlotId {
        self.env.ring.slot(Kind::Room, room.as_bytes())
    }
    /// Returns the room's owner, or `None` if it is this node.
    pub fn owner(&self, room: RoomId) -> Option<NodeId> {
        let owner = self.env.ring.placement(self.slot(room)).owner;
        (owner != self.env.ring.node()).then_some(owner)
    }

    /// Returns the contiguous events `from..=to`, with deleted content erased and placeholders for dropped events. `to` must not exceed the
    /// applied head. Fails with the store's error, or with `Corrupt` if a gap persists.
    pub async fn events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        let result = boxed(async move {
            let mut prefetched = self.prefetched_excerpt(room, from, to);
            for _ in 0..READS_MAX {
                let tail = match prefetched.take() {
                    Some(tail) => tail,
                    None => self.tail_excerpt(room, from, to).await?,
                };
                let (floor, mut events) =
                    try_join(self.floor_for(room, from, &tail), self.contiguous_events(room, from, to, &tail)).await?;
                if (1..=floor.min(to)).contains(&from) {
                    // Boxed, so that the future of the common case is small.
                    let dropped = Box::pin(self.dropped_events(room, from, floor.min(to), &tail)).await?;
                    events = self.contiguous_events(room, floor + 1, to, &tail).await?.map(|later| [dropped, later].concat());
                }
                if let Some(events) = events {
                    return Ok(self.erase_removed(events, &tail, floor));
                }
                tokio::task::yield_now().await;
            }
            Err(missing_events(room, from, to))
        })
        .await;
        if let Err(error) = &result {
            boxed(self.report_failed_read(room, to, error)).await;
        }
        result
    }

    /// Like `events`, but ignores the floor and so never returns placeholders. The range must lie above the stored floor or in the tail.
    pub(crate) async fn original_events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        for _ in 0..READS_MAX {
            let tail = self.tail_excerpt(room, from, to).await?;
            if let Some(events) = self.contiguous_events(room, from, to, &tail).await? {
                return Ok(self.erase_removed(events, &tail, 0));
            }
            tokio::task::yield_now().await;
        }
        Err(missing_events(room, from, to))
    }

    /// `None` if history and the tail have a gap in the range.
    async fn contiguous_events(
        &self,
        room: RoomId,
        from: u64,
        to: u64,
        tail: &[Arc<Event>],
    ) -> Result<Option<Vec<Arc<Event>>>, store::Error> {
        let history_end = tail.first().map_or(to, |event| to.min(event.seq - 1));
        let mut events: Vec<Arc<Event>> = self.stored_events(room, from, history_end).await?.into_iter().map(Arc::new).collect();
        events.extend(tail.iter().filter(|event| (from..=to).contains(&event.seq)).cloned());
        let is_contiguous = events.iter().zip(from..).all(|(event, expected)| event.seq == expected);
        Ok((is_contiguous && events.len() as u64 == (to + 1).saturating_sub(from)).then_some(events))
    }

    /// Reads history rows only, up to the first incomplete bucket.
    async fn stored_events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Event>, store::Error> {
        let mut events = Vec::new();
        let mut next = from.max(1);
        while next <= to {
            let bucket_end = (HistoryRow::bucket(next) + 1) * limits::HISTORY_BUCKET;
            let last = to.min(bucket_end);
            let range = Range::all(HistoryRow::key_of(room, next), (last - next + 1) as usize)
                .from(next.to_be_bytes().to_vec())
                .to((last + 1).to_be_bytes().to_vec());
            let rows = self.env.records.list::<HistoryRow>(range).await?;
            let full = rows.len() as u64 == last - next + 1;
            events.extend(rows.into_iter().map(|(row, _)| row.0));
            if !full {
                break;
            }
            next = last + 1;
        }
        Ok(events)
    }

    /// Removes the text that an unprojected deletion or redaction targets, and the edits of messages below the floor.
    fn erase_removed(&self, events: Vec<Arc<Event>>, tail: &[Arc<Event>], floor: u64) -> Vec<Arc<Event>> {
        let mut deleted = HashSet::new();
        let mut redactions = Vec::new();
        for event in tail {
            match event.body {
                EventBody::Delete { target, .. } => _ = deleted.insert(target),
                EventBody::Edit { .. } if self.removes_earlier_text(event) => redactions.push(&**event),
                _ => {}
            }
        }
        let redactions = (!redactions.is_empty()).then(|| LatestEdits::among(redactions));
        let replacement = |event: &Event| {
            // An erasure's removal of a reaction repeats its text, which a page from the tail would keep in the cache.
            if event.cmid.is_erasure() {
                return event.redacted(Removal::Erasure);
            }
            let message = event.body.is_message().then_some(event.seq).or(event.body.edited())?;
            if message <= floor || deleted.contains(&message) { Some(erased(event)) } else { redactions.as_ref()?.supersede(event) }
        };
        events.into_iter().map(|event| replacement(&event).map_or(event, Arc::new)).collect()
    }
}

fn missing_events(room: RoomId, from: u64, to: u64) -> store::Error {
    store::Error::Corrupt(format!("history of room {room} is missing events in {from}..={to}"))
}

/// Returns the event without its body. The author, time and cmid remain, so that a late retry cannot restore it.
pub fn erased(event: &Event) -> Event {
    Event { body: EventBody::Erased, ..event.clone() }
}
