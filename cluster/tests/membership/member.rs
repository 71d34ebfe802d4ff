//! Tests of a node as the server starts it: over TCP and TLS, from a directory and a token.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::link::{ConnectionObserver, LinkHandler, ReceivedMessage, ReceivedRequest, SenderInfo, SimNet, Transport};
use cluster::member::{Config, Error, Token, init};
use cluster::{Member, NodeId, Status};
use tempfile::TempDir;
use tokio::sync::{mpsc, watch};

use crate::membership::fixture::temp_dir;

/// Forwards chat-lane messages to the test.
struct ChatRecorder(mpsc::UnboundedSender<(NodeId, Bytes)>);

impl LinkHandler for ChatRecorder {
    fn on_connected(&self, _from: SenderInfo) {}
    fn on_message(&self, message: ReceivedMessage) {
        let _ = self.0.send((message.from.node, message.body.clone()));
    }
    fn on_request(&self, _request: ReceivedRequest) {}
    fn on_disconnected(&self, _from: SenderInfo) {}
}

#[derive(Default)]
struct ConnectedNodes(watch::Sender<Vec<NodeId>>);

impl ConnectionObserver for ConnectedNodes {
    fn up(&self, node: NodeId, _session: u64) {
        self.0.send_modify(|connected| connected.push(node));
    }
}

pub struct TestNode {
    pub member: Member,
    messages: mpsc::UnboundedReceiver<(NodeId, Bytes)>,
}

pub fn config(dir: &Path, join: Option<Token>) -> Config {
    Config {
        release: String::new(),
        folder: dir.join("cluster"),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        advertise: String::new(),
        zone: "here".into(),
        weight: 100,
        slots: 64,
        highest_grant: 0,
        join,
        seeds: Vec::new(),
        certificate_lifetime: cluster::member::NODE_CERTIFICATE_LIFETIME,
    }
}

async fn start_with(config: Config) -> Result<TestNode, Error> {
    let (sender, messages) = mpsc::unbounded_channel();
    Ok(TestNode { member: Member::start(config, Arc::new(ChatRecorder(sender))).await?, messages })
}

async fn start(dir: &TempDir, join: Option<Token>) -> TestNode {
    start_with(config(dir.path(), join)).await.expect("the node should start")
}

