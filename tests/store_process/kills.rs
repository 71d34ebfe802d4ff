//! Users post in rooms while a node or the store process is repeatedly killed with -9. At the end the history checker must find no
//! violation: every acknowledged event is present once, at its seq.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use loadtest::audit::{self, AuditTarget};
use loadtest::canary::CANARY;
use loadtest::check::{self, Tolerances};
use loadtest::client::{Client, Core, Outcome, Target};
use loadtest::history::{Clock, Entry, Recorder, Run};
use loadtest::process::unbounded_keys;
use loadtest::users::{self, TestUser};
use rustix::process::Signal;
use schema::RoomId;
use schema::client::RoomCommand;
use tokio::sync::watch;

use crate::support::cluster::{Node, ProcessCluster};

const USERS: usize = 12;
const ROOMS: usize = 6;
const KILLS: u32 = 6;
/// Acks between one start and the next kill.
const ACKS_PER_KILL: u64 = 100;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_survive_kills_of_the_store_process() {
    under_load(1, |cluster, _| cluster.store.kill_and_restart()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_survive_kills_of_a_single_node() {
    under_load(1, kill_and_restart_node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_survive_kills_of_one_of_three_nodes() {
    under_load(3, kill_and_restart_node).await;
}

/// The node hands over its rooms and sessions gracefully, and takes them back after the restart.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_events_survive_restarts_of_one_of_three_nodes() {
    under_load(3, |cluster, round| {
        let node = nth_node(cluster, round as usize);
        node.signal(Signal::TERM);
        assert!(node.wait_for_exit().success());
        node.start_and_wait();
    })
    .await;
}

/// Kills a different node in each round, so that the leader is among them.
fn kill_and_restart_node(cluster: &mut ProcessCluster, round: u32) {
    let node = nth_node(cluster, round as usize);
    node.kill();
    node.start_and_wait();
}

fn nth_node(cluster: &mut ProcessCluster, n: usize) -> &mut Node {
    let count = cluster.nodes.len();
    &mut cluster.nodes[n % count]
}

async fn under_load(nodes: usize, kill: impl Fn(&mut ProcessCluster, u32)) {
    let folder = tempfile::tempdir().unwrap();
    let history = folder.path().join("history");
    let mut cluster = ProcessCluster::start_with(folder.path(), nodes, |node| {
        for (section, key, value) in unbounded_keys() {
            node.set_env(&format!("HUBBUB_{section}_{key}").to_uppercase(), value.trim_matches('"').to_owned());
        }
        node.remove_env("HUBBUB_NODE_DRAIN_MS");
        if nodes == 1 {
            node.remove_env("HUBBUB_CLUSTER_LISTEN");
        }
    });
    let (target, clock) = (Target::new(cluster.nodes[0].http), Clock::start());
    let users = users::sign_up(target, Some(0), "stored", USERS as u32, &|_| {}).await.unwrap();
    let clients: Vec<_> = users
        .iter()
        .enumerate()
        .map(|(n, user)| Arc::new(start_client(n, user, Target::new(nth_node(&mut cluster, n).http), clock, &history)))
        .collect();
    let mut harness = Recorder::harness(&history).unwrap();
    harness.write(clock.now_us(), &Entry::Plan { fault: "kill -9".into(), times: KILLS });
    let rooms = create_rooms(&users, &clients).await;

    let (stop, acks) = (Arc::new(AtomicBool::new(false)), watch::Sender::new(0));
    let mut posters = Vec::new();
    for (n, client) in clients.iter().enumerate() {
        let own_rooms = rooms.iter().filter(|(_, members)| members.contains(&n)).map(|(room, _)| *room).collect();
        posters.push(tokio::spawn(post_loop(client.clone(), n, own_rooms, stop.clone(), acks.clone())));
    }
    let mut acked = acks.subscribe();
    for round in 0..KILLS {
        let due = *acked.borrow() + ACKS_PER_KILL;
        let reached = tokio::time::timeout(Duration::from_secs(120), acked.wait_for(|acks| *acks >= due)).await;
        reached.unwrap_or_else(|_| panic!("the posts between two kills were not acknowledged:\n{}", cluster.log_tails())).unwrap();
        kill(&mut cluster, round);
        harness.write(clock.now_us(), &Entry::Fault { fault: "kill -9".into() });
    }
    stop.store(true, Ordering::Relaxed);
    for poster in posters {
        poster.await.unwrap();
    }

    let mut audited = Vec::new();
    for (room, members) in &rooms {
        audited.push(AuditTarget { room: *room, reader: users[members[0]].fresh_api(target).await.unwrap() });
    }
    let heads = audit::write(&audited, clock, &mut harness).await.unwrap();
    for client in clients {
        let heads = heads.clone();
        let is_caught_up = move |core: &Core| {
            core.unanswered() == 0 && heads.iter().all(|(room, head)| core.room(*room).is_none_or(|log| log.last_seq() == *head))
        };
        tokio::time::timeout(Duration::from_secs(120), client.wait_until(is_caught_up)).await.expect("every client catches up").unwrap();
        Arc::into_inner(client).expect("no other reference to the client exists").end().await.unwrap();
    }
    harness.finish().unwrap();
    let verdict = check::check(&Run::read(&history).unwrap(), Tolerances::default());
    assert!(verdict.is_clean(), "{verdict}\nthe history is in {}\n{}", folder.keep().display(), cluster.log_tails());
    assert!(verdict.acked as u64 >= ACKS_PER_KILL * u64::from(KILLS));
}

fn start_client(n: usize, user: &TestUser, target: Target, clock: Clock, history: &Path) -> Client {
    let mut settings = user.settings(Target { source: Some(users::source(0, n as u32)), ..target });
    settings.reconnect_max = Duration::from_millis(100);
    Client::start(settings, clock, Recorder::device(history, user.tokens.user, user.device).unwrap())
}

/// Each user is in about every second room. The first member is the owner.
async fn create_rooms(users: &[TestUser], clients: &[Arc<Client>]) -> Vec<(RoomId, Vec<usize>)> {
    let mut rooms = Vec::new();
    for number in 0..ROOMS {
        let members: Vec<usize> = (0..USERS).filter(|n| n % 2 == number % 2 || n % ROOMS == number).collect();
        let others = members[1..].iter().map(|n| users[*n].tokens.user).collect();
        let room = clients[members[0]].create_group(&format!("room {number}"), others).await.unwrap();
        for n in &members {
            clients[*n].wait_until(move |core| core.last_seq(room) >= 1).await.unwrap();
        }
        rooms.push((room, members));
    }
    rooms
}

/// Keeps three posts in flight.
async fn post_loop(client: Arc<Client>, n: usize, rooms: Vec<RoomId>, stop: Arc<AtomicBool>, acks: watch::Sender<u64>) {
    let mut iteration = n;
    while !stop.load(Ordering::Relaxed) {
        let mut in_flight = Vec::new();
        for step in 0..3 {
            let command = RoomCommand::Post { text: format!("{n} says {iteration}.{step} {CANARY}"), reply: None, origin: None };
            in_flight.push(client.submit(rooms[iteration % rooms.len()], command).await.unwrap());
        }
        for response in in_flight {
            if let Outcome::Committed { seq: Some(_) } = response.await.unwrap() {
                acks.send_modify(|acks| *acks += 1);
            }
        }
        iteration += 1;
    }
}
