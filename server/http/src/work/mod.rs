//! Limits what one user's requests cost a node: a few run at a time, and their CPU time counts against the user's rate.
//!
//! Work delays the user's next requests instead of failing them, because a client cannot know what a request will cost.

mod account;
mod turn;

use std::sync::Arc;
use std::time::Duration;

use actors::work::Meter;
use hubbub_edge::Users;
use parking_lot::Mutex;
use schema::UserId;
use schema::hash::FastMap;
use schema::routes::{Rate, Route};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use self::account::{Account, Charge};
pub use self::turn::Turn;
use crate::limits::{budget_of, scale_of};

const RUNNING_MAX: u32 = 4;
/// A longer queue is refused.
const QUEUED_MAX: usize = 1_024;
/// A request that has been queued this long is refused.
const WAIT_MAX: Duration = Duration::from_secs(20);
/// A request that has been queued this long starts without a slot, unless its user is costly. Those ahead of it are then only waiting.
const SLOT_WAIT_MAX: Duration = Duration::from_secs(5);
const RETRY_MS: u32 = 1_000;

/// What pays for work. The event budget does not, so that no work can make a post on a socket fail.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Budget {
    Read,
    Write,
    /// Images, passwords and patterns. It is separate, so that an album delays only its own photos.
    Pools,
    /// Whole-document operations, on the node that has the document open.
    Documents,
}

const BUDGETS: usize = 4;

/// What a request needs before it can start.
#[derive(Clone, Copy)]
pub struct Demand {
    budget: Budget,
    /// False if the request has a rate class of its own, and only its work is charged here.
    takes_token: bool,
    takes_slot: bool,
    /// Whether it also waits for a budget that the number of requests alone has used up.
    is_patient: bool,
}

impl Demand {
    /// Released clients expect no rate limit on these.
    pub const SOCKET_READ: Self = Self { budget: Budget::Read, takes_token: true, takes_slot: true, is_patient: true };

    /// `None` if the route does not count against a user. An upload mostly waits for its client, and has its own limit per user.
    pub fn of(route: &Route, is_upload: bool) -> Option<Self> {
        let budget = match route.rate {
            Rate::Public | Rate::ApiKey => return None,
            Rate::Read | Rate::Search => Budget::Read,
            Rate::Write | Rate::Event | Rate::Archive | Rate::Admin | Rate::Stream => Budget::Write,
        };
        Some(Self { budget, takes_token: WorkLimits::counts(route.rate), takes_slot: !is_upload, is_patient: false })
    }
}

/// A node has one, for REST requests and socket reads together.
#[derive(Clone)]
pub struct WorkLimits(Arc<Shared>);

struct Shared {
    /// By `Budget`.
    budgets: [Users; BUDGETS],
    accounts: Mutex<Accounts>,
    /// The factor by which the configuration has raised all rates.
    scale: u32,
    started: Instant,
}

#[derive(Default)]
struct Accounts {
    by_user: FastMap<UserId, Arc<Account>>,
    /// Idle accounts are dropped when there are more than this.
    sweep_at: usize,
}

impl WorkLimits {
    pub fn new(events_per_minute: u32) -> Self {
        let scale = scale_of(events_per_minute);
        let rates = [Rate::Read, Rate::Write, Rate::Write, Rate::Write];
        let budgets = rates.map(|rate| budget_of(rate.limit().expect("the class has a fixed limit"), scale));
        Self(Arc::new(Shared { budgets, accounts: Mutex::default(), scale, started: Instant::now() }))
    }

    /// Whether the budget of this class is kept here.
    pub(crate) fn counts(rate: Rate) -> bool {
        matches!(rate, Rate::Read | Rate::Write)
    }

    /// Waits until the request may start. Errors: the retry delay in milliseconds.
    pub async fn admit(&self, user: UserId, demand: Demand) -> Result<Turn, u32> {
        let bill = Charge::new(self.clone(), user, demand.budget);
        let _queued = bill.account.enqueue(QUEUED_MAX).ok_or(RETRY_MS)?;
        // The parts of a batch run in the batch's turn, and would deadlock behind the requests that wait for it.
        if let Some(batch) = Meter::current().payer() {
            batch.credit_token();
            let part = Demand { takes_slot: false, ..demand };
            return timeout(WAIT_MAX, wait(&bill, part, Instant::now())).await.unwrap_or(Err(RETRY_MS)).map(|_| Turn::unmetered());
        }
        let arrived = Instant::now();
        let in_order = async {
            let _front = bill.account.queues[demand.budget as usize].lock().await;
            wait(&bill, demand, arrived).await
        };
        let slots = timeout(WAIT_MAX, in_order).await.unwrap_or(Err(RETRY_MS))?;
        Ok(Turn::new(bill.clone(), slots))
    }

    /// Charges the user for the work of an open document.
    pub fn document_meter(&self, user: UserId) -> Meter {
        Meter::new(Arc::new(Charge::new(self.clone(), user, Budget::Documents)))
    }

    fn account(&self, user: UserId) -> Arc<Account> {
        let mut accounts = self.0.accounts.lock();
        if accounts.by_user.len() > accounts.sweep_at {
            let now_ms = self.now_ms();
            accounts
                .by_user
                .retain(|_, account| Arc::strong_count(account) > 1 || account.has_recent_work(now_ms) || account.has_stalled(now_ms));
            let sweep_at = accounts.by_user.len() * 2 + 64;
            accounts.by_user.shrink_to(sweep_at);
            accounts.sweep_at = sweep_at;
        }
        accounts.by_user.entry(user).or_insert_with(|| Arc::new(Account::new(self.slots()))).clone()
    }

    fn slots(&self) -> u32 {
        RUNNING_MAX * self.0.scale.min(QUEUED_MAX as u32)
    }

    fn now_ms(&self) -> u64 {
        self.0.started.elapsed().as_millis() as u64
    }
}

/// The budget is checked after the wait for a slot, because the requests ahead are charged meanwhile.
async fn wait(bill: &Charge, demand: Demand, arrived: Instant) -> Result<Option<OwnedSemaphorePermit>, u32> {
    loop {
        let slots = if demand.takes_slot { take_slots(bill, arrived).await } else { None };
        let Err(delay_ms) = bill.try_start(demand.takes_token) else { return Ok(slots) };
        if !demand.is_patient && !bill.account.has_recent_work(bill.limits.now_ms()) {
            return Err(delay_ms);
        }
        drop(slots);
        sleep(Duration::from_millis(delay_ms.into())).await;
    }
}

/// A costly user's request takes all slots, so that it runs alone.
async fn take_slots(bill: &Charge, arrived: Instant) -> Option<OwnedSemaphorePermit> {
    let slots = &bill.account.slots;
    if !bill.is_costly() {
        let slot = timeout_at(arrived + SLOT_WAIT_MAX, slots.clone().acquire_owned()).await;
        if !bill.is_costly() {
            return slot.ok()?.ok();
        }
    }
    slots.clone().acquire_many_owned(bill.limits.slots()).await.ok()
}
