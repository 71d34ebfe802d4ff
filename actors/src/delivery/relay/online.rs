//! Pure. Online counts per room. Each session owner reports its share to the room's owner, which broadcasts the sum. While sessions move,
//! users may be counted twice or not at all, so members keep the last count that they received. Viewers are counted the same
//! way, by the node that they are connected to.

use cluster::NodeId;
use schema::hash::FastMap;
use schema::server::Online as OnlineEvent;
use schema::timing::Backoff;
use schema::{RoomId, ServerEvent};

use super::TickEvents;
use crate::routing::directory::shrink_if_sparse;

/// Minimum ticks between a room's counts. While the count keeps changing, the wait doubles up to `WAIT_MAX` ticks.
pub(crate) const TICKS_PER_COUNT: usize = 4;
const WAIT_MAX: usize = 8 * TICKS_PER_COUNT;
const WAITS: Backoff<u64> = Backoff::new(TICKS_PER_COUNT as u64, WAIT_MAX as u64);
/// Up to this many rooms of a shard share a tick, so that a user's rooms cost one frame per node. More are staggered, to avoid bursts.
const SIMULTANEOUS_MAX: usize = 16;
/// Ticks after the last session move until all nodes have reported their counts, and the longest that members wait for that.
const SETTLE_TICKS: usize = 12;
const SETTLE_TICKS_MAX: usize = 60;

#[derive(Default)]
pub struct Online {
    /// Users whose sessions this node owns. Briefly negative if a disconnect is processed before its connect.
    local: FastMap<RoomId, i32>,
    /// Counts reported by other nodes, for rooms that this node owns or is about to own.
    remote: FastMap<RoomId, Vec<RemoteCount>>,
    /// Rooms whose count changed recently.
    schedules: FastMap<RoomId, Schedule>,
    /// The range of ticks during which sessions are moving.
    settling: (usize, usize),
    /// Whether `remote` may contain rooms that this node does not own.
    needs_pruning: bool,
}

struct RemoteCount {
    node: NodeId,
    count: u32,
    /// The newest table version that the node knew. If it is newer than the local one, this node may be about to own the room.
    table: u64,
}

/// Kept small, because every room has one while a node's users reconnect. 32 bits hold 34 years of ticks.
#[derive(Default)]
struct Schedule {
    has_changed: bool,
    /// The first tick at which the count may be sent again, and the current backoff in ticks.
    next: u32,
    wait: u8,
}

impl Online {
    pub fn update(&mut self, room: RoomId, is_online: bool) {
        self.add(room, if is_online { 1 } else { -1 });
    }
    pub fn add(&mut self, room: RoomId, change: i32) {
        let count = self.local.entry(room).or_default();
        *count += change;
        if *count == 0 {
            self.local.remove(&room);
        }
        self.schedule(room);
    }
    pub(crate) fn set_remote_count(&mut self, room: RoomId, (node, table): (NodeId, u64), count: u32) {
        let nodes = self.remote.entry(room).or_default();
        nodes.retain(|other| other.node != node);
        if count > 0 {
            nodes.push(RemoteCount { node, count, table });
        } else if nodes.is_empty() {
            self.remote.remove(&room);
        }
        self.schedule(room);
    }
    pub fn schedule(&mut self, room: RoomId) {
        self.schedules.entry(room).or_default().has_changed = true;
    }

    /// Discards the counts that the node reported.
    pub fn remove_node(&mut self, node: NodeId, tick: usize) {
        self.on_sessions_moved(tick);
        let schedules = &mut self.schedules;
        self.remote.retain(|room, nodes| {
            let before = nodes.len();
            nodes.retain(|other| other.node != node);
            if nodes.len() != before {
                schedules.entry(*room).or_default().has_changed = true;
            }
            !nodes.is_empty()
        });
    }
    pub(crate) fn on_sessions_moved(&mut self, tick: usize) {
        let (since, until) = self.settling;
        let since = if tick < until + TICKS_PER_COUNT { since } else { tick };
        self.settling = (since, (tick + SETTLE_TICKS).min(since + SETTLE_TICKS_MAX));
        self.needs_pruning = true;
    }
    /// Resends the counts of rooms whose owner has changed or has lost its counts.
    pub(crate) fn resend_counts(&mut self, is_affected: &impl Fn(RoomId) -> bool) {
        let due_now = || Schedule { has_changed: true, ..Schedule::default() };
        let rooms = self.local.keys().chain(self.remote.keys());
        self.schedules.extend(rooms.filter(|room| is_affected(**room)).map(|room| (*room, due_now())));
    }
    /// Drops the remote counts of the released rooms that were reported under table version `table` or an older one.
    pub(crate) fn release_rooms(&mut self, table: u64, is_released: &impl Fn(RoomId) -> bool) {
        self.remote.retain(|room, nodes| {
            nodes.retain(|remote| remote.table > table || !is_released(*room));
            !nodes.is_empty()
        });
    }

    pub(crate) fn are_sessions_moving(&self, tick: usize) -> bool {
        tick < self.settling.1
    }
    /// Whether no count is scheduled or backing off, and no session has moved recently.
    pub fn is_settled(&self, tick: usize) -> bool {
        let has_moved_recently = self.settling.1 > 0 && tick < self.settling.1 + TICKS_PER_COUNT;
        self.schedules.is_empty() && !has_moved_recently && !self.needs_pruning
    }