/// Waits until the node's local state satisfies `predicate`.
pub async fn wait_for_state(node: &TestNode, predicate: impl Fn(&cluster::State) -> bool) {
    node.member.membership().watch().wait_for(|state| predicate(state)).await.expect("membership should be running");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_joins_with_a_token_and_exchanges_messages() {
    let dirs = [temp_dir(), temp_dir()];
    let mut first = start(&dirs[0], None).await;
    let token = first.member.create_token().await.unwrap();
    let mut second = start(&dirs[1], Some(token.to_string().parse().unwrap())).await;
    let (one, two) = (first.member.membership().node(), second.member.membership().node());
    assert!(one == NodeId(1) && two > one);
    for node in [&first, &second] {
        wait_for_state(node, |state| state.has_status(one, Status::Active) && state.has_status(two, Status::Active)).await;
        assert!(node.member.membership().state().nodes[&two].spec.fingerprint != [0; 32]);
    }
    let (at_first, at_second) = (Arc::new(ConnectedNodes::default()), Arc::new(ConnectedNodes::default()));
    let (from_first, from_second) = (first.member.chat_mesh(at_first.clone()), second.member.chat_mesh(at_second.clone()));
    first.member.keep_mesh_updated(from_first.clone());
    second.member.keep_mesh_updated(from_second.clone());
    for (connected, mesh, other) in [(&at_first, &from_first, two), (&at_second, &from_second, one)] {
        connected.0.subscribe().wait_for(|connected| connected.contains(&other)).await.unwrap();
        mesh.send(other, Bytes::from_static(b"good morning")).unwrap();
    }
    assert_eq!(second.messages.recv().await.unwrap(), (one, Bytes::from_static(b"good morning")));
    assert_eq!(first.messages.recv().await.unwrap(), (two, Bytes::from_static(b"good morning")));
    assert_eq!(second.member.ring().slots(), 64);
}

async fn start_without_slots(dir: &TempDir, join: Option<Token>) -> TestNode {
    let (sender, messages) = mpsc::unbounded_channel();
    let member = Member::start_without_slots(config(dir.path(), join), Arc::new(ChatRecorder(sender))).await.unwrap();
    TestNode { member, messages }
}

/// Whether the node has slots, or its own state lets it get any.
fn takes_slots(node: &TestNode) -> bool {
    let (id, state) = (node.member.membership().node(), node.member.membership().state());
    let mut moves = cluster::plan::plan(&state, usize::MAX).begin.into_iter().chain(cluster::plan::in_flight(&state));
    state.slot_count_of(id) > 0 || moves.any(|step| step.to == id)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn starting_node_gets_slots_only_once_it_accepts_them() {
    let dirs = [temp_dir(), temp_dir()];
    let first = start_without_slots(&dirs[0], None).await;
    assert_eq!(first.member.membership().state().nodes[&NodeId(1)].spec.weight, 100, "a node that owns slots keeps its weight");
    let mut token = Some(first.member.create_token().await.unwrap());
    // A join, and then a restart.
    for _ in 0..2 {
        let second = start_without_slots(&dirs[1], token.take()).await;
        let id = second.member.membership().node();
        assert!(!takes_slots(&second));
        second.member.membership().accept_slots().await;
        wait_for_state(&second, |state| cluster::plan::in_flight(state).any(|step| step.to == id)).await;
        second.member.stop().await;
        wait_for_state(&first, |state| state.has_status(id, Status::Down)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accepting_slots_does_not_end_a_drain() {
    let dirs = [temp_dir(), temp_dir()];
    let first = start(&dirs[0], None).await;
    let second = start_without_slots(&dirs[1], Some(first.member.create_token().await.unwrap())).await;
    let id = second.member.membership().node();
    // The drain is refused while the node is wrongly marked down.
    while first.member.membership().drain(id).await.is_err() {}
    wait_for_state(&second, |state| state.has_status(id, Status::Draining)).await;
    second.member.membership().accept_slots().await;
    assert!(!takes_slots(&second));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_is_single_use_and_bound_to_its_cluster() {
    let dirs = [temp_dir(), temp_dir(), temp_dir()];
    let first = start(&dirs[0], None).await;
    let token = first.member.create_token().await.unwrap();
    let log = first.member.membership().status().log;
    let guessed = Token { secret: [3; 32], ..token.clone() };
    let error = start_with(config(dirs[2].path(), Some(guessed))).await.err().unwrap();
    assert!(matches!(error, Error::JoinRefused(_)), "{error}");
    assert_eq!(first.member.membership().status().log, log, "an uninvited request must not be written to the log");
    let _second = start(&dirs[1], Some(token.clone())).await;
    let reused = start_with(config(dirs[2].path(), Some(token.clone()))).await.err().unwrap();
    assert!(matches!(&reused, Error::JoinRefused(reason) if reason.contains("was already used")), "{reused}");
    let other = Token { authority: [3; 32], ..first.member.create_token().await.unwrap() };
    let error = start_with(config(dirs[2].path(), Some(other))).await.err().unwrap();
    assert!(matches!(error, Error::NoSeedReachable(_)), "the secret must not be sent to another cluster: {error}");
}

/// Starts a node on a simulated network, where an address can be reused immediately.
pub async fn start_at(net: &SimNet, address: &'static str, dir: &TempDir, join: Option<Token>) -> TestNode {
    start_at_with(net, address, config(dir.path(), join)).await.expect("the node should start")
}

pub async fn start_at_with(net: &SimNet, address: &'static str, config: Config) -> Result<TestNode, Error> {
    start_on(net.open(address), Config { advertise: address.into(), ..config }).await
}

pub async fn start_on(transport: impl Transport, config: Config) -> Result<TestNode, Error> {
    let (sender, messages) = mpsc::unbounded_channel();
    let member = Member::start_on(Arc::new(transport), config, Arc::new(ChatRecorder(sender))).await?;
    Ok(TestNode { member, messages })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_trust_each_other_after_a_full_restart() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir()]);
    let named = ["n1", "n2", "n3"].into_iter().zip(&dirs);
    let mut nodes: Vec<TestNode> = Vec::new();
    for (name, dir) in named.clone() {
        let token = match nodes.first() {
            Some(first) => Some(first.member.create_token().await.unwrap()),
            None => None,
        };
        nodes.push(start_at(&net, name, dir, token).await);
    }
    let before: Vec<_> = nodes.iter().map(|node| node.member.membership().node()).collect();
    for node in &nodes {
        wait_for_state(node, |state| before.iter().all(|id| state.has_status(*id, Status::Active))).await;
    }
    for node in nodes.drain(..) {
        node.member.stop().await;
    }
    // Each node restarts from its own files, without a token.
    let [first, second, third] = [0, 1, 2].map(|n| start_at(&net, ["n1", "n2", "n3"][n], &dirs[n], None));
    let (first, second, third) = tokio::join!(first, second, third);
    let after = [first, second, third].map(|node| node.member.membership().node());
    assert_eq!(after, before[..]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_seed_that_does_not_know_the_token_yet_is_passed_over() {
    let (net, dirs) = (SimNet::default(), [temp_dir(), temp_dir(), temp_dir(), temp_dir()]);
    let first = start_at(&net, "n1", &dirs[0], None).await;
    // It has the cluster's CA but none of its log, like a member that lags without end.
    let folder = dirs[1].path().join("cluster");
    std::fs::create_dir(&folder).unwrap();
    for name in ["authority.key", "authority.pem"] {
        std::fs::copy(dirs[0].path().join("cluster").join(name), folder.join(name)).unwrap();
    }
    let _lagging = start_at(&net, "lagging", &dirs[1], None).await;
    let join = |dir: &TempDir, token, seeds: &[&str]| Config {
        seeds: seeds.iter().map(|seed| (*seed).to_owned()).collect(),
        ..config(dir.path(), Some(token))
    };

    let without_issuer = Token { address: "n9".into(), ..first.member.create_token().await.unwrap() };
    let refused = start_at_with(&net, "n2", join(&dirs[2], without_issuer.clone(), &["lagging"])).await.err().unwrap();
    assert!(matches!(refused, Error::JoinRefused(_)), "{refused}");
    let _through_next_seed = start_at_with(&net, "n2", join(&dirs[2], without_issuer, &["lagging", "n1"])).await.unwrap();
    let token = first.member.create_token().await.unwrap();
    let through_issuer = start_at_with(&net, "n3", join(&dirs[3], token, &["lagging"])).await.unwrap();
    wait_for_state(&through_issuer, |state| state.nodes.len() == 3).await;
}

#[tokio::test]
async fn non_listening_node_issues_no_token_and_keeps_keys_private() {
    let dir = temp_dir();
    init(&dir.path().join("cluster")).unwrap();
    assert!(matches!(init(&dir.path().join("cluster")), Err(Error::Initialised(_))));
    let node = start_with(Config { listen: None, ..config(dir.path(), None) }).await.unwrap();
    assert!(matches!(node.member.create_token().await, Err(Error::NotListening)));
    for name in ["authority.key", "node.key", "authority.pem", "node.pem"] {
        let mode = std::fs::metadata(dir.path().join("cluster").join(name)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }
    node.member.stop().await;
}

#[tokio::test]
async fn wildcard_listen_address_requires_an_advertised_address() {
    let dir = temp_dir();
    let error = start_with(Config { listen: Some("0.0.0.0:0".parse().unwrap()), ..config(dir.path(), None) }).await;
    assert!(matches!(error.err(), Some(Error::NoAddress(_))));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn renewed_certificates_are_trusted_after_the_originals_expire() {
    let dirs = [temp_dir(), temp_dir()];
    let short = |n: usize, join| Config { certificate_lifetime: Duration::from_secs(6), ..config(dirs[n].path(), join) };
    let first = start_with(short(0, None)).await.unwrap();
    let second = start_with(short(1, Some(first.member.create_token().await.unwrap()))).await.unwrap();
    let ids = [&first, &second].map(|node| node.member.membership().node());
    let fingerprints = |state: &cluster::State| ids.map(|id| state.nodes.get(&id).map_or([0; 32], |node| node.spec.fingerprint));
    wait_for_state(&second, |state| ids.iter().all(|id| state.has_status(*id, Status::Active))).await;
    // After three renewals of four seconds each, the original certificates have expired.
    for _ in 0..3 {
        let before = fingerprints(&first.member.membership().state());
        wait_for_state(&first, |state| fingerprints(state).iter().zip(&before).all(|(now, before)| now != before)).await;
    }
    // The chat lane has not been dialled yet, so this needs a new handshake.
    let connected = Arc::new(ConnectedNodes::default());
    let chat = second.member.chat_mesh(connected.clone());
    second.member.keep_mesh_updated(chat);
    connected.0.subscribe().wait_for(|connected| connected.contains(&ids[0])).await.unwrap();
    let pem = std::fs::read_to_string(dirs[1].path().join("cluster/node.pem")).unwrap();
    let key = std::fs::read_to_string(dirs[1].path().join("cluster/node.key")).unwrap();
    let stored_fingerprint = cluster::link::Credentials::from_pem(&pem, &key, &pem).unwrap().fingerprint();
    wait_for_state(&first, |state| state.trusts(ids[1], stored_fingerprint)).await;
}
