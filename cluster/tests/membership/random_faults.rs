//! A seeded simulation in which one node gets a random fault that is never healed. The other nodes must keep serving.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::link::{Lane, Lanes, Limits, LinkHandler, Listener, Mesh, ReceivedMessage, ReceivedRequest, SenderInfo};
use cluster::membership::{Config, Identity, RaftStorage};
use cluster::recovery::Recovery;
use cluster::{Command, Membership, Outcome, Spec, Status};
use schema::level::FeatureLevel;
use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::membership::fixture::{FOUNDER, TestCluster, spec, temp_dir};
use crate::membership::sick_network::{FaultyTransport, NetworkFault, SharedNetworkFault};

const SLOTS: u16 = 64;
const STEP_MS: u64 = 200;
const GRACE_MS: u64 = 10_000;
const RUN_MS: u64 = 30_000;
const ON_TIME: Duration = Duration::from_secs(2);

/// Stands for a room's owner.
struct Echo;

impl LinkHandler for Echo {
    fn on_connected(&self, _: SenderInfo) {}
    fn on_message(&self, _: ReceivedMessage) {}
    fn on_request(&self, request: ReceivedRequest) {
        let body = request.body.clone();
        request.respond(Ok(body), 0);
    }
    fn on_disconnected(&self, _: SenderInfo) {}
}

struct Server {
    membership: Membership,
    chat: Arc<Mesh>,
    _listener: Listener,
    _dir: TempDir,
}

async fn start(cluster: &mut TestCluster, name: &str, fault: &SharedNetworkFault) -> Server {
    let spec = Spec { release: FeatureLevel::CURRENT.advertise(env!("CARGO_PKG_VERSION")), ..spec(name) };
    let identity = match cluster.nodes.values().next() {
        Some(seed) => match seed.propose(Command::Join { spec: spec.clone() }).await.unwrap() {
            Outcome::Joined { node, cluster } => Identity { node, cluster },
            other => panic!("{name} was not admitted: {other:?}"),
        },
        None => FOUNDER,
    };
    let local = identity.node;
    let dir = temp_dir();
    let mut storage = RaftStorage::open(dir.path()).unwrap();
    storage.save_identity(identity).await.unwrap();
    let transport = Arc::new(FaultyTransport { inner: cluster.net.join(local, name), local, fault: fault.clone() });
    let mesh = Arc::new(Mesh::new(transport.clone(), local, Lane::Cluster, Limits::default(), Arc::new(())));
    let membership = Membership::start(storage, Config { spec, highest_grant: 0, slots: SLOTS }, mesh).await.unwrap();
    membership.set_environment(cluster.clock());
    let lanes = Lanes { cluster: Arc::new(membership.clone()), chat: Arc::new(Echo) };
    let listener = Listener::listen(transport.clone(), local, Limits::default(), Arc::new(lanes));
    membership.wait_until_active().await.unwrap();
    cluster.nodes.insert(name.into(), membership.clone());
    let chat = Arc::new(Mesh::with_quiet_links(transport, local, Lane::Chat, Limits::default(), Arc::new(()), membership.quiet_links()));
    Server { membership, chat, _listener: listener, _dir: dir }
}

/// Lets the node notice its own slowness.
async fn sample_delay(membership: Membership, delay: Duration) {
    let recovery = Arc::<Recovery>::default();
    membership.quiet_links().set_recovery(recovery.clone());
    loop {
        let due = Instant::now() + Duration::from_millis(STEP_MS);
        sleep(Duration::from_millis(STEP_MS) + delay).await; // poll: the delay under test
        recovery.sample(due).await;
    }
}

