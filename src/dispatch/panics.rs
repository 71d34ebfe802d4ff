//! Limits the effect of a panic while a batch of an I/O worker's events is dispatched.
//!
//! The requests that were in progress may get no response, so their connections are closed, and the clients resend them. The rest of the
//! batch is still dispatched, because nothing repeats a `Closed` or an `Unsubscribed`.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};

use hubbub_edge::{ViewerEvent, WorkerEvent};
use schema::ConnectionId;

#[derive(Default)]
pub(super) struct PanicGuard {
    /// The sender of each event in the batch. Kept between batches only for its capacity.
    senders: Vec<Option<ConnectionId>>,
}

impl PanicGuard {
    /// Calls `dispatch` until `events` is empty. Each call must take at least one event from the front, also if it panics.
    pub fn dispatch(
        &mut self,
        events: &mut VecDeque<WorkerEvent>,
        mut dispatch: impl FnMut(&mut VecDeque<WorkerEvent>),
        mut close: impl FnMut(ConnectionId),
    ) {
        while !events.is_empty() {
            self.senders.clear();
            self.senders.extend(events.iter().map(sender));
            if catch_unwind(AssertUnwindSafe(|| dispatch(events))).is_err() {
                let taken = self.senders.len() - events.len();
                self.senders[..taken].iter().flatten().copied().for_each(&mut close);
            }
        }
    }
}

/// `None` for an event that the worker itself produced.
fn sender(event: &WorkerEvent) -> Option<ConnectionId> {
    match event {
        WorkerEvent::Hello { connection, .. }
        | WorkerEvent::Event { connection, .. }
        | WorkerEvent::Renew { connection, .. }
        | WorkerEvent::Viewer(ViewerEvent::Subscribe { connection, .. } | ViewerEvent::Read { connection, .. }) => Some(*connection),
        WorkerEvent::Closed { .. } | WorkerEvent::Unsubscribed { .. } | WorkerEvent::Viewer(ViewerEvent::Count { .. }) => None,
    }
}

#[cfg(test)]
mod tests {
    use schema::wire::Format;
    use schema::{ClientEvent, UserId};

    use super::*;

    fn request(index: u32) -> WorkerEvent {
        let connection = ConnectionId { worker: 0, generation: 0, index };
        WorkerEvent::Event { connection, user: UserId::default(), format: Format::Json, event: ClientEvent::Heartbeat {} }
    }

    #[test]
    fn a_panic_closes_the_connections_in_progress_and_spares_the_rest_of_the_batch() {
        let mut events: VecDeque<WorkerEvent> = (1..=5).map(request).collect();
        let mut dispatched = Vec::new();
        let mut closed = Vec::new();
        let dispatch = |events: &mut VecDeque<WorkerEvent>| {
            while let Some(event) = events.pop_front() {
                let index = sender(&event).unwrap().index;
                assert!(index != 2 && index != 3, "panic injected by the test");
                dispatched.push(index);
            }
        };
        PanicGuard::default().dispatch(&mut events, dispatch, |connection| closed.push(connection.index));
        assert_eq!(dispatched, [1, 4, 5]);
        assert_eq!(closed, [1, 2, 3]);
    }
}
