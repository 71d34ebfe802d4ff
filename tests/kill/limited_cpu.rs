//! A cluster that is short of CPU time loses the node with most of its clients. They all return to the others, which keep serving.

use std::cell::Cell;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use futures_util::future::join_all;
use loadtest::client::{Client, Core, Received, Socket, Target};
use loadtest::cluster::{ClusterSpec, LocalCluster};
use loadtest::history::{Clock, Recorder};
use loadtest::process;
use loadtest::users::TestUser;
use rustix::process::{Pid, Signal, kill_process};
use schema::client::{Hello, Resume};
use schema::server::Ready;
use schema::wire::Format;
use schema::{ClientEvent, ServerEvent};
use tokio::time::{sleep, timeout};

const RETURNING: usize = 160;
const ROOMS_PER_USER: usize = 20;
const ROOM_SIZE: usize = 40;
/// A survivor runs for the first time and is then stopped for the second, which is well below the failure detector's timeout.
const DUTY_CYCLE: [(Signal, Duration); 2] = [(Signal::CONT, Duration::from_millis(15)), (Signal::STOP, Duration::from_millis(85))];
/// Released SDKs with several addresses abandon an attempt after this time, and later after up to four times as long.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(3);
/// Only ends a test that would hang.
const HANG: Duration = Duration::from_secs(300);
const MESSAGES_PER_POST: usize = 3;
const PEER_MESSAGES: &str = "hubbub_cluster_link_words_total";

/// Limits the processes until the result is dropped.
fn throttle(pids: Vec<Pid>) -> mpsc::Sender<()> {
    let (guard, dropped) = mpsc::channel();
    std::thread::spawn(move || {
        for (signal, duration) in DUTY_CYCLE.into_iter().cycle() {
            pids.iter().for_each(|pid| _ = kill_process(*pid, signal));
            if dropped.recv_timeout(duration) == Err(RecvTimeoutError::Disconnected) && signal == Signal::CONT {
                return;
            }
        }
    });
    guard
}

/// Errors: the retry delay in milliseconds, if the node gave one.
async fn attempt(target: Target, user: &TestUser, resume: Vec<Resume>) -> Result<(Socket, Ready), Option<u32>> {
    let mut socket = Socket::open(target, Format::Json).await.map_err(|_| None)?;
    socket.push(&ClientEvent::Hello(Hello { token: Some(user.tokens.access.clone()), ticket: None, device: user.device, resume }));
    loop {
        match socket.receive().await.map_err(|_| None)? {
            Some(Received::Event(event)) => match *event {
                ServerEvent::Ready(ready) => return Ok((socket, ready)),
                ServerEvent::Error(refusal) => return Err(refusal.retry_after_ms),
                _ => {}
            },
            Some(Received::Closed(_)) => return Err(None),
            None => {}
        }
    }
}

async fn connect(target: Target, user: &TestUser, resume: Vec<Resume>) -> (Socket, Ready) {
    let mut failures = 0;
    loop {
        match timeout(CLIENT_TIMEOUT * (1 + failures / 3).min(4), attempt(target, user, resume.clone())).await.unwrap_or(Err(None)) {
            Ok(connected) => return connected,
            Err(delay_ms) => sleep(Duration::from_millis(delay_ms.unwrap_or(1_000).into())).await, // poll
        }
        failures += 1;
    }
}

async fn survivors_chat_messages(cluster: &LocalCluster) -> usize {
    let mut total = 0.0;
    for node in &cluster.nodes()[..2] {
        let lanes = node.process().await.unwrap().metric_by_labels(PEER_MESSAGES).await.unwrap();
        total += lanes.iter().find(|(labels, _)| labels.contains("chat")).expect("the chat lane has a counter").1;
    }
    total as usize
}

#[tokio::test]
async fn clients_of_a_killed_node_return_without_multiplying_the_work() {
    process::raise_open_files();
    let folder = tempfile::tempdir().unwrap();
    let mut keys = process::unbounded_keys();
    keys.extend([("cluster", "balance_connections", "false".to_owned()), ("limits", "heartbeat_ms", "600000".to_owned())]);
    let keys = keys.into_iter().map(|(section, key, value)| (section.to_owned(), key.to_owned(), value)).collect();
    let spec = ClusterSpec { nodes: 3, keys, ..ClusterSpec::default() };
    let cluster = LocalCluster::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder.path(), spec).await.unwrap();
    let nodes = cluster.nodes();
    let targets: Vec<Target> = cluster.addresses().await.unwrap().into_iter().map(Target::new).collect();
    let users = nodes[0].create_users("limited", 3 + RETURNING as u32, &|_| {}).await.unwrap();
    let [author, reader, owner] = [0, 1, 2].map(|n| Client::start(users[n].settings(targets[n]), Clock::start(), Recorder::disabled()));
    let returning = &users[3..];
    for members in returning.chunks(ROOM_SIZE) {
        let creations = (0..ROOMS_PER_USER).map(|_| owner.create_group("idle", members.iter().map(|user| user.tokens.user).collect()));
        assert!(join_all(creations).await.iter().all(Result::is_ok));
    }
    owner.end().await.unwrap();
    let live = author.create_group("live", vec![reader.user]).await.unwrap();
    let mut connected = Vec::new();
    for users in returning.chunks(8) {
        connected.extend(join_all(users.iter().map(|user| connect(targets[2], user, Vec::new()))).await);
    }
    let mut survivors = Vec::new();
    for node in &nodes[..2] {
        survivors.extend(Pid::from_raw(node.process().await.unwrap().pid() as i32));
    }

    let messages_before = survivors_chat_messages(&cluster).await;
    let limit = throttle(survivors);
    nodes[2].process().await.unwrap().kill().unwrap();
    let away = Cell::new(RETURNING);
    let returns = join_all((0..RETURNING).map(async |n| {
        let resume = connected[n].1.rooms.iter().map(|state| Resume { room: state.room, seq: state.head }).collect();
        let (socket, ready) = connect(targets[n % 2], &returning[n], resume).await;
        assert_eq!(ready.rooms.len(), ROOMS_PER_USER);
        away.set(away.get() - 1);
        socket
    }));
    // Records how many clients were away at each delivery.
    let conversation = async {
        let mut deliveries = vec![RETURNING];
        while away.get() > 0 {
            let seq = author.post(live, "still served").await.unwrap().unwrap();
            reader.wait_until(move |core: &Core| core.last_seq(live) >= seq).await.unwrap();
            deliveries.push(away.get());
            sleep(Duration::from_millis(100)).await; // poll
        }
        deliveries
    };
    let outcome = timeout(HANG, async { tokio::join!(returns, conversation) }).await;
    drop(limit);
    let (_sockets, deliveries) = outcome.unwrap_or_else(|_| panic!("{} clients are still away", away.get()));
    let messages = survivors_chat_messages(&cluster).await - messages_before;
    eprintln!("{messages} peer messages; clients away at each delivery: {deliveries:?}");
    assert!(deliveries.iter().any(|away| (RETURNING / 4..RETURNING).contains(away)), "posts must not wait for the returning clients");
    assert!(
        messages < RETURNING * ROOMS_PER_USER + deliveries.len() * MESSAGES_PER_POST,
        "a returning client must cost less than a message per room"
    );
}
