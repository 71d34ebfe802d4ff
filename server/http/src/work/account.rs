//! What a node knows about one user's work, and the bill that converts one request's CPU time to tokens of a budget.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use actors::work::Payer;
use futures_util::future::BoxFuture;
use hubbub_edge::Users;
use parking_lot::Mutex;
use schema::UserId;
use schema::timing::RateLimiter;
use tokio::sync::{Mutex as Queue, OwnedMutexGuard, Semaphore};
use tokio::time::sleep;

use super::{BUDGETS, Budget, WorkLimits};

/// The CPU time that one token pays for, by `Budget`. At the default rates, each budget sustains a fifth of a core.
const TOKEN_MS: [u64; BUDGETS] = [1, 2, 2, 2];
/// How much slower this build does the same work.
const SLOWDOWN: u64 = if cfg!(debug_assertions) { 25 } else { 1 };
/// One request delays the next ones by at most this long, however much it has cost.
const OVERDRAFT_MAX_MS: u64 = 5_000;
/// A millisecond of work is remembered for this many, so that recent work grows above 2% of a core.
const RECENT_WEIGHT: u64 = 50;
/// Longer than any budget takes to refill.
const RECENT_MAX_MS: u64 = 60_000;
/// Reached by 100 ms of work at once.
const COSTLY_FROM_MS: u64 = 100 * RECENT_WEIGHT;
/// A poll this long holds up other users' requests, in any build.
const STALL_FROM: Duration = Duration::from_millis(10);
/// Long enough that a user who pauses in between stalls far less than 1% of other requests.
const STALL_REMEMBERED_MS: u64 = 300_000;

pub struct Account {
    pub slots: Arc<Semaphore>,
    /// By `Budget`, so that reads do not queue behind an overdrawn write budget. The holder is the next request to start,
    /// or the one that is using a pool.
    pub queues: [Arc<Queue<()>>; BUDGETS],
    queued: AtomicUsize,
    /// The work of `Read` and `Write` beyond each request's first token.
    recent: Mutex<RateLimiter>,
    stall_forgotten_at_ms: AtomicU64,
}

pub struct Queued<'a>(&'a AtomicUsize);

impl Drop for Queued<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Account {
    pub fn new(slots: u32) -> Self {
        Self {
            slots: Arc::new(Semaphore::new(slots as usize)),
            queues: Default::default(),
            queued: AtomicUsize::new(0),
            recent: Mutex::default(),
            stall_forgotten_at_ms: AtomicU64::new(0),
        }
    }

    pub fn enqueue(&self, queued_max: usize) -> Option<Queued<'_>> {
        let ahead = self.queued.fetch_add(1, Ordering::Relaxed);
        let queued = Queued(&self.queued);
        (ahead < queued_max).then_some(queued)
    }

    pub fn has_stalled(&self, now_ms: u64) -> bool {
        self.stall_forgotten_at_ms.load(Ordering::Relaxed) > now_ms
    }

    pub(crate) fn has_recent_work(&self, now_ms: u64) -> bool {
        self.recent.lock().idle_at() > now_ms
    }
}

#[derive(Clone)]
pub(crate) struct Charge {
    pub limits: WorkLimits,
    pub account: Arc<Account>,
    user: UserId,
    budget: Budget,
    totals: Arc<Totals>,
}

#[derive(Default)]
struct Totals {
    used_us: AtomicU64,
    /// Without the token that the request paid to start.
    paid_tokens: AtomicU64,
}

impl Charge {
    pub(super) fn new(limits: WorkLimits, user: UserId, budget: Budget) -> Self {
        Self { account: limits.account(user), limits, user, budget, totals: Arc::default() }
    }

    /// Errors: the milliseconds until the budget allows the request.
    pub fn try_start(&self, takes_token: bool) -> Result<(), u32> {
        let now_ms = self.limits.now_ms();
        if takes_token {
            return self.budget().admit(self.user, None, now_ms);
        }
        match self.budget().overdraft_ms(self.user, now_ms) {
            0 => Ok(()),
            delay_ms => Err(delay_ms as u32),
        }
    }

    pub fn is_costly(&self) -> bool {
        self.account.recent.lock().wait(COSTLY_FROM_MS, self.limits.now_ms()) > 0
    }

    /// Whether the user's next poll is likely to be long.
    pub fn may_stall(&self) -> bool {
        self.account.has_stalled(self.limits.now_ms()) || self.is_costly()
    }

    pub fn charge_poll(&self, work: Duration) {
        if work >= STALL_FROM {
            self.account.stall_forgotten_at_ms.store(self.limits.now_ms() + STALL_REMEMBERED_MS, Ordering::Relaxed);
        }
        self.charge(work);
    }

    fn budget(&self) -> &Users {
        &self.limits.0.budgets[self.budget as usize]
    }
}

impl Payer for Charge {
    /// Rounds down, because the request has paid one token to start.
    fn charge(&self, work: Duration) {
        let token_ms = TOKEN_MS[self.budget as usize];
        let token_us = token_ms * 1_000 * SLOWDOWN;
        let work_us = work.as_micros() as u64;
        let due = (self.totals.used_us.fetch_add(work_us, Ordering::Relaxed) + work_us) / token_us;
        let tokens = due.saturating_sub(self.totals.paid_tokens.fetch_max(due, Ordering::Relaxed));
        if tokens == 0 {
            return;
        }
        let now_ms = self.limits.now_ms();
        // Work in a pool already runs one at a time and off the runtime, so it does not make its user costly.
        if matches!(self.budget, Budget::Read | Budget::Write) {
            let mut recent = self.account.recent.lock();
            recent.charge(tokens * token_ms * RECENT_WEIGHT / u64::from(self.limits.0.scale), now_ms);
            recent.cap(RECENT_MAX_MS, now_ms);
        }
        self.budget().charge(self.user, tokens, OVERDRAFT_MAX_MS, now_ms);
    }

    fn credit_token(&self) {
        self.totals.paid_tokens.fetch_add(1, Ordering::Relaxed);
    }

    fn exclusive(&self) -> BoxFuture<'_, (Arc<dyn Payer>, OwnedMutexGuard<()>)> {
        Box::pin(async move {
            let budget = if self.budget == Budget::Documents { Budget::Documents } else { Budget::Pools };
            let bill = Self { budget, totals: Arc::default(), ..self.clone() };
            let guard = self.account.queues[budget as usize].clone().lock_owned().await;
            if let Err(delay_ms) = bill.try_start(false) {
                sleep(Duration::from_millis(delay_ms.into())).await;
            }
            (Arc::new(bill) as Arc<dyn Payer>, guard)
        })
    }
}
