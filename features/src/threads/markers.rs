//! Pure. A user's thread read markers: followed threads by activity, then the threads that the user only read.
//!
//! A reply can notify a user who does not follow its thread, so reading any thread must be recorded.

use schema::RoomId;
use schema::record::{ThreadMarker, ThreadUpdate};

/// A thread that drops off a user's list stays followed, and returns with its next reply.
const LISTED_MAX: usize = 500;

pub(crate) fn is_followed(marker: &ThreadMarker) -> bool {
    marker.last > 0
}

pub fn position(markers: &[ThreadMarker], room: RoomId, root: u64) -> Option<usize> {
    markers.iter().position(|marker| (marker.room, marker.root) == (room, root))
}

/// `new.read` applies only to a thread that was not followed. The marker rises to at least `read`.
pub(crate) fn move_to_top(markers: &mut Vec<ThreadMarker>, new: ThreadMarker, read: u64) {
    let old = position(markers, new.room, new.root).map_or(new, |index| markers.remove(index));
    let read = if is_followed(&old) { read } else { read.max(new.read) };
    markers.insert(0, ThreadMarker { last: old.last.max(new.last), read: old.read.max(read), ..new });
    markers.truncate(LISTED_MAX);
}

/// Applies the updates, oldest first. One that the markers already include does not move its thread.
pub fn apply(markers: &mut Vec<ThreadMarker>, updates: &[ThreadUpdate]) {
    let mut updates = updates.to_vec();
    updates.sort_by_key(|update| (update.at, update.last, !update.is_personal));
    for ThreadUpdate { room, root, last, previous, own, .. } in updates {
        match position(markers, room, root).filter(|index| markers[*index].last >= last) {
            Some(index) => markers[index].read = markers[index].read.max(own),
            None => move_to_top(markers, ThreadMarker { room, root, last, read: previous }, own),
        }
    }
}

pub fn mark_read(markers: &mut Vec<ThreadMarker>, room: RoomId, root: u64, read: u64) {
    if let Some(index) = position(markers, room, root) {
        markers[index].read = markers[index].read.max(read);
        return;
    }
    markers.truncate(LISTED_MAX - 1);
    let index = markers.partition_point(is_followed);
    markers.insert(index, ThreadMarker { room, root, last: 0, read });
}

/// Sets the marker of a listed thread, even to a lower seq.
pub fn mark_unread(markers: &mut [ThreadMarker], room: RoomId, root: u64, read: u64) {
    if let Some(index) = position(markers, room, root) {
        markers[index].read = read;
    }
}

/// Keeps the read position.
pub fn unfollow(markers: &mut Vec<ThreadMarker>, room: RoomId, root: u64) {
    if let Some(index) = position(markers, room, root) {
        let read = markers.remove(index).read;
        mark_read(markers, room, root, read);
    }
}
