//! A node runs beside the previous release only, and an older cluster upgrades with all nodes stopped.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use cluster::link::{Credentials, Lane, SimNet, SimTransport, Transport, Trust};
use cluster::member::{Config, Error, Token};
use cluster::{NodeId, Status};
use schema::level::{Capability, OUTDATED_NODE};
use tempfile::TempDir;

use super::fixture::temp_dir;
use super::member::{TestNode, config, start_at_with, start_on, wait_for_state};

const OUTDATED: &str = "0.5.0+level.3";
const PREVIOUS: &str = "0.6.0+level.4";
const CURRENT: &str = "0.7.0+level.5";

struct Machines {
    net: SimNet,
    dirs: [TempDir; 4],
}

impl Machines {
    /// Starts a cluster of three.
    async fn with_cluster(releases: [&str; 3]) -> (Self, Vec<TestNode>) {
        let machines = Self { net: SimNet::default(), dirs: std::array::from_fn(|_| temp_dir()) };
        let mut nodes = vec![machines.start(0, releases[0], None).await.unwrap()];
        for index in [1, 2] {
            let token = nodes[0].member.create_token().await.unwrap();
            nodes.push(machines.start(index, releases[index], Some(token)).await.unwrap());
        }
        for node in &nodes {
            wait_for_state(node, |state| state.nodes.values().filter(|node| node.status == Status::Active).count() == 3).await;
            while node.member.membership().status().voters.len() < 3 {
                tokio::time::sleep(std::time::Duration::from_millis(10)).await; // poll
            }
        }
        (machines, nodes)
    }

    async fn start(&self, index: usize, release: &str, join: Option<Token>) -> Result<TestNode, Error> {
        let config = Config { release: release.into(), ..config(self.dirs[index].path(), join) };
        start_at_with(&self.net, ["n1", "n2", "n3", "n4"][index], config).await
    }
}

/// Fails the first bootstrap requests, although the node's links work.
struct LossyTransport {
    inner: SimTransport,
    requests: AtomicUsize,
    lost_requests: usize,
}

impl Transport for LossyTransport {
    type Stream = <SimTransport as Transport>::Stream;
    type Incoming = <SimTransport as Transport>::Incoming;

    async fn dial_bootstrap(&self, address: &str, authority: [u8; 32]) -> io::Result<Self::Stream> {
        if self.requests.fetch_add(1, Ordering::Relaxed) < self.lost_requests {
            return Err(io::ErrorKind::TimedOut.into());
        }
        self.inner.dial_bootstrap(address, authority).await
    }
    async fn dial(&self, to: NodeId, address: &str, lane: Lane) -> io::Result<Self::Stream> {
        self.inner.dial(to, address, lane).await
    }
    async fn resolve(&self, name: &str) -> io::Result<Vec<String>> {
        self.inner.resolve(name).await
    }
    async fn accept(&self) -> io::Result<Self::Incoming> {
        self.inner.accept().await
    }
    fn set_identity(&self, node: NodeId, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()> {
        self.inner.set_identity(node, credentials, trust)
    }
    fn replace(&self, credentials: &Credentials) -> io::Result<()> {
        self.inner.replace(credentials)
    }
}

async fn stop(node: Option<TestNode>) {
    node.unwrap().member.stop().await;
}

fn assert_refused(started: Result<TestNode, Error>) {
    let error = started.err().expect("the node must not start").to_string();
    assert!(error.starts_with(OUTDATED_NODE), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_starts_beside_the_previous_release_and_keeps_its_level() {
    let (machines, mut nodes) = Machines::with_cluster([PREVIOUS; 3]).await;
    stop(nodes.pop()).await;
    let upgraded = machines.start(2, CURRENT, None).await.unwrap();
    assert_eq!(upgraded.member.required_level(), Capability::PREVIOUS.level());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_neither_restarts_nor_joins_beside_an_outdated_release() {
    let (machines, mut nodes) = Machines::with_cluster([OUTDATED; 3]).await;
    stop(nodes.pop()).await;
    assert_refused(machines.start(2, CURRENT, None).await);
    let token = nodes[0].member.create_token().await.unwrap();
    assert_refused(machines.start(3, CURRENT, Some(token)).await);
    assert!(
        nodes[0].member.membership().state().nodes.values().all(|node| node.spec.release == OUTDATED || node.status == Status::Joining)
    );
    machines.start(2, PREVIOUS, None).await.expect("the refusal left the directory usable");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_outdated_member_blocks_a_rolling_upgrade_but_not_one_with_all_nodes_stopped() {
    // The outdated member founds the cluster, because it could not join one with a higher level.
    let (machines, mut nodes) = Machines::with_cluster([OUTDATED, PREVIOUS, PREVIOUS]).await;
    stop(nodes.pop()).await;
    stop(Some(nodes.remove(0))).await;
    assert_refused(machines.start(2, CURRENT, None).await);
    stop(nodes.pop()).await;
    let upgraded = tokio::try_join!(machines.start(1, CURRENT, None), machines.start(2, CURRENT, None)).unwrap();
    for node in [&upgraded.0, &upgraded.1] {
        assert_eq!(node.member.required_level(), Capability::CURRENT.level(), "the store must refuse the third member");
    }
    assert!(machines.start(0, OUTDATED, None).await.is_err(), "the leader refuses it too");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unanswered_queries_do_not_pass_for_a_stopped_cluster() {
    let (machines, mut nodes) = Machines::with_cluster([OUTDATED; 3]).await;
    stop(nodes.pop()).await;
    // Two peers in each of two rounds: one before the node's activation, and one after it.
    let transport = LossyTransport { inner: machines.net.open("n3"), requests: AtomicUsize::new(0), lost_requests: 4 };
    let config = Config { release: CURRENT.into(), advertise: "n3".into(), ..config(machines.dirs[2].path(), None) };
    assert_refused(start_on(transport, config).await);
}
