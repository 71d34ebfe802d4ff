//! Pools that tenants share fairly: [`Shares`] refuses when it is full, and [`FairSemaphore`] makes its callers wait.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use metrics::{Counter, Gauge, counter, gauge};
use parking_lot::Mutex;
use schema::RoomId;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A tenant's workspace. Everybody outside a tenant counts as one more tenant.
pub type Tenant = Option<RoomId>;

/// A tenant may hold up to twice as many permits as are free. One that is alone therefore leaves a third of the pool to newcomers, and
/// tenants that all want more converge on equal shares as permits are returned.
#[derive(Clone)]
pub struct Shares(Arc<Mutex<Held>>);

struct Held {
    free: usize,
    by_tenant: HashMap<Tenant, usize>,
    refusals: Counter,
}

pub struct Share(Shares, Tenant);

impl Shares {
    /// The pool is half as large again as `tenant_max`.
    pub fn new(pool: &'static str, tenant_max: usize) -> Self {
        let refusals = counter!(
            description: "Requests rejected as busy because their tenant has its full share of a pool.",
            "hubbub_tenant_share_refusals_total", "pool" => pool
        );
        Self(Arc::new(Mutex::new(Held { free: tenant_max + tenant_max / 2, by_tenant: HashMap::new(), refusals })))
    }

    pub fn try_acquire(&self, tenant: Tenant) -> Option<Share> {
        let mut held = self.0.lock();
        if held.by_tenant.get(&tenant).copied().unwrap_or(0) >= 2 * held.free {
            held.refusals.increment(1);
            return None;
        }
        held.free -= 1;
        *held.by_tenant.entry(tenant).or_default() += 1;
        Some(Share(self.clone(), tenant))
    }

    pub fn is_unused(&self) -> bool {
        self.0.lock().by_tenant.is_empty()
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut held = self.0.0.lock();
        held.free += 1;
        match held.by_tenant.get_mut(&self.1) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = held.by_tenant.remove(&self.1),
        }
    }
}

/// A tenant that is alone can use every permit, but never has more callers in the common queue than there are permits. Another tenant
/// therefore waits for one round of each tenant ahead of it, however long their backlogs are.
pub(crate) struct FairSemaphore {
    permits: usize,
    common: Arc<Semaphore>,
    tenants: Mutex<HashMap<Tenant, Weak<Semaphore>>>,
    used: Gauge,
}

pub(crate) struct FairPermit {
    _common: OwnedSemaphorePermit,
    _tenant: OwnedSemaphorePermit,
    used: Gauge,
    share: f64,
}

impl Drop for FairPermit {
    fn drop(&mut self) {
        self.used.decrement(self.share);
    }
}

impl FairSemaphore {
    pub fn new(pool: &'static str, permits: usize) -> Self {
        let used = gauge!("hubbub_queue_used_ratio", "queue" => pool);
        Self { permits, common: Arc::new(Semaphore::new(permits)), tenants: Mutex::default(), used }
    }

    pub async fn acquire(&self, tenant: Tenant) -> FairPermit {
        let own = self.semaphore_of(tenant).acquire_owned().await.expect("the semaphore is never closed");
        let common = self.common.clone().acquire_owned().await.expect("the semaphore is never closed");
        let share = 1.0 / self.permits as f64;
        self.used.increment(share);
        FairPermit { _common: common, _tenant: own, used: self.used.clone(), share }
    }

    fn semaphore_of(&self, tenant: Tenant) -> Arc<Semaphore> {
        let mut tenants = self.tenants.lock();
        if let Some(semaphore) = tenants.get(&tenant).and_then(Weak::upgrade) {
            return semaphore;
        }
        tenants.retain(|_, semaphore| semaphore.strong_count() > 0);
        let semaphore = Arc::new(Semaphore::new(self.permits));
        tenants.insert(tenant, Arc::downgrade(&semaphore));
        semaphore
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn tenant(n: u8) -> Tenant {
        Some(RoomId::from_bytes([n; 16]))
    }

    #[test]
    fn greedy_tenants_leave_room_and_converge_on_equal_shares() {
        let shares = Shares::new("test", 128);
        let take_all = |n| std::iter::from_fn(|| shares.try_acquire(tenant(n))).collect::<Vec<_>>();
        let (mut first, mut second) = (take_all(1), take_all(2));
        assert_eq!((first.len(), second.len()), (128, 43));
        assert!(shares.try_acquire(None).is_some());
        for _ in 0..200 {
            drop((first.pop(), second.pop()));
            first.extend(shares.try_acquire(tenant(1)));
            second.extend(take_all(2));
        }
        assert!(first.len().abs_diff(second.len()) <= 3, "{} and {}", first.len(), second.len());
        drop((first, second));
        assert!(shares.is_unused());
    }

    #[tokio::test]
    async fn a_newcomer_overtakes_the_backlog_of_another_tenant() {
        let semaphore = FairSemaphore::new("test", 1);
        let running = semaphore.acquire(tenant(1)).await;
        let mut waiting: Vec<_> = [1, 1, 1, 2].map(|n| semaphore.acquire(tenant(n)).boxed()).into();
        assert!(waiting.iter_mut().all(|acquire| acquire.now_or_never().is_none()));
        drop(running);
        let permits: Vec<_> = waiting.iter_mut().map(|acquire| acquire.now_or_never()).collect();
        assert_eq!(permits.iter().map(Option::is_some).collect::<Vec<_>>(), [false, false, false, true]);
    }
}
