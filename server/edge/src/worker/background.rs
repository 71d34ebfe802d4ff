//! Lets the work queue continue while a large room is being written, so that responses and other rooms do not wait for it.
//!
//! One fan-out of a paced room can run in the background, one slice per iteration. The room's later output is held, and goes out with the
//! remaining slices or the next tick. Work that would overtake the fan-out or move connections in the room's list waits for its end.

use actors::worker_queue::{ViewerCommand, WorkerCommand};
use schema::{ConnectionId, RoomId, ServerEvent};

use super::IoWorker;
use super::fan_out::FanOut;
use super::work::Work;

impl IoWorker {
    pub(super) fn is_in_background(&self, room: RoomId) -> bool {
        self.background.as_ref().is_some_and(|fan_out| fan_out.room == room)
    }

    /// Processes the fan-out's next slice, and schedules the rest.
    pub(super) fn run_fan_out(&mut self, mut fan_out: FanOut, budget: &mut usize) {
        if !self.is_in_background(fan_out.room) && self.fan_out_slice(&mut fan_out, budget) {
            return;
        }
        let is_paced = self.rooms.number(fan_out.room).is_some_and(|number| self.tick_ms(number).is_some());
        // Closed connections are freed only between fan-outs, so overlapping ones must not follow each other without end.
        if is_paced && self.background.is_none() && fan_out.removed.is_none() && self.leaving.is_empty() {
            self.background = Some(FanOut { is_in_background: true, ..fan_out });
        } else {
            self.work_queue.push_front(Work::FanOut(Box::new(fan_out)));
        }
    }

    pub(super) fn continue_background(&mut self) {
        let mut budget = self.shared.limits.slice_members.max(1);
        if let Some(mut fan_out) = self.background.take()
            && !self.fan_out_slice(&mut fan_out, &mut budget)
        {
            self.background = Some(fan_out);
        } else if !self.leaving.is_empty() {
            // Closed connections leave now, so that a fan-out that starts in this iteration can run in the background.
            self.flush_writes();
            self.reap();
        }
    }

    pub(super) fn must_follow_background(&mut self, work: &Work) -> bool {
        let Some(busy) = self.background.as_ref().map(|fan_out| fan_out.room) else { return false };
        // A new subscriber is appended to the list, beyond the end of the fan-out.
        let mut is_subscribed = |connection: &ConnectionId, room: RoomId| {
            room == busy && self.slab.find(*connection).is_some_and(|index| self.subscriber_in(index, room).is_some())
        };
        match work {
            Work::Tick(room) => *room == busy,
            Work::FanOut(fan_out) => fan_out.room == busy,
            Work::Overflowed { .. } | Work::Drain { .. } => true,
            Work::Command(command) => match command {
                WorkerCommand::Join { connection, room, .. }
                | WorkerCommand::Part { connection, room }
                | WorkerCommand::Viewer(ViewerCommand::Stop { connection, room, .. }) => is_subscribed(connection, *room),
                WorkerCommand::Page { connection, page, .. } => is_subscribed(connection, page.room),
                WorkerCommand::Viewer(ViewerCommand::Start { connection, subscribed, .. }) => {
                    matches!(subscribed.event(), ServerEvent::Subscribed(frame) if is_subscribed(connection, frame.room))
                }
                WorkerCommand::Traced { room, .. } => *room == busy && !self.ticks.is_in_progress(busy),
                WorkerCommand::Batch { room, removed: Some(_), .. }
                | WorkerCommand::Lose { room, .. }
                | WorkerCommand::Viewer(ViewerCommand::Restrict { room, .. } | ViewerCommand::Ban { room, .. }) => *room == busy,
                WorkerCommand::Batch { removed: None, .. }
                | WorkerCommand::Ephemeral { .. }
                | WorkerCommand::Receipts(_)
                | WorkerCommand::Greet { .. }
                | WorkerCommand::Send { .. }
                | WorkerCommand::Close { .. }
                | WorkerCommand::Slowest { .. }
                | WorkerCommand::Drain(_) => false,
            },
        }
    }
}