    pub fn total(&self, room: &RoomId) -> u32 {
        let remote: u32 = self.remote.get(room).into_iter().flatten().map(|remote| remote.count).sum();
        self.local_count(room) + remote
    }
    /// The total for a broadcast, which also covers the changes since the room was due.
    pub(crate) fn take_total(&mut self, room: RoomId) -> u32 {
        if let Some(schedule) = self.schedules.get_mut(&room) {
            schedule.has_changed = false;
        }
        self.total(&room)
    }
    fn local_count(&self, room: &RoomId) -> u32 {
        self.local.get(room).map_or(0, |count| (*count).max(0) as u32)
    }

    /// `table` is the newest table version that this node knows.
    pub(crate) fn collect_due(&mut self, tick: usize, table: u64, is_local: &impl Fn(RoomId) -> bool, events: &mut TickEvents) {
        let are_moving = self.are_sessions_moving(tick);
        if !are_moving && std::mem::take(&mut self.needs_pruning) {
            self.release_rooms(table, &|room| !is_local(room));
        }
        let mut schedules = std::mem::take(&mut self.schedules);
        let is_staggered = schedules.len() > SIMULTANEOUS_MAX;
        schedules.retain(|room, schedule| {
            let next = schedule.next as usize;
            let offset = if is_staggered { usize::from(room.as_bytes()[15]) } else { 0 };
            let is_room_tick = (offset + tick).is_multiple_of(TICKS_PER_COUNT);
            // While sessions move, only reports to a remote room owner are sent, because that owner waits for them.
            let is_due = if are_moving { !is_local(*room) } else { tick >= next };
            if !schedule.has_changed || !is_due || !is_room_tick {
                return schedule.has_changed || tick < next + WAIT_MAX;
            }
            // A remote room owner receives only this node's share.
            let count = if is_local(*room) { self.total(room) } else { self.local_count(room) };
            events.insert(*room, ServerEvent::Online(OnlineEvent { room: *room, count }));
            let wait = WAITS.after(schedule.wait.into()) as usize;
            *schedule = Schedule { has_changed: false, next: (tick + wait) as u32, wait: wait as u8 };
            true
        });
        shrink_if_sparse(&mut schedules);
        shrink_if_sparse(&mut self.local);
        self.schedules = schedules;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOM: RoomId = RoomId::from_bytes([4; 16]);

    fn sent_counts(online: &mut Online, ticks: std::ops::Range<usize>, is_local: bool) -> Vec<(usize, u32)> {
        let mut sent = Vec::new();
        for tick in ticks {
            let mut events = TickEvents::default();
            online.collect_due(tick, 1, &|_| is_local, &mut events);
            sent.extend(events.into_values().map(|event| match event {
                ServerEvent::Online(online) => (tick, online.count),
                other => panic!("{other:?}"),
            }));
        }
        sent
    }

    /// Six users are online, two of them with sessions on another node.
    fn six_online() -> Online {
        let mut online = Online::default();
        (0..4).for_each(|_| online.update(ROOM, true));
        online.set_remote_count(ROOM, (NodeId(2), 1), 2);
        assert_eq!(sent_counts(&mut online, 0..100, true), [(0, 6)]);
        online
    }

    #[test]
    fn tables_shrink_after_a_burst_of_connections() {
        let mut online = Online::default();
        for is_online in [true, false] {
            (0..2_000_u128).for_each(|room| online.update(RoomId::from_bytes(room.to_be_bytes()), is_online));
        }
        sent_counts(&mut online, 0..100, true);
        assert!(online.schedules.capacity() + online.local.capacity() < 200);
    }

    #[test]
    fn counts_are_withheld_until_session_moves_settle() {
        let mut online = six_online();
        online.remove_node(NodeId(2), 100);
        assert_eq!(sent_counts(&mut online, 100..110, true), []);
        online.on_sessions_moved(110);
        online.set_remote_count(ROOM, (NodeId(3), 1), 3);
        assert_eq!(sent_counts(&mut online, 110..140, true), [(124, 7)]);
    }

    #[test]
    fn room_owner_receives_local_counts_every_second_while_sessions_move() {
        let mut online = six_online();
        online.on_sessions_moved(100);
        let mut received = Vec::new();
        for tick in 100..112 {
            online.update(ROOM, true);
            received.extend(sent_counts(&mut online, tick..tick + 1, false));
        }
        assert_eq!(received, [(100, 5), (104, 9), (108, 13)]);
        sent_counts(&mut online, 112..160, false);
        online.schedule(ROOM);
        assert_eq!(sent_counts(&mut online, 160..200, true), [(160, 16)], "remote counts are dropped while another node owns the room");
    }

    #[test]
    fn count_reported_under_a_newer_table_is_retained() {
        let mut online = six_online();
        online.set_remote_count(ROOM, (NodeId(3), 3), 5);
        online.release_rooms(2, &|_| true);
        online.on_sessions_moved(100);
        sent_counts(&mut online, 100..200, false);
        online.schedule(ROOM);
        assert_eq!(sent_counts(&mut online, 200..204, true), [(200, 9)]);
    }

    #[test]
    fn counts_are_sent_every_fifteen_seconds_during_continuous_moves() {
        let mut online = six_online();
        let mut received = Vec::new();
        for tick in 100..240 {
            online.on_sessions_moved(tick);
            online.update(ROOM, true);
            received.extend(sent_counts(&mut online, tick..tick + 1, true));
        }
        assert_eq!(received, [(160, 67), (224, 131)]);
    }
}
