//! Tests of the in-process ephemeral stores: the conformance suite, and a shared store that fails, loses its data or recovers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use store::conformance::ephemeral::Subject;
use store::ephemeral::{Budget, Digest, FallbackEphemeral, Memory, Redis, RedisConfig, Taken};
use store::{Ephemeral, Error, StoreFuture};

#[derive(Clone, Default)]
struct Clock(Arc<AtomicU64>);

impl Clock {
    fn memory(&self) -> Memory {
        let now = self.0.clone();
        Memory::with_clock(Arc::new(move || now.load(Ordering::SeqCst)))
    }
}

/// An in-memory store that can be made to fail, hang or lose its data.
struct FlakyStore {
    clock: Clock,
    memory: Mutex<Arc<Memory>>,
    is_unavailable: AtomicBool,
    is_hanging: AtomicBool,
    calls: AtomicU64,
}

impl FlakyStore {
    fn new(clock: &Clock) -> Arc<Self> {
        let memory = Mutex::new(Arc::new(clock.memory()));
        let (is_unavailable, is_hanging) = (AtomicBool::new(false), AtomicBool::new(false));
        Arc::new(Self { clock: clock.clone(), memory, is_unavailable, is_hanging, calls: AtomicU64::new(0) })
    }
    fn flush(&self) {
        *self.memory.lock() = Arc::new(self.clock.memory());
    }
    async fn connect(&self) -> Result<Arc<Memory>, Error> {
        self.calls.fetch_add(1, Ordering::SeqCst);
        if self.is_hanging.load(Ordering::SeqCst) {
            std::future::pending::<()>().await;
        }
        if self.is_unavailable.load(Ordering::SeqCst) { Err(Error::Unknown("away".into())) } else { Ok(self.memory.lock().clone()) }
    }
}

impl Ephemeral for FlakyStore {
    fn put_single_use(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.connect().await?.put_single_use(key, value, ttl).await })
    }
    fn take(&self, key: Digest) -> StoreFuture<'_, Result<Taken, Error>> {
        Box::pin(async move { self.connect().await?.take(key).await })
    }
    fn count(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<Result<(), u32>, Error>> {
        Box::pin(async move { self.connect().await?.count(budget, key).await })
    }
    fn refund(&self, budget: Budget, key: Digest) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.connect().await?.refund(budget, key).await })
    }
    fn cache_put(&self, key: Digest, value: Bytes, ttl: Duration) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.connect().await?.cache_put(key, value, ttl).await })
    }
    fn cache_get(&self, key: Digest) -> StoreFuture<'_, Result<Option<Bytes>, Error>> {
        Box::pin(async move { self.connect().await?.cache_get(key).await })
    }
}

struct Timed(Clock, Arc<dyn Ephemeral>);

impl Subject for Timed {
    fn ephemeral(&self) -> Arc<dyn Ephemeral> {
        self.1.clone()
    }
    fn pass(&self, by: Duration) -> StoreFuture<'_, ()> {
        self.0.0.fetch_add(by.as_millis() as u64 + 1, Ordering::SeqCst);
        Box::pin(std::future::ready(()))
    }
}

fn local_only() -> Timed {
    let clock = Clock::default();
    Timed(clock.clone(), Arc::new(clock.memory()))
}
fn shared(is_unavailable: bool) -> Timed {
    let clock = Clock::default();
    let flaky = FlakyStore::new(&clock);
    flaky.is_unavailable.store(is_unavailable, Ordering::SeqCst);
    Timed(clock.clone(), Arc::new(FallbackEphemeral::new(flaky, clock.memory())))
}

store::ephemeral_conformance!(memory, local_only());
store::ephemeral_conformance!(fallback, shared(false));
store::ephemeral_conformance!(fallback_during_an_outage, shared(true));

const TTL: Duration = Duration::from_secs(30);
const BUDGET: Budget = Budget { name: "account", burst: 4, interval_ms: 1000 };

struct Cluster {
    shared: Arc<FlakyStore>,
    nodes: [FallbackEphemeral; 2],
}

