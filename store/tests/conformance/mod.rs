//! Runs the conformance suite on every backend that needs no external service.

use std::future::Future;
use std::sync::{Arc, LazyLock};

use schema::record::{Key, Table};
use store::conformance::Subject;
use store::remote::{Secret, Server, ServerConfig};
use store::{Embedded, EmbeddedConfig, Expect, Records, Remote, RemoteConfig, SimStore};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

/// `store` is `None` only while it is being reopened.
struct OnDisk {
    folder: TempDir,
    store: Option<Arc<Embedded>>,
}

fn open(folder: &TempDir) -> Arc<Embedded> {
    rlimit::increase_nofile_limit(u64::MAX).expect("the limit on open files is raised");
    let config = EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    Arc::new(Embedded::open(folder.path(), config).expect("the store opens"))
}

impl OnDisk {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a directory is created");
        let store = Some(open(&folder));
        Self { folder, store }
    }
}

impl Subject for OnDisk {
    type Store = Embedded;
    fn store(&self) -> Arc<Embedded> {
        self.store.clone().expect("the store is open")
    }
    fn reopen(&mut self) {
        let closed = self.store.take().and_then(Arc::into_inner);
        drop(closed.expect("no other reference to the store exists"));
        self.store = Some(open(&self.folder));
    }
}

struct Simulated(Arc<SimStore>);

impl Subject for Simulated {
    type Store = SimStore;
    fn store(&self) -> Arc<SimStore> {
        self.0.clone()
    }
    /// Simulates the worst restart that the contract allows.
    fn reopen(&mut self) {
        self.0.with(|core| core.crash(|_| false));
    }
}

/// Another subject, served by its own store process over a socket.
struct Served<S: Subject> {
    inner: S,
    process: Option<(Server, Arc<Remote>)>,
}

/// Runs the servers and client connections, which outlive each check's own runtime.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime starts"));

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::task::block_in_place(|| RUNTIME.block_on(future))
}

impl<S: Subject> Served<S> {
    fn new(inner: S) -> Self {
        rlimit::increase_nofile_limit(u64::MAX).expect("the limit on open files is raised");
        let mut served = Self { inner, process: None };
        served.start();
        served
    }
    fn start(&mut self) {
        let (store, secret) = (self.inner.store(), Secret::new(&[7; 32]).expect("the secret is long enough"));
        self.process = Some(block_on(async {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
            let server = Server::start(listener, store, ServerConfig::new(secret.clone())).expect("the server starts");
            let remote = Remote::open(RemoteConfig::new(server.address().to_string(), secret)).await;
            (server, Arc::new(remote.expect("the client connects")))
        }));
    }
    fn stop(&mut self) {
        if let Some((server, remote)) = self.process.take() {
            drop(remote);
            block_on(server.stop());
        }
    }
}

impl<S: Subject> Subject for Served<S> {
    type Store = Remote;
    fn store(&self) -> Arc<Remote> {
        self.process.as_ref().expect("the store process is running").1.clone()
    }
    /// Restarts both the store process and the client.
    fn reopen(&mut self) {
        self.stop();
        self.inner.reopen();
        self.start();
    }
}

impl<S: Subject> Drop for Served<S> {
    fn drop(&mut self) {
        self.stop();
    }
}

store::conformance!(embedded, OnDisk::new());
store::conformance!(simulated, Simulated(Arc::default()));
store::conformance!(remote, Served::new(OnDisk::new()));
store::conformance!(remote_of_simulated, Served::new(Simulated(Arc::default())));

async fn lists_each_partition_of_one_table_once(subject: impl Subject) {
    let store = subject.store();
    let partitions = [&[1_u8][..], &[1, 0], &[2], &[255], &[255, 255]];
    for (table, sort) in [(Table::JobCursors, 0_u8), (Table::Jobs, 0), (Table::Jobs, 1), (Table::WorkspaceInvites, 0)] {
        for partition in partitions {
            store.put(Key::new(table, &[partition], &[&[sort]]), "row".into(), Expect::Absent).await.unwrap();
        }
    }
    let (mut after, mut listed) = (Key::new(Table::Jobs, &[], &[]), Vec::new());
    loop {
        let page = store.partitions(after, 2).await.unwrap();
        assert!(page.len() <= 2);
        let Some(last) = page.last().cloned() else { break };
        listed.extend(page);
        after = last;
    }
    listed.sort();
    assert_eq!(listed, partitions.map(|partition| Key::new(Table::Jobs, &[partition], &[])));
}

/// Not part of the suite, whose checks share the tables of a database.
#[test]
fn partitions_are_listed_in_pages() {
    store::conformance::run(async {
        lists_each_partition_of_one_table_once(Simulated(Arc::default())).await;
        lists_each_partition_of_one_table_once(OnDisk::new()).await;
        lists_each_partition_of_one_table_once(Served::new(OnDisk::new())).await;
    });
}
