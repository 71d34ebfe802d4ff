//! Pure. A room's state: its projected rows combined with its newest events.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use schema::access::RoomAccess;
use schema::level::{Capability, FeatureLevel};
use schema::peer::RoomSnapshot;
use schema::{Cmid, Event, EventBody, RoomKind, RoomSettings};

use super::members::Members;
use super::recent::Recent;
use crate::clock::TOLERANCE_MS;
use crate::journal::weight;

/// The limits of a handover snapshot. The byte limit is approximate. A room with more members is loaded from the store instead.
const SNAPSHOT_EVENTS_MAX: usize = 64;
const SNAPSHOT_BYTES_MAX: usize = 64 << 10;
const SNAPSHOT_MEMBERS_MAX: u32 = 1_000;
const REACTION_TARGETS_MAX: usize = 1_024;

/// The state that the rules see, including admitted events.
#[derive(Debug, Default)]
pub struct State {
    pub kind: Option<RoomKind>,
    pub settings: RoomSettings,
    pub members: Members,
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The channel is deleted: it accepts only removals of members.
    pub room_deleted: bool,
    /// The seq of the event that turned on end-to-end encryption.
    pub encrypted_since: Option<u64>,
    /// No member or device has changed after this seq. After activation it may be later than the last change.
    pub recipients_changed: u64,
    /// What non-members may do.
    pub access: RoomAccess,
    /// The seq of the event that set `access`, or 0.
    pub(super) access_seq: u64,
    /// No message at or below this seq remains.
    pub floor: u64,
    /// The cluster's level, which decides what new events may contain.
    pub feature_level: FeatureLevel,
    recent: Recent,
    /// Invariant: holds (seq, target) of each deletion in `recent`. History records the older ones.
    deletions: VecDeque<(u64, u64)>,
    deleted: HashSet<u64>,
    /// Where viewers take part, messages that got a reaction and were not deleted since.
    reaction_targets: HashSet<u64>,
}

