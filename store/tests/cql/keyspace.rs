//! The keyspace of a test run, on the database that `HUBBUB_CQL` names. Creating its tables takes longer than most tests, so the tests
//! share it, each with its own slots and partitions. The keyspace is not dropped; that is left to the script that started the database.

use std::future::Future;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use store::conformance::{Isolated, Subject};
use store::cql::migrate;
use store::{Cql, CqlConfig, Records};
use tokio::runtime::Runtime;

/// Runs the driver's connections, which outlive each check's own runtime.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime starts"));
/// The replication factor is the number of contact points.
pub static KEYSPACE: LazyLock<CqlConfig> = LazyLock::new(|| {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let points: Vec<String> = points.split(',').map(str::to_owned).collect();
    let replication = points.len() as u16;
    // A busy machine must not fail the tests.
    let config = CqlConfig { timeout: Duration::from_secs(60), ..CqlConfig::new(points, format!("test_{}", std::process::id())) };
    RUNTIME.block_on(migrate(&config, replication)).expect("the schema is created");
    RUNTIME.block_on(async { Cql::open(&config).await?.refuse_base_level().await }).expect("page markers are enabled");
    config
});
static NEXT_SCOPE: AtomicU16 = AtomicU16::new(0);

fn block_on<T>(future: impl Future<Output = T>) -> T {
    rlimit::increase_nofile_limit(u64::MAX).expect("the limit on open files is raised");
    tokio::task::block_in_place(|| RUNTIME.block_on(future))
}

/// One test's share of the keyspace.
pub struct Scope {
    number: u16,
    store: Option<Arc<ScopedStore>>,
}

impl Scope {
    pub fn new() -> Self {
        let number = NEXT_SCOPE.fetch_add(1, Ordering::Relaxed);
        Self { number, store: Some(open(number)) }
    }
    /// Opens the same scope as a second node would.
    pub fn second_node(&self) -> Arc<ScopedStore> {
        open(self.number)
    }
}

fn open(number: u16) -> Arc<ScopedStore> {
    let config = tokio::task::block_in_place(|| &*KEYSPACE);
    Arc::new(ScopedStore::new(Arc::new(block_on(Cql::open(config)).expect("the database is reachable")), number))
}

impl Subject for Scope {
    type Store = ScopedStore;
    fn store(&self) -> Arc<ScopedStore> {
        self.store.clone().expect("the store is open")
    }
    fn reopen(&mut self) {
        self.store = None;
        self.store = Some(open(self.number));
    }
}

pub type ScopedStore = Isolated<Cql>;
