//! Decides whether a connection gets a room's reactions as events, as totals, or as both.

use actors::worker_queue::EncodedEvent;
use schema::snapshot::SNAPSHOT_LEVEL;
use schema::{Event, EventBody};

use crate::rooms::Subscriber;

/// The frames of a room's batches that a connection gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Feed {
    /// Every event: members, and viewers below level 5.
    Events,
    /// Every event except reactions, and the frames for viewers of level 5.
    Totals,
    /// Everything: a member who also views the room at level 5.
    Both,
}

impl Feed {
    pub const ALL: [Self; 3] = [Self::Events, Self::Totals, Self::Both];

    pub fn of(subscriber: Subscriber, level: u8) -> Self {
        match (subscriber.has(Subscriber::VIEWER) && u16::from(level) >= SNAPSHOT_LEVEL, subscriber.has(Subscriber::MEMBER)) {
            (false, _) => Self::Events,
            (true, false) => Self::Totals,
            (true, true) => Self::Both,
        }
    }

    pub fn includes(self, frame: &EncodedEvent) -> bool {
        match self {
            Self::Events => frame.event().updated_snapshot().is_none(),
            // Reactions share a frame only with other reactions.
            Self::Totals => !matches!(frame.events().first(), Some(Event { body: EventBody::React { .. }, .. })),
            Self::Both => true,
        }
    }
}
