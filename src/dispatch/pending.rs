//! Decides where an I/O worker's events are dispatched, and keeps their order while they wait.
//!
//! A single request is dispatched on the worker's thread, which saves a thread switch. Several are dispatched in a task, where they share
//! each wake-up of another thread. Their wait counts as pressure, so an overloaded node refuses requests instead of queuing them.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::worker_queue::WorkerCommand;
use hubbub_edge::WorkerEvent;
use parking_lot::Mutex;
use schema::{ClientEvent, CloseCode, ConnectionId};

use super::Dispatcher;
use super::panics::PanicGuard;

/// A batch grows to this size while it waits. Other tasks run between batches, among them those that send the responses.
const BATCH_EVENTS: usize = 256;
/// With more batches than this, the runtime is stalled, and the worker dispatches the oldest itself.
const BATCHES_MAX: usize = 32;

#[derive(Default)]
pub(super) struct PendingEvents {
    queue: Mutex<Queue>,
    /// Held from taking a batch until it is dispatched.
    turn: Mutex<PanicGuard>,
}

#[derive(Default)]
struct Queue {
    /// Each with the time at which its first event arrived.
    batches: VecDeque<(Instant, VecDeque<WorkerEvent>)>,
    /// A task dispatches the batches. Invariant: it is set while there are any, and while one is being dispatched.
    has_task: bool,
}

/// Signals are normally handled from memory, without an actor or a task.
fn needs_runtime(event: &WorkerEvent) -> bool {
    use ClientEvent::{Delivered, Read, Show, Typing};
    !matches!(event, WorkerEvent::Event { event: Typing(_) | Delivered(_) | Read(_) | Show(_), .. })
}

impl Dispatcher {
    /// Only the worker that the events come from calls this.
    pub(super) fn enqueue(self: &Arc<Self>, events: &mut VecDeque<WorkerEvent>) {
        let Some(worker) = events.front().map(|event| usize::from(event.worker())) else { return };
        let mut queue = self.pending[worker].queue.lock();
        if !queue.has_task && events.iter().filter(|event| needs_runtime(event)).nth(1).is_none() {
            drop(queue);
            return self.dispatch_guarded(&mut self.pending[worker].turn.lock(), events);
        }
        match queue.batches.back_mut() {
            Some((_, batch)) if batch.len() + events.len() <= BATCH_EVENTS => batch.append(events),
            _ => queue.batches.push_back((Instant::now(), std::mem::take(events))),
        }
        let is_stalled = queue.batches.len() > BATCHES_MAX;
        let has_task = std::mem::replace(&mut queue.has_task, true);
        drop(queue);
        if is_stalled {
            self.dispatch_oldest(worker);
        }
        if !has_task {
            self.runtime.spawn(self.clone().dispatch_pending(worker));
        }
    }

    async fn dispatch_pending(self: Arc<Self>, worker: usize) {
        loop {
            self.dispatch_oldest(worker);
            if self.finish_if_empty(worker) {
                return;
            }
            store::requeue().await;
        }
    }

    fn dispatch_oldest(self: &Arc<Self>, worker: usize) {
        let pending = &self.pending[worker];
        let mut turn = pending.turn.lock();
        let mut queue = pending.queue.lock();
        let Some((since, mut batch)) = queue.batches.pop_front() else { return };
        // Under the queue's lock, so that it cannot overwrite the reset by `finish_if_empty`.
        self.queues[worker].set_input_delay(since.elapsed());
        drop(queue);
        self.dispatch_guarded(&mut turn, &mut batch);
    }

    fn dispatch_guarded(self: &Arc<Self>, guard: &mut PanicGuard, events: &mut VecDeque<WorkerEvent>) {
        let close = |connection: ConnectionId| self.queue_for(connection).push(WorkerCommand::Close { connection, code: CloseCode::Busy });
        guard.dispatch(events, |events| self.dispatch_batch(events), close);
    }

    fn finish_if_empty(&self, worker: usize) -> bool {
        let mut queue = self.pending[worker].queue.lock();
        queue.has_task = !queue.batches.is_empty();
        if !queue.has_task {
            self.queues[worker].set_input_delay(Duration::ZERO);
        }
        !queue.has_task
    }
}