/// An idle cluster must find the fault by its probes alone.
async fn simulate(count: usize, seed: u64, is_idle: bool) {
    let mut cluster = TestCluster::empty();
    let sickness = SharedNetworkFault::default();
    let mut servers = Vec::new();
    for number in 1..=count {
        servers.push(start(&mut cluster, &format!("n{number}"), &sickness).await);
    }
    cluster.wait_until("the voter set is complete", |cluster| cluster.all_agree(|status| status.voters.len() == count.min(5))).await;
    cluster.settle().await;
    for server in &servers {
        server.chat.set_peers(&server.membership.addresses());
        server.membership.probe_through(&server.chat);
    }
    cluster.advance(2_000).await;

    let before = servers[0].membership.state();
    let status = servers[0].membership.status();
    let candidates = if status.learners.is_empty() { status.voters } else { status.learners };
    let fault = NetworkFault::draw(seed, &Vec::from_iter(candidates));
    let sick = servers.iter().find(|server| server.membership.node() == fault.node).unwrap();
    let mut sampler = JoinSet::new();
    sampler.spawn(sample_delay(sick.membership.clone(), Duration::from_millis(fault.slowness_ms)));
    let scenario = format!("{count} nodes, seed {seed}, idle: {is_idle}, {fault:?}");
    let healthy: Vec<_> = servers.iter().filter(|server| server.membership.node() != fault.node).collect();
    *sickness.lock() = Some(fault);
    let mut posts = JoinSet::new();
    let mut handovers = JoinSet::new();
    for step in 0..RUN_MS / STEP_MS {
        cluster.advance(STEP_MS).await;
        let is_counted = step * STEP_MS >= GRACE_MS;
        for Server { membership, chat, .. } in &healthy {
            let state = membership.state();
            let local = &state.nodes[&membership.node()];
            assert_eq!((local.status, local.incarnation), (Status::Active, before.nodes[&membership.node()].incarnation), "{scenario}");
            assert_eq!(*membership.watch_fitness().borrow(), None, "{scenario}");
            let owner = state.slots[step as usize * 7 % state.slots.len()].owner;
            if is_counted || !is_idle {
                let response = (owner != membership.node()).then(|| chat.request(owner, Bytes::from(vec![0; 2_000]), ON_TIME));
                posts.spawn(async move { (is_counted, if let Some(response) = response { response.await.is_ok() } else { true }) });
            }
        }
        // A sick node that returned would get its slots back.
        let observer = healthy[0].membership.clone();
        let moves: Vec<_> = cluster::plan::in_flight(&observer.state()).map(|step| (step.slot, step.to)).collect();
        if !moves.is_empty() {
            handovers.spawn(async move { observer.end_moves(moves).await });
        }
    }
    let counted: Vec<_> = posts.join_all().await.into_iter().filter(|(is_counted, _)| *is_counted).collect();
    let on_time = counted.iter().filter(|(_, is_on_time)| *is_on_time).count();
    assert!(100 * on_time >= 99 * counted.len(), "{on_time} of {} posts were on time: {scenario}", counted.len());
    for server in &servers {
        server.membership.stop().await;
    }
}

/// Each kind of fault is the main one for a quarter of the seeds. `HUBBUB_FAULT_SEEDS` sets their number.
async fn simulate_seeds(count: usize) {
    let seeds = std::env::var("HUBBUB_FAULT_SEEDS").map_or(4, |seeds| seeds.parse().expect("the number of seeds should be an integer"));
    for seed in 0..seeds {
        simulate(count, seed, (seed + seed / 4 + count as u64 / 2) % 2 == 1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn one_sick_node_of_three_costs_only_itself() {
    simulate_seeds(3).await;
}

#[tokio::test(start_paused = true)]
async fn quiet_learner_with_packet_loss_costs_only_itself() {
    simulate(7, 0, false).await;
}

#[tokio::test(start_paused = true)]
async fn distant_leader_that_keeps_activating_costs_only_itself() {
    simulate(3, 57, false).await;
}

#[tokio::test(start_paused = true)]
async fn one_sick_node_of_five_costs_only_itself() {
    simulate_seeds(5).await;
}