impl Cluster {
    fn new() -> Self {
        let clock = Clock::default();
        let shared = FlakyStore::new(&clock);
        let nodes = [0, 1].map(|_| FallbackEphemeral::new(shared.clone(), clock.memory()));
        Self { shared, nodes }
    }
    /// Returns how many of ten attempts on each node are allowed.
    async fn allowed_attempts(&self, key: Digest) -> usize {
        let mut count = 0;
        for node in self.nodes.iter().cycle().take(20) {
            count += usize::from(node.count(BUDGET, key).await.unwrap().is_ok());
        }
        count
    }
}

#[tokio::test]
async fn a_ticket_is_consumed_once_on_any_node() {
    let Cluster { nodes: [one, two], .. } = Cluster::new();
    for (taker, other) in [(&one, &two), (&two, &one)] {
        one.put_single_use([1; 32], Bytes::new(), TTL).await.unwrap();
        assert_eq!(taker.take([1; 32]).await, Ok(Taken::Consumed(Bytes::new())));
        assert_eq!(other.take([1; 32]).await, Ok(Taken::AlreadyConsumed));
        assert_eq!(taker.take([1; 32]).await, Ok(Taken::AlreadyConsumed));
    }
}

#[tokio::test]
async fn the_issuing_node_accepts_its_ticket_when_the_shared_store_fails() {
    let faults: [fn(&FlakyStore); 3] = [
        FlakyStore::flush,
        |shared| shared.is_unavailable.store(true, Ordering::SeqCst),
        |shared| shared.is_hanging.store(true, Ordering::SeqCst),
    ];
    for fault in faults {
        let Cluster { shared, nodes: [one, two] } = Cluster::new();
        one.put_single_use([1; 32], Bytes::new(), TTL).await.unwrap();
        fault(&shared);
        assert_eq!(two.take([1; 32]).await, Ok(Taken::Unknown));
        assert_eq!(one.take([1; 32]).await, Ok(Taken::Consumed(Bytes::new())));
        assert_eq!(one.take([1; 32]).await, Ok(Taken::AlreadyConsumed));
    }
}

#[tokio::test]
async fn attempts_count_globally_and_per_node_during_an_outage() {
    let cluster = Cluster::new();
    assert_eq!(cluster.allowed_attempts([1; 32]).await, 4);
    cluster.shared.is_unavailable.store(true, Ordering::SeqCst);
    assert_eq!(cluster.allowed_attempts([2; 32]).await, 8);
    let own_attempts = cluster.allowed_attempts([1; 32]).await;
    assert!(own_attempts <= 4, "a node's own earlier attempts still count: {own_attempts}");
}

#[tokio::test]
async fn a_hanging_store_opens_the_breaker_until_a_probe_succeeds() {
    let Cluster { shared, nodes: [one, two] } = Cluster::new();
    shared.is_hanging.store(true, Ordering::SeqCst);
    for number in 0..100 {
        one.put_single_use([number; 32], Bytes::new(), TTL).await.unwrap();
    }
    assert_eq!(shared.calls.load(Ordering::SeqCst), 3);
    one.probe().await;
    assert!(one.check().unwrap_err().contains("is not responding"));
    shared.is_hanging.store(false, Ordering::SeqCst);
    one.probe().await;
    assert_eq!(one.check(), Ok(()));
    one.put_single_use([200; 32], Bytes::new(), TTL).await.unwrap();
    assert_eq!(two.take([200; 32]).await, Ok(Taken::Consumed(Bytes::new())));
}

#[tokio::test]
async fn an_unreachable_redis_is_not_reported_as_slow() {
    let config = RedisConfig {
        // Nothing listens on this port.
        url: "redis://127.0.0.1:1".into(),
        password: String::new(),
        authority: None,
        cluster: false,
        installation: schema::InstallationId::default(),
    };
    let ephemeral = FallbackEphemeral::new(Arc::new(Redis::new(&config).unwrap()), Memory::new());
    for _ in 0..5 {
        ephemeral.probe().await;
        assert!(
            ephemeral.check().is_err_and(|reason| reason.contains("check that it is running and accepts this node's credentials")),
            "{:?}",
            ephemeral.check()
        );
    }
}
