//! The keyspace of a run, on the database that `HUBBUB_CQL` names. Making its tables takes longer than most tests: all of them have it,
//! each with slots and partitions of its own. It stays: whoever started the database drops it.

use std::future::Future;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use store::conformance::{Isolated, Subject};
use store::cql::migrate;
use store::{Cql, CqlConfig, Records};
use tokio::runtime::Runtime;

/// Of the driver's connections: promises come with runtimes that end before those.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime starts"));
/// With three copies of everything where there are so many nodes.
pub static KEYSPACE: LazyLock<CqlConfig> = LazyLock::new(|| {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let points: Vec<String> = points.split(',').map(str::to_owned).collect();
    let replication = points.len() as u16;
    // A busy machine is no reason to fail.
    let config = CqlConfig { within: Duration::from_secs(60), ..CqlConfig::new(points, format!("test_{}", std::process::id())) };
    RUNTIME.block_on(migrate(&config, replication)).expect("the schema is made");
    RUNTIME.block_on(async { Cql::open(&config).await?.refuse_base_level().await }).expect("page markers are enabled");
    config
});
static TAKEN: AtomicU16 = AtomicU16::new(0);

fn wait<T>(future: impl Future<Output = T>) -> T {
    tokio::task::block_in_place(|| RUNTIME.block_on(future))
}

/// What one test has of it.
pub struct Part {
    number: u16,
    store: Option<Arc<Own>>,
}

impl Part {
    pub fn new() -> Self {
        let number = TAKEN.fetch_add(1, Ordering::Relaxed);
        Self { number, store: Some(open(number)) }
    }
    /// As another node has it.
    pub fn another(&self) -> Arc<Own> {
        open(self.number)
    }
}

fn open(number: u16) -> Arc<Own> {
    let config = tokio::task::block_in_place(|| &*KEYSPACE);
    Arc::new(Own::new(Arc::new(wait(Cql::open(config)).expect("the database is there")), number))
}

impl Subject for Part {
    type Store = Own;
    fn store(&self) -> Arc<Own> {
        self.store.clone().expect("it is open")
    }
    fn reopen(&mut self) {
        self.store = None;
        self.store = Some(open(self.number));
    }
}

pub type Own = Isolated<Cql>;
