//! A manual executor for the production futures (loading, fact lookups, projection, reads). They wait for store calls and for each
//! other, and in a cluster also for the clock.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};

use actors::journal::core::Input;
use actors::room::{Fact, State};
use bytes::Bytes;
use cluster::NodeId;
use parking_lot::Mutex;
use schema::{ConnectionId, ErrorCode, Event, RoomId, SlotId, rest};
use store::Error;

use crate::sim::store_net::SharedNet;

pub type Task = Pin<Box<dyn Future<Output = TaskResult> + Send>>;

/// The result of a task, with its recipient.
pub enum TaskResult {
    Slot {
        slot: SlotId,
        activation: u16,
        input: Input,
    },
    Loaded {
        slot: SlotId,
        room: RoomId,
        incarnation: u64,
        state: Box<Result<State, Error>>,
    },
    FactFetched {
        slot: SlotId,
        room: RoomId,
        incarnation: u64,
        token: u64,
        fact: Result<Fact, ErrorCode>,
    },
    Projected,
    /// A subscriber has joined its room. `missed` holds the events before its subscription, or is `None` on failure.
    Joined {
        subscriber: usize,
        connection: ConnectionId,
        missed: Option<Vec<Arc<Event>>>,
    },
    // Cluster only:
    /// The result of a history read.
    Page(Result<Arc<rest::Page>, ErrorCode>),
    /// The slot has broadcast its missed events, or those of the failed room `lost`.
    CaughtUp {
        slot: SlotId,
        lost: Option<RoomId>,
    },
    /// The response to a peer's RPC.
    RpcHandled {
        to: NodeId,
        session: u64,
        id: u64,
        response: Bytes,
    },
    /// The slot has projected as much as time allowed before its handover.
    HandoverReady {
        slot: SlotId,
        to: NodeId,
    },
    Nothing,
}

/// The tasks that something other than the store has woken.
type Woken = Arc<Mutex<BTreeSet<u64>>>;

struct TaskWaker {
    task: u64,
    woken: Woken,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.woken.lock().insert(self.task);
    }
}

#[derive(Default)]
pub struct Tasks {
    next: u64,
    all: BTreeMap<u64, (usize, Task)>,
    woken: Woken,
}

impl Tasks {
    /// Runs the task up to its first store call.
    pub fn start(&mut self, net: &SharedNet, node: usize, future: Task) -> Option<(usize, TaskResult)> {
        self.next += 1;
        self.all.insert(self.next, (node, future));
        self.resume(net, self.next)
    }
    pub fn resume(&mut self, net: &SharedNet, task: u64) -> Option<(usize, TaskResult)> {
        let waker = Waker::from(Arc::new(TaskWaker { task, woken: self.woken.clone() }));
        let (node, future) = self.all.get_mut(&task)?;
        let result = poll(net, task, *node, future, &waker, || self.woken.lock().remove(&task))?;
        let node = *node;
        // The task's destructor may send to other tasks, so it runs after the removal.
        let done = self.all.remove(&task);
        drop(done);
        Some((node, result))
    }
    pub fn drop_node(&mut self, node: usize) {
        let dropped: Vec<_> = self.all.extract_if(.., |_, (owner, _)| *owner == node).collect();
        drop(dropped);
    }
    /// Marks the task to be resumed when its node runs again.
    pub fn wake(&self, task: u64) {
        self.woken.lock().insert(task);
    }
    pub fn node_of(&self, task: u64) -> Option<usize> {
        self.all.get(&task).map(|(node, _)| *node)
    }
    /// In start order.
    pub fn woken(&self) -> Vec<(u64, usize)> {
        let mut woken = self.woken.lock();
        woken.retain(|task| self.all.contains_key(task));
        woken.iter().map(|task| (*task, self.all[task].0)).collect()
    }
}

/// Maximum yields before a task must have called the store.
const YIELDS_MAX: usize = 64;

/// Polls until the future finishes or blocks. `is_woken` tells whether it was woken meanwhile.
fn poll<T>(
    net: &SharedNet,
    task: u64,
    node: usize,
    future: &mut Pin<Box<dyn Future<Output = T> + Send>>,
    waker: &Waker,
    is_woken: impl Fn() -> bool,
) -> Option<T> {
    let mut context = Context::from_waker(waker);
    for _ in 0..YIELDS_MAX {
        (net.lock().task, net.lock().node) = (task, node);
        match future.as_mut().poll(&mut context) {
            Poll::Ready(result) => return Some(result),
            Poll::Pending if net.lock().is_waiting(task) || !is_woken() => return None,
            Poll::Pending => {}
        }
    }
    panic!("a task yields without end");
}

/// Runs a read-only future while the simulation stands still.
pub fn run_to_completion<T>(net: &SharedNet, future: impl Future<Output = T> + Send + 'static) -> T
where
    T: Send,
{
    const TASK: u64 = u64::MAX;
    let mut future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
    loop {
        if let Some(done) = poll(net, TASK, 0, &mut future, Waker::noop(), || true) {
            return done;
        }
        let call = net.lock().waiting().into_iter().find(|(_, task, _)| *task == Some(TASK)).expect("the future waits for a store call").0;
        net.lock().perform(call, store::sim::Fault::None);
    }
}
