//! The workloads that servers are compared on, and how each one assigns members to rooms.

use std::fmt;
use std::ops::Range;

use clap::ValueEnum;
use serde::Serialize;

use super::{MEMBERS, ROOMS};

/// Connections in one batch of the `connect` workload.
pub(crate) const BATCH_CONNECTIONS: usize = 1000;
/// With the warm-up batch, both servers' connections fit in 20,000 open files.
const BATCHES_MAX: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// 2,000 rooms of 2 at 2,000 posts/s, open loop
    Direct,
    /// 500 rooms of 10 at 1,000 posts/s, open loop
    SmallRooms,
    /// 10 rooms of 100, closed loop
    LargeRooms,
    /// First connections, one batch of 1,000 per round (at most 8), then memory per idle connection
    Connect,
}

impl Workload {
    pub(super) fn layout(self, rounds: usize) -> Layout {
        match self {
            Self::Direct => Layout { rooms: 2000, members: 2 },
            Self::SmallRooms => Layout { rooms: 500, members: 10 },
            Self::LargeRooms => Layout { rooms: ROOMS, members: MEMBERS },
            Self::Connect => Layout { rooms: (1 + rounds.min(BATCHES_MAX)) * BATCH_CONNECTIONS / 10, members: 10 },
        }
    }

    /// The rate of an open-loop workload.
    pub(super) fn posts_per_second(self) -> Option<f64> {
        match self {
            Self::Direct => Some(2000.0),
            Self::SmallRooms => Some(1000.0),
            Self::LargeRooms | Self::Connect => None,
        }
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

/// Rooms of equal size. Members are numbered consecutively, room by room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Layout {
    pub rooms: usize,
    /// Members per room.
    pub members: usize,
}

impl Layout {
    pub fn connections(self) -> usize {
        self.rooms * self.members
    }

    pub fn shape(self) -> (usize, usize) {
        (self.rooms, self.members)
    }

    pub fn members_of(self, room: usize) -> Range<usize> {
        room * self.members..(room + 1) * self.members
    }

    /// A room's members are on consecutive nodes. Each room starts one node further, because its first member is the one who posts.
    pub fn node_of(self, member: usize, nodes: usize) -> usize {
        let room = member / self.members;
        (room + member % self.members) % nodes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connect_adds_a_warm_up_batch_and_caps_the_batches() {
        assert_eq!([1, 5, 40].map(|rounds| Workload::Connect.layout(rounds).connections()), [2000, 6000, 9000]);
    }

    #[test]
    fn members_of_a_room_and_authors_of_different_rooms_are_on_different_nodes() {
        let layout = Layout { rooms: 3, members: 2 };
        let spread = |nodes| (0..layout.connections()).map(|member| layout.node_of(member, nodes)).collect::<Vec<_>>();
        assert_eq!(spread(1), [0; 6]);
        assert_eq!(spread(2), [0, 1, 1, 0, 0, 1]);
        assert_eq!(spread(3), [0, 1, 1, 2, 2, 0]);
    }
}