impl State {
    pub fn recent(&self, seq: u64) -> Option<&Arc<Event>> {
        self.recent.get(seq)
    }
    pub fn find(&self, cmid: Cmid) -> Option<&Arc<Event>> {
        self.recent.find(cmid)
    }
    /// The oldest seq in memory. All events from it to the head are in memory.
    pub fn recent_first(&self) -> Option<u64> {
        self.recent.first()
    }
    /// Whether viewers may post or react.
    pub(super) fn has_active_viewers(&self) -> bool {
        self.access.post || self.access.react
    }
    /// Like `find`, but also knows the evicted events from `indexed_first` on.
    pub(super) fn seq_of(&self, cmid: Cmid) -> Option<u64> {
        self.recent.seq_of(cmid)
    }
    pub(super) fn indexed_first(&self) -> Option<u64> {
        self.recent.indexed_first()
    }
    pub(super) fn may_have_edit(&self, target: u64, as_of: u64) -> bool {
        as_of < self.head && (self.indexed_first().is_none() || self.recent.may_have_edit(target, as_of))
    }
    pub(super) fn imported(&self) -> impl Iterator<Item = (u64, Cmid)> {
        self.recent.imported()
    }
    /// Whether an earlier reaction proves that `seq` is an undeleted message, so that an audience's reactions to it need one read in all.
    pub(super) fn is_reaction_target(&self, seq: u64) -> bool {
        seq > self.floor && self.reaction_targets.contains(&seq)
    }
    fn track_reaction_targets(&mut self, event: &Event) {
        match event.body {
            EventBody::React { target, on: true, .. } if self.has_active_viewers() => {
                if self.reaction_targets.len() >= REACTION_TARGETS_MAX {
                    self.reaction_targets.clear();
                }
                self.reaction_targets.insert(target);
            }
            EventBody::Delete { target, .. } => _ = self.reaction_targets.remove(&target),
            _ => {}
        }
    }
    pub fn is_deleted(&self, seq: u64) -> bool {
        seq <= self.floor || self.deleted.contains(&seq)
    }
    pub(super) fn supports(&self, capability: Capability) -> bool {
        self.feature_level >= capability.level()
    }
    /// Times never fall, unless a wrong clock has left the room far ahead: then it returns to the present.
    pub(super) fn next_event_time(&self, now_ms: u64) -> u64 {
        // Earlier releases tell a room's events apart by their times.
        let earliest = self.at + u64::from(!self.supports(Capability::SafeDefaults));
        if self.is_far_ahead(now_ms) { now_ms } else { now_ms.max(earliest) }
    }
    pub(super) fn is_far_ahead(&self, now_ms: u64) -> bool {
        // With distinct times, a busy room got ahead without a wrong clock, by at most 1 ms per event.
        self.at > now_ms + TOLERANCE_MS + self.head
    }
    /// Adds the next event, either newly admitted or read during activation.
    pub fn push_event(&mut self, event: Arc<Event>, applied: u64) {
        match &event.body {
            EventBody::Created { kind, settings, .. } => {
                self.kind = Some(*kind);
                self.settings = settings.clone();
            }
            EventBody::Settings(settings) => self.settings = settings.clone(),
            EventBody::Delete { target, .. } if self.deleted.insert(*target) => self.deletions.push_back((event.seq, *target)),
            EventBody::RoomDeleted { .. } => self.room_deleted = true,
            EventBody::EncryptionEnabled {} => (self.encrypted_since, self.recipients_changed) = (Some(event.seq), event.seq),
            EventBody::AccessChanged(access) => {
                self.access = *access;
                self.access_seq = event.seq;
            }
            EventBody::HistoryDropped { through, .. } => self.floor = self.floor.max(*through),
            EventBody::Member { .. } | EventBody::DevicesChanged { .. } => self.recipients_changed = event.seq,
            EventBody::Message(_)
            | EventBody::Edit { .. }
            | EventBody::EncryptedEdit { .. }
            | EventBody::EditCustom { .. }
            | EventBody::Delete { .. }
            | EventBody::React { .. }
            | EventBody::Pin { .. }
            | EventBody::Erased => {}
        }
        self.members.apply(&event);
        self.track_reaction_targets(&event);
        self.head = event.seq;
        self.ordinal = event.ordinal;
        self.at = event.at;
        self.recent.push(event, applied, self.has_active_viewers());
        self.forget_evicted_deletions();
    }
    pub(super) fn evict_before(&mut self, before_ms: u64, applied: u64) {
        self.recent.evict_before(before_ms, applied, self.has_active_viewers());
        self.forget_evicted_deletions();
    }
    /// Drops all events, which must be applied, and what was derived from them. Returns the cmids for `restore_index`.
    pub(super) fn drop_events(&mut self) -> Box<[Cmid]> {
        self.deletions = VecDeque::new();
        self.deleted = HashSet::new();
        self.reaction_targets = HashSet::new();
        self.members.prune_former_members();
        self.recent.drop_events()
    }
    pub(super) fn restore_index(&mut self, cmids: &[Cmid]) {
        self.recent.restore_index(cmids, self.head, self.at);
    }
    pub(super) fn memory_bytes(&self) -> usize {
        self.recent.memory_bytes() + self.members.memory_bytes() + self.settings.name.len() + self.settings.topic.len()
    }
    fn forget_evicted_deletions(&mut self) {
        // A deletion follows its target, so the target has been evicted by the time the deletion is.
        let first = self.recent.first().unwrap_or(0);
        while let Some((_, target)) = self.deletions.pop_front_if(|(seq, _)| *seq < first) {
            self.deleted.remove(&target);
        }
        debug_assert_eq!(self.deletions.len(), self.deleted.len(), "each recent deletion is recorded once");
    }
    /// The state at `applied`. `None` if a later event changed more than messages, or the room is deleted, encrypted, open or large, or
    /// has a floor.
    pub fn snapshot_at(&self, applied: u64) -> Option<RoomSnapshot> {
        let has_changed = (applied + 1..=self.head).any(|seq| self.recent(seq).is_none_or(|event| event.body.changes_room()));
        let has_marker = self.room_deleted || self.encrypted_since.is_some() || self.access.is_open() || self.floor > 0;
        if has_changed || has_marker || self.members.count() > SNAPSHOT_MEMBERS_MAX {
            return None;
        }
        let mut bytes = 0;
        let newest = (1..=applied).rev().map_while(|seq| self.recent(seq)).take(SNAPSHOT_EVENTS_MAX);
        let newest = newest.take_while(|event| {
            bytes += weight(event);
            bytes <= SNAPSHOT_BYTES_MAX
        });
        let mut events: Vec<Event> = newest.map(|event| Event::clone(event)).collect();
        events.reverse();
        events.last()?;
        Some(RoomSnapshot { kind: self.kind?, settings: self.settings.clone(), members: self.members.rows().collect(), events })
    }

    /// Builds the state at `head` from the previous owner's snapshot and the tail. `None` if events are missing between them.
    pub fn from_snapshot(snapshot: RoomSnapshot, tail: &[Arc<Event>], head: u64) -> Option<Self> {
        let snapshot_head = snapshot.events.last()?.seq;
        let newer = tail.iter().filter(|event| event.seq > snapshot_head).cloned();
        let events: Vec<Arc<Event>> = snapshot.events.into_iter().map(Arc::new).chain(newer).collect();
        if !events.iter().rev().map(|event| event.seq).eq((1..=head).rev().take(events.len())) {
            return None;
        }
        let mut state = Self { kind: Some(snapshot.kind), settings: snapshot.settings, ..Self::default() };
        snapshot.members.into_iter().for_each(|(user, role, seq)| state.members.set(user, Some(role), seq));
        events.into_iter().for_each(|event| state.push_event(event, head));
        Some(state)
    }
}
