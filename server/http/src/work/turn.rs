//! Runs an admitted request, and charges the CPU time of each of its polls.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use actors::work::{self, Meter};
use futures_util::future::poll_fn;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::block_in_place;
use tokio::time::{Instant, sleep};

use super::account::Charge;

/// A request that has waited this long in all, as a long poll or a read from a slow store does, continues without its slot.
const IDLE_MAX: Duration = Duration::from_millis(250);

pub struct Turn {
    charge: Option<Charge>,
    slots: Option<OwnedSemaphorePermit>,
}

impl Turn {
    pub(super) fn new(bill: Charge, slots: Option<OwnedSemaphorePermit>) -> Self {
        Self { charge: Some(bill), slots }
    }

    /// For a request that has no user, or that is part of another one.
    pub(crate) fn unmetered() -> Self {
        Self { charge: None, slots: None }
    }

    pub async fn run<F: Future + Unpin>(self, request: F) -> F::Output {
        let Self { charge, mut slots } = self;
        let Some(charge) = charge else { return request.await };
        // An upload has no slot. Its polls are many and short, so moving them would cost more than it saves.
        let may_move = slots.is_some() && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
        let mut request = pin!(Meter::new(Arc::new(charge.clone())).scope(request));
        let mut idle = pin!(sleep(IDLE_MAX));
        poll_fn(|context| {
            let started = Instant::now();
            let mut step = || work::timed(|| request.as_mut().poll(context));
            // A long poll of a future would stall the other tasks of its worker, and can stall the runtime's I/O.
            let (poll, used) = if may_move && charge.may_stall() { block_in_place(step) } else { step() };
            charge.charge_poll(used);
            if poll.is_pending() && slots.is_some() {
                let deadline = idle.deadline() + started.elapsed();
                idle.as_mut().reset(deadline);
                if idle.as_mut().poll(context).is_ready() {
                    slots = None;
                }
            }
            poll
        })
        .await
    }
}
