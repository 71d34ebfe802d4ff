//! Pure. The read markers that this node recently passed to or from sessions. A session saves them a few seconds later, so they are
//! resent to its successor in case it fails or is replaced first.

use std::collections::HashMap;

use schema::hash::FastMap;
use schema::peer::ReadMarker;
use schema::{RoomId, UserId};
use store::memory::scaled_limit;

use crate::routing::directory::shrink_if_sparse;

/// Longer than a session owner takes to save a marker.
const TTL_SECONDS: u8 = 15;
/// Markers beyond these limits are lost if their session owner crashes. The per-user limit stops one user from taking all the space.
const SHARD_MARKERS_PER_GIB: usize = 2_048;
const MARKERS_PER_USER_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct ForwardedMarkers {
    users: FastMap<UserId, Vec<ForwardedMarker>>,
    count: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForwardedMarker {
    pub room: RoomId,
    pub marker: ReadMarker,
    seconds_left: u8,
}

impl ForwardedMarkers {
    /// Returns false if a limit is reached.
    pub fn record(&mut self, user: UserId, room: RoomId, marker: ReadMarker) -> bool {
        let markers = self.users.entry(user).or_default();
        if let Some(entry) = markers.iter_mut().find(|entry| entry.room == room) {
            let marker = if entry.marker.seq > marker.seq { entry.marker } else { marker };
            *entry = ForwardedMarker { room, marker, seconds_left: TTL_SECONDS };
            return true;
        }
        let fits = self.count < scaled_limit(SHARD_MARKERS_PER_GIB) && markers.len() < MARKERS_PER_USER_MAX;
        if fits {
            markers.push(ForwardedMarker { room, marker, seconds_left: TTL_SECONDS });
            self.count += 1;
        }
        fits
    }
    pub fn matching(&self, filter: impl Fn(UserId) -> bool) -> HashMap<UserId, Vec<ForwardedMarker>> {
        self.users.iter().filter(|(user, _)| filter(**user)).map(|(user, markers)| (*user, markers.clone())).collect()
    }
    pub fn of(&self, user: UserId) -> Vec<ForwardedMarker> {
        self.users.get(&user).cloned().unwrap_or_default()
    }
    /// Must be called once a second, but not while a fault may keep this node from learning that a session has moved.
    pub fn expire(&mut self) {
        self.users.retain(|_, markers| {
            markers.iter_mut().for_each(|entry| entry.seconds_left -= 1);
            markers.retain(|entry| entry.seconds_left > 0);
            !markers.is_empty()
        });
        self.count = self.users.values().map(Vec::len).sum();
        shrink_if_sparse(&mut self.users);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USER: UserId = UserId::from_bytes([1; 16]);

    fn room(n: u16) -> RoomId {
        let [high, low] = n.to_be_bytes();
        RoomId::from_bytes([high, low, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2])
    }
    fn read(seq: u64) -> ReadMarker {
        ReadMarker { seq, ordinal: seq, delivered: seq }
    }

    #[test]
    fn marker_never_falls_and_is_retained_until_it_expires() {
        let mut markers = ForwardedMarkers::default();
        assert!(markers.record(USER, room(2), read(7)));
        (0..9).for_each(|_| markers.expire());
        assert!(markers.record(USER, room(2), read(6)));
        (1..TTL_SECONDS).for_each(|_| markers.expire());
        let entry = ForwardedMarker { room: room(2), marker: read(7), seconds_left: 1 };
        assert_eq!(markers.matching(|user| user == USER), HashMap::from([(USER, vec![entry])]));
        assert!(markers.matching(|user| user != USER).is_empty());
        markers.expire();
        assert_eq!((markers.matching(|_| true).len(), markers.count), (0, 0));
    }

    #[test]
    fn one_user_cannot_take_all_the_space() {
        let mut markers = ForwardedMarkers::default();
        let accepted = (0..2_000).filter(|n| markers.record(USER, room(*n), read(1))).count();
        assert_eq!((accepted, markers.count), (MARKERS_PER_USER_MAX, MARKERS_PER_USER_MAX));
        assert!(markers.record(UserId::from_bytes([3; 16]), room(1), read(1)));
    }
}
