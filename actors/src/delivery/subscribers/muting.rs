//! Keeps a room's online counts, typing notices and receipts from nodes where no connection displays the room. Such a node still gets the
//! receipts that concern one of its connected members.
//!
//! Some of these events serve as probes: a node mutes a room at its owner once all its I/O workers have ignored one. A join or a `show`
//! unmutes it, and the owner then reports the current count. Every new subscription is unmuted.
//!
//! Invariant: if the owner has muted a room, the subscriber knows it or is about to unmute it. The opposite error only costs traffic.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::peer::{PeerMessage, UserFilter};
use schema::server::Online;
use schema::{RoomId, ServerEvent};

use super::{Counter, Entry, Subscribers};
use crate::delivery::worker_queue::EncodedEvent;

/// Maximum rooms in one message.
const ROOMS_MAX: usize = 4_096;
/// Muting and unmuting cost about as much as this many typing notices or receipts, so a room that is shown often is not worth muting.
const SIGNALS_PER_PROBE: u8 = 8;

/// The subscriber's state of a room.
#[derive(Default)]
pub(super) struct Muting {
    pub is_muted: bool,
    /// Typing notices and receipts since the last probe, join or `show`.
    signals: u8,
    /// The latest probe, unless a connection has joined or shown the room since.
    probe: Option<EncodedEvent>,
    /// The number of workers that `probe` was sent to.
    probed_workers: u32,
}

/// The subscriber's side.
impl Subscribers {
    /// Delivers an online count from the room's owner.
    pub(crate) fn handle_remote_count(&self, room: RoomId, count: u32) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        entry.broadcasts += 1;
        entry.on_ephemeral();
        if let Some(view) = entry.view.as_mut() {
            view.online = count;
        }
        let event = EncodedEvent::new(ServerEvent::Online(Online { room, count }));
        self.push_to_workers(entry, room, &event, None);
        self.set_probe(room, entry, event);
    }

    /// Must be called for each typing notice and receipt that goes to all of the room's I/O workers.
    pub(super) fn record_signal(&self, room: RoomId, entry: &mut Entry, event: &EncodedEvent) {
        let Some(remote) = entry.remote.as_deref_mut().filter(|remote| remote.subscriptions.owner().is_some()) else { return };
        remote.muting.signals = (remote.muting.signals + 1) % SIGNALS_PER_PROBE;
        if remote.muting.signals == 0 && !remote.muting.is_muted {
            self.set_probe(room, entry, event.clone());
        }
    }

    fn set_probe(&self, room: RoomId, entry: &mut Entry, event: EncodedEvent) {
        let Some(remote) = entry.remote.as_deref_mut() else { return };
        remote.muting.probed_workers = entry.workers.len() as u32;
        if remote.muting.probe.replace(event).is_none() {
            self.probed_rooms.lock().push(room);
        }
    }

    /// Mutes the rooms whose latest probe no connection wanted. Must be called once a second.
    pub(crate) fn mute_ignored_rooms(&self) {
        let probed = std::mem::take(&mut *self.probed_rooms.lock());
        let mut muted: BTreeMap<NodeId, Vec<(RoomId, UserFilter)>> = BTreeMap::new();
        for room in probed {
            if let Some(entry) = self.shard(room).lock().get_mut(&room)
                && let Some(owner) = entry.mute_if_ignored()
            {
                muted.entry(owner).or_default().push((room, entry.members));
            }
        }
        for (owner, rooms) in muted {
            for batch in rooms.chunks(ROOMS_MAX) {
                let (rooms, members) = batch.iter().copied().unzip();
                self.peers.send(owner, &PeerMessage::MuteCounts { rooms, members });
            }
            // A request to unmute may have overtaken the batch.
            for (room, _) in rooms {
                let is_wanted = self.shard(room).lock().get(&room).is_some_and(|entry| entry.pending_joins > 0 || !entry.is_muted());
                if is_wanted {
                    self.peers.send(owner, &PeerMessage::UnmuteCounts { room });
                }
            }
        }
    }

    /// Must be called when a connection begins to show the room.
    pub(crate) fn unmute_counts(&self, room: RoomId) {
        let mut shard = self.shard(room).lock();
        if let Some(entry) = shard.get_mut(&room) {
            self.unmute(room, entry);
        }
    }

    pub(super) fn unmute(&self, room: RoomId, entry: &mut Entry) {
        if let Some(remote) = entry.remote.as_deref_mut()
            && std::mem::take(&mut remote.muting).is_muted
            && let Some(owner) = remote.subscriptions.owner()
        {
            self.peers.send(owner, &PeerMessage::UnmuteCounts { room });
        }
    }
}

impl Entry {
    pub(super) fn is_muted(&self) -> bool {
        self.remote.as_ref().is_some_and(|remote| remote.muting.is_muted)
    }

    /// Returns the owner that must be told.
    fn mute_if_ignored(&mut self) -> Option<NodeId> {
        let remote = self.remote.as_deref_mut()?;
        let probe = remote.muting.probe.take()?;
        let owner = remote.subscriptions.owner()?;
        if probe.times_ignored() < remote.muting.probed_workers || self.pending_joins > 0 {
            return None;
        }
        // Reported as unknown, because it is no longer updated.
        self.view.as_mut()?.online = 0;
        remote.muting.is_muted = true;
        Some(owner)
    }

    /// Takes the count from a `Join` response, for which the owner has unmuted the room. `broadcasts` is from the time of the request.
    pub(super) fn accept_count(&mut self, count: u32, broadcasts: Counter) {
        if let Some(remote) = self.remote.as_deref_mut().filter(|remote| remote.muting.is_muted)
            && let Some(view) = self.view.as_mut()
        {
            view.online = count;
            // A newer count may have overtaken the response. The join then unmutes the room again, which fetches it.
            remote.muting.is_muted = self.broadcasts != broadcasts;
        }
    }
}

/// The room owner's side.
impl Subscribers {
    pub(crate) fn handle_mute(&self, room: RoomId, subscriber: NodeId, members: UserFilter) {
        let mut shard = self.shard(room).lock();
        if let Some(remote) = shard.get_mut(&room).and_then(|entry| entry.remote.as_deref_mut()) {
            remote.subscriptions.mute(subscriber, members);
        }
    }

    pub(crate) fn handle_unmute(&self, room: RoomId, subscriber: NodeId) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        let Some(remote) = entry.remote.as_deref_mut() else { return };
        remote.subscriptions.unmute(subscriber);
        if let Some(view) = entry.view.as_ref().filter(|view| view.online > 0 && remote.subscriptions.followers().contains(&subscriber)) {
            let event = ServerEvent::Online(Online { room, count: view.online });
            self.peers.send(subscriber, &PeerMessage::Ephemeral { room, event, except: None });
        }
    }
}
