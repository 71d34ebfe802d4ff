//! Runs the conformance suite against an operator's database, in a scratch keyspace that is dropped afterwards.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use scylla::client::session::Session;
use tokio::runtime::{Handle, Runtime};

use super::data_center::connect;
use super::{Cql, CqlConfig, inspect, keyspace, migrate};
use crate::conformance::{Isolated, Subject};
use crate::{Error, Records};

/// The checks test results, so a slow database must not fail them.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);
const CHECK_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Clone, Debug, serde::Serialize)]
pub struct CheckResult {
    pub name: &'static str,
    pub failure: Option<String>,
}

/// Blocks for minutes, and must be called outside an async context. The scratch keyspace is named `hubbub_verify_…` and has the
/// replication factor and the tablets mode of the configured one.
pub fn verify_deep(config: &CqlConfig, progress: fn(&CheckResult)) -> Result<Vec<CheckResult>, Error> {
    let runtime = Runtime::new().map_err(|error| Error::Unusable(format!("cannot start a runtime: {error}")))?;
    let (session, config) = runtime.block_on(connect(config))?;
    let factors = runtime.block_on(inspect::replication(&session, &config.keyspace));
    let factor = factors.iter().find(|(name, _)| *name == config.data_center).or(factors.first()).map_or(1, |(_, factor)| *factor);
    let model = config.keyspace.clone();
    let keyspace = format!("hubbub_verify_{:016x}", rand::random::<u64>());
    let scratch = CqlConfig { keyspace: keyspace.clone(), timeout: CALL_TIMEOUT, ..config };
    let results = runtime.block_on(create(&session, &scratch, factor, &model)).map(|store| {
        let mut runner = Runner { runtime: &runtime, config: scratch.clone(), store: Arc::new(store), progress, results: Vec::new() };
        crate::conformance!(@all run runner);
        runner.results
    });
    let dropped = runtime.block_on(migrate::run(&session, &format!("DROP KEYSPACE IF EXISTS {keyspace}")));
    let results = results?;
    dropped.map_err(|error| Error::Unusable(format!("cannot drop the scratch keyspace {keyspace}; drop it manually ({error})")))?;
    Ok(results)
}

async fn create(session: &Session, config: &CqlConfig, replication: u16, model: &str) -> Result<Cql, Error> {
    keyspace::create_like(session, config, replication, model).await?;
    migrate::migrate(config, replication).await?;
    let store = Cql::open(config).await?;
    store.refuse_base_level().await?;
    Ok(store)
}

struct Runner<'a> {
    runtime: &'a Runtime,
    config: CqlConfig,
    store: Arc<Cql>,
    progress: fn(&CheckResult),
    results: Vec<CheckResult>,
}

impl Runner<'_> {
    /// A check reports a failure by panicking.
    fn run<F: Future<Output = ()> + 'static>(&mut self, name: &'static str, check: impl FnOnce(Scratch) -> F) {
        let subject = Scratch { config: self.config.clone(), store: self.store.clone(), number: self.results.len() as u16 };
        self.record(name, Box::pin(check(subject)));
    }

    fn record(&mut self, name: &'static str, check: futures_util::future::LocalBoxFuture<'static, ()>) {
        let limited = async { tokio::time::timeout(CHECK_TIMEOUT, check).await };
        let failure = match catch_unwind(AssertUnwindSafe(|| self.runtime.block_on(limited))) {
            Ok(Ok(())) => None,
            Ok(Err(_)) => Some("timed out".to_owned()),
            Err(panic) => Some(panic.downcast::<String>().map_or_else(|_| "an assertion failed".to_owned(), |message| *message)),
        };
        let result = CheckResult { name, failure };
        (self.progress)(&result);
        self.results.push(result);
    }
}

struct Scratch {
    config: CqlConfig,
    store: Arc<Cql>,
    number: u16,
}

impl Subject for Scratch {
    type Store = Isolated<Cql>;

    fn store(&self) -> Arc<Self::Store> {
        Arc::new(Isolated::new(self.store.clone(), self.number))
    }

    fn reopen(&mut self) {
        let opened = tokio::task::block_in_place(|| Handle::current().block_on(Cql::open(&self.config)));
        self.store = Arc::new(opened.expect("cannot reopen the scratch keyspace"));
    }
}
