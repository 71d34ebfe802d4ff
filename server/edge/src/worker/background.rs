//! Lets the work queue continue while a large room is being written, so that responses and other rooms do not wait for it.
//!
//! One fan-out of a paced room can run in the background, one slice per iteration. The room's later output is held, and goes out with the
//! remaining slices or the next tick. Work that would overtake the fan-out or move connections in the room's list waits for its end.
//! Traces, and what one connection asked for, are deferred until then, so that they hold up no other connection.

use std::collections::VecDeque;

use actors::worker_queue::{ViewerCommand, WorkerCommand};
use schema::{ConnectionId, RoomId};

use super::IoWorker;
use super::fan_out::FanOut;
use super::work::Work;

/// Work that continues, in order, when the background fan-out has ended.
#[derive(Default)]
pub(super) struct DeferredWork {
    work: VecDeque<Work>,
    /// A restarted subscription is deferred. It must precede the room's later output, which is therefore deferred too.
    holds_room: bool,
}

impl DeferredWork {
    pub fn is_empty(&self) -> bool {
        self.work.is_empty()
    }
}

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
        // The same goes for deferred work.
        let is_awaited = !self.leaving.is_empty() || !self.deferred.is_empty();
        if is_paced && self.background.is_none() && fan_out.removed.is_none() && !is_awaited {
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

    /// The next work that can run now. `None` if the queue is empty, or must wait for the background fan-out.
    pub(super) fn next_work(&mut self) -> Option<Work> {
        if !self.deferred.is_empty() && self.background.is_none() && !self.work_queue.front().is_some_and(Work::is_in_progress) {
            std::mem::take(&mut self.deferred).work.into_iter().rev().for_each(|work| self.work_queue.push_front(work));
        }
        loop {
            let work = self.work_queue.pop_front()?;
            let Some(busy) = self.background.as_ref().map(|fan_out| fan_out.room) else { return Some(work) };
            let must_follow = self.must_follow_background(&work, busy);
            let holds_room = self.deferred.holds_room;
            let is_parked = match &work {
                Work::Trace(..) | Work::Command(WorkerCommand::Page { .. }) => must_follow,
                Work::Command(WorkerCommand::Viewer(ViewerCommand::Start { subscribed, .. })) => {
                    self.deferred.holds_room |= must_follow;
                    must_follow || holds_room && subscribed.event().subscription_start().is_some_and(|(room, ..)| room == busy)
                }
                Work::Command(WorkerCommand::Viewer(ViewerCommand::Stop { room, .. })) => must_follow || holds_room && *room == busy,
                // `own_reactions` must follow its snapshot.
                Work::Command(WorkerCommand::Send { event, .. }) => holds_room && event.event().updated_snapshot() == Some(busy),
                Work::Command(
                    WorkerCommand::Batch { room, removed: None, .. }
                    | WorkerCommand::Ephemeral { room, .. }
                    | WorkerCommand::Traced { room, .. },
                ) => holds_room && *room == busy,
                _ => false,
            };
            // A member's initial sync must not overtake its `Join`, so that cannot be deferred.
            let is_blocked = holds_room && matches!(&work, Work::Command(WorkerCommand::Join { room, .. }) if *room == busy);
            if is_parked {
                self.deferred.work.push_back(work);
            } else if must_follow || is_blocked {
                self.work_queue.push_front(work);
                return None;
            } else {
                return Some(work);
            }
        }
    }

    fn must_follow_background(&mut self, work: &Work, busy: RoomId) -> bool {
        // A new subscriber is appended to the list, beyond the end of the fan-out.
        let mut is_subscribed = |connection: &ConnectionId, room: RoomId| {
            room == busy && self.slab.find(*connection).is_some_and(|index| self.subscriber_in(index, room).is_some())
        };
        match work {
            Work::Tick(room) | Work::Trace(room, _) => *room == busy,
            Work::FanOut(fan_out) => fan_out.room == busy,
            Work::Overflowed { .. } | Work::Drain { .. } => true,
            Work::Command(command) => match command {
                WorkerCommand::Join { connection, room, .. }
                | WorkerCommand::Leave { connection, room }
                | WorkerCommand::Viewer(ViewerCommand::Stop { connection, room, .. }) => is_subscribed(connection, *room),
                WorkerCommand::Page { connection, page, .. } => is_subscribed(connection, page.room),
                WorkerCommand::Viewer(ViewerCommand::Start { connection, subscribed, .. }) => {
                    subscribed.event().subscription_start().is_some_and(|(room, ..)| is_subscribed(connection, room))
                }
                WorkerCommand::Batch { room, removed: Some(_), .. }
                | WorkerCommand::MemberRun { room, .. }
                | WorkerCommand::CloseSubscribers { room, .. }
                | WorkerCommand::Viewer(ViewerCommand::Restrict { room, .. } | ViewerCommand::Ban { room, .. }) => *room == busy,
                WorkerCommand::Batch { removed: None, .. }
                | WorkerCommand::Ephemeral { .. }
                | WorkerCommand::Traced { .. }
                | WorkerCommand::Receipts(_)
                | WorkerCommand::InitialSync { .. }
                | WorkerCommand::Send { .. }
                | WorkerCommand::Close { .. }
                | WorkerCommand::Lease { .. }
                | WorkerCommand::RevokeKey(_)
                | WorkerCommand::ListRooms { .. }
                | WorkerCommand::CloseSlowest { .. }
                | WorkerCommand::Drain(_) => false,
            },
        }
    }
}
