//! The messages that a slot actor handles.

use std::sync::Arc;

use cluster::NodeId;
use ractor::ActorId;
use schema::{Event, RoomId, UserId};
use store::{Appended, Error};
use tokio::sync::{oneshot, watch};

use super::budget::Reservation;
use super::core::Input;

/// Takes a room's admitted events like [`SlotMessage::Submit`], but bypasses the mailbox when the slot is free.
pub(crate) trait Submitter: Send + Sync {
    fn submit(&self, activation: u16, from: ActorId, room: RoomId, events: Vec<Arc<Event>>);
}

pub enum SlotMessage {
    /// The result of a takeover step: a watermark read, a fence or a journal read.
    Step { activation: u16, input: Box<Input> },
    /// The result of the append in flight, with its reservation in the tail budget.
    Appended { activation: u16, result: Result<Appended, Error>, reserved: Reservation },
    /// A room's admitted events, to be appended to the journal. Only the slot's [`Submitter`] sends it, and counts those in the mailbox.
    Submit {
        activation: u16,
        /// The sending room actor. The slot actor may learn of its failure before handling this message, and then discards the events.
        from: ActorId,
        room: RoomId,
        events: Vec<Arc<Event>>,
    },
    /// Activates a room.
    WakeRoom(RoomId),
    /// Activates a session.
    WakeSession(UserId),
    /// The watermark has risen to this block.
    Projected(u64),
    /// Starts the next activation, unless a table change has already replaced `activation`.
    Restart { activation: u16 },
    /// From `remote::apply_table`: the table may have a new owner or grant for the slot.
    PlacementChanged { previous_owner: NodeId },
    /// Responds once the slot is served, or with the reason why it cannot be. Responds `Ok` at once if another node owns the slot, and
    /// drops the sender if the slot moves away meanwhile.
    WaitUntilServing(oneshot::Sender<Result<(), String>>),
    /// Responds with a channel that closes when all sessions of this grant have stopped.
    WaitUntilReleased { grant: u64, answer: oneshot::Sender<watch::Receiver<()>> },
}
