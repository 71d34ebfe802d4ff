//! Reading rooms without waking them: what the slot's tail holds, then history. Used for pages, resumes, wakings and views.
//!
//! Always the tail first: what leaves it in between is in history by then. The other order would miss events.

mod access;
mod channels;
mod compact;
mod expired;
mod heads;
mod kept;
mod lookup;
mod marks;
mod mentions;
mod owner;
mod page;
mod permit;
mod pins;
pub mod project;
mod redact;
mod rooms;
mod selected;
mod view;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use cluster::{Kind, NodeId, Ring};
use schema::record::HistoryRow;
use schema::{Event, EventBody, RoomId, SlotId, limits};
use store::ephemeral::Cache;
use store::{Journal, Range, Records, RecordsExt};

use crate::config::PAGES_BYTES_MAX;
use crate::journal::{Above, Commits, Memberships, Tail};
use crate::restrictions::SourceSlot;
use crate::routing::Peers;
use kept::Kept;

pub use owner::Sure;
use owner::{By, Told};
pub use page::{EncodedPage, PageQuery};
pub use pins::Pinned;
pub(crate) use rooms::{ROOMS_MAX, room_list, rooms_in};
pub use view::View;

/// A hole between history and tail that did not close: the store does not hold what it was given.
const READS_MAX: usize = 8;

#[derive(Clone)]
pub struct Reader {
    pub records: Arc<dyn Records>,
    /// Who decides whose a slot is. `None`: nobody else is there.
    journal: Option<Arc<dyn Journal>>,
    ring: Arc<Ring>,
    peers: Arc<Peers>,
    /// By slot number.
    tails: Arc<[Arc<Tail>]>,
    memberships: Arc<Memberships>,
    above: Arc<Above>,
    kept: Arc<Kept>,
    commits: Arc<Commits>,
    mentions: Arc<mentions::MentionCache>,
    pub(crate) restrictions: SourceSlot,
}

impl Reader {
    pub fn new(records: Arc<dyn Records>, ring: Arc<Ring>) -> Self {
        let (memberships, above) = (Arc::<Memberships>::default(), Arc::<Above>::default());
        let tails = (0..ring.slots()).map(|slot| Arc::new(Tail::new(SlotId(slot), memberships.clone(), above.clone()))).collect();
        let kept = Arc::new(Kept::new(PAGES_BYTES_MAX, None));
        Self {
            records,
            journal: None,
            restrictions: SourceSlot::default(),
            ring,
            peers: Arc::default(),
            tails,
            memberships,
            above,
            kept,
            commits: Arc::default(),
            mentions: Arc::default(),
        }
    }
    /// With the other nodes, who have the tails of their slots.
    pub fn among(mut self, peers: Arc<Peers>) -> Self {
        self.peers = peers;
        self
    }
    /// Asks there whose a slot is.
    pub(crate) fn confirmed_by(mut self, journal: Arc<dyn Journal>) -> Self {
        self.journal = Some(journal);
        self
    }
    /// Keeps so many bytes of pages in memory, and forgets those it kept. `shared`: where other nodes find them, and this one theirs.
    pub fn keeping(mut self, pages_bytes_max: usize, shared: Option<Arc<Cache>>) -> Self {
        self.kept = Arc::new(Kept::new(pages_bytes_max, shared));
        self
    }
    /// Bytes of pages that are kept.
    pub fn kept_bytes(&self) -> u64 {
        self.kept.page_bytes()
    }
    pub fn commits(&self) -> &Commits {
        &self.commits
    }
    pub(crate) fn is_upgraded(&self) -> bool {
        self.ring.feature_level() >= schema::level::FeatureLevel::WORKSPACES
    }
    pub fn slots(&self) -> u16 {
        self.ring.slots()
    }
    pub fn slot(&self, room: RoomId) -> SlotId {
        self.ring.slot(Kind::Room, room.as_bytes())
    }
    pub fn slot_tail(&self, slot: SlotId) -> &Arc<Tail> {
        &self.tails[usize::from(slot.0)]
    }
    /// What all tails hold.
    pub fn above(&self) -> &Arc<Above> {
        &self.above
    }
    /// The bytes of the fullest tail.
    pub fn tail_bytes_most(&self) -> usize {
        self.tails.iter().map(|tail| tail.bytes()).max().unwrap_or(0)
    }
    /// What the room list of a user may not show yet.
    pub fn memberships(&self) -> &Memberships {
        &self.memberships
    }
    /// Who has the room; `None`: this node.
    pub fn owner(&self, room: RoomId) -> Option<NodeId> {
        let owner = self.ring.placement(self.slot(room)).owner;
        (owner != self.ring.node()).then_some(owner)
    }

    /// The events `from..=to`, contiguous, with what was deleted erased; `to` is at most a head that was applied.
    /// Errors: the store's; `Corrupt` when a hole stays.
    pub async fn events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        for _ in 0..READS_MAX {
            let tail = self.tail(room).await?;
            let mut events = BTreeMap::new();
            let history_ends = tail.first().map_or(to, |e| to.min(e.seq - 1));
            for event in self.history(room, from, history_ends).await? {
                events.insert(event.seq, Arc::new(event));
            }
            for event in tail.iter().filter(|e| (from..=to).contains(&e.seq)) {
                events.entry(event.seq).or_insert_with(|| event.clone());
            }
            let whole = events.keys().zip(from..).all(|(seq, expected)| *seq == expected);
            if whole && events.len() as u64 == (to + 1).saturating_sub(from) {
                return Ok(erase_deleted(events, &tail));
            }
            tokio::task::yield_now().await;
        }
        Err(store::Error::Corrupt(format!("history of room {room} is missing events in {from}..={to}")))
    }

    /// Rows of history alone.
    async fn history(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Event>, store::Error> {
        let mut events = Vec::new();
        let mut next = from.max(1);
        while next <= to {
            let bucket_end = (HistoryRow::bucket(next) + 1) * limits::HISTORY_BUCKET;
            let last = to.min(bucket_end);
            let range = Range::all(HistoryRow::key_of(room, next), (last - next + 1) as usize)
                .from(next.to_be_bytes().to_vec())
                .to((last + 1).to_be_bytes().to_vec());
            let rows = self.records.list::<HistoryRow>(range).await?;
            let full = rows.len() as u64 == last - next + 1;
            events.extend(rows.into_iter().map(|(row, _)| row.0));
            if !full {
                break;
            }
            next = last + 1;
        }
        Ok(events)
    }
}

/// Deletions that history does not know yet hide their messages and the edits of them.
fn erase_deleted(events: BTreeMap<u64, Arc<Event>>, tail: &[Arc<Event>]) -> Vec<Arc<Event>> {
    let deleted: HashSet<u64> = tail
        .iter()
        .filter_map(|e| match e.body {
            EventBody::Delete { target, .. } => Some(target),
            _ => None,
        })
        .collect();
    let is_erased = |event: &Event| match &event.body {
        EventBody::Message(_) => deleted.contains(&event.seq),
        EventBody::Edit { target, .. } | EventBody::EncryptedEdit { target, .. } => deleted.contains(target),
        _ => false,
    };
    events.into_values().map(|event| if is_erased(&event) { Arc::new(erased(&event)) } else { event }).collect()
}

/// What stays of an event: who and when, and the cmid, so that a late resend does not bring it back.
pub fn erased(event: &Event) -> Event {
    Event { body: EventBody::Erased, ..event.clone() }
}
