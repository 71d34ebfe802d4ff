//! Replays a conversation with a client per author and a kill halfway. All clients must see one sequence, and history must match the input.

use std::collections::HashMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::time::{Duration, Instant};

use flate2::read::GzDecoder;
use loadtest::audit::{self, AuditTarget};
use loadtest::client::{Client, Core, Outcome, Target};
use loadtest::history::{Clock, Recorder};
use loadtest::process::{self, Process};
use loadtest::users::{self, TestUser};
use schema::client::RoomCommand;
use schema::wire::Format;
use schema::{EventBody, RoomId};
use serde::Deserialize;
use tokio::sync::oneshot;

const POST_INTERVAL: Duration = Duration::from_millis(2);
/// The number of users added when the room is created. The others are invited.
const INITIAL_MEMBERS: usize = 20;

#[derive(Deserialize)]
struct Line {
    user: String,
    text: String,
}

fn load_conversation() -> Vec<Line> {
    let directory = tempfile::tempdir().unwrap();
    let file = std::fs::File::open(crate::import::conversation::file(directory.path(), 1_500)).unwrap();
    BufReader::new(GzDecoder::new(file)).lines().map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_clients_see_the_same_conversation_across_a_kill() {
    process::raise_open_files();
    let conversation = load_conversation();
    let mut authors: HashMap<&str, usize> = HashMap::new();
    for line in &conversation {
        let next = authors.len();
        authors.entry(&line.user).or_insert(next);
    }
    let folder = tempfile::tempdir().unwrap();
    let keys = process::unbounded_keys();
    let mut node = Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder.path(), &keys, None).await.unwrap();
    let users = users::sign_up(node.target(), Some(0), "author", authors.len() as u32, &|_| {}).await.unwrap();
    let clients: Vec<_> = users.iter().enumerate().map(|(n, user)| start_client(n, user, node.target())).collect();
    let room = create_room(&users, &clients).await;
    let before = users.len().saturating_sub(INITIAL_MEMBERS) as u64 + 1;

    let started = Instant::now();
    let mut ticks = tokio::time::interval(POST_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut responses: Vec<oneshot::Receiver<Outcome>> = Vec::with_capacity(conversation.len());
    for (number, line) in conversation.iter().enumerate() {
        let post = RoomCommand::Post { text: line.text.clone(), reply: None, origin: None };
        responses.push(clients[authors[line.user.as_str()]].submit(room, post).await.unwrap());
        if number == conversation.len() / 2 {
            node.kill().unwrap();
            let downtime = node.restart().await.unwrap();
            eprintln!("killed after {number} messages, ready again in {downtime:.1?}");
        }
        if number.is_multiple_of(2000) {
            eprintln!("{number} messages after {:.0?}", started.elapsed());
        }
        ticks.tick().await;
    }
    for response in responses {
        assert!(matches!(response.await.unwrap(), Outcome::Committed { seq: Some(_) }));
    }
    let head = before + conversation.len() as u64;
    let mut chains = Vec::new();
    for client in &clients {
        let caught_up = client.wait_until(move |core: &Core| core.last_seq(room) == head);
        tokio::time::timeout(Duration::from_secs(120), caught_up).await.expect("every client catches up").unwrap();
        chains.push(client.inspect(move |core| core.room(room).map(|log| log.chain())).await.unwrap());
    }
    eprintln!("{} messages to {} clients in {:.0?}", conversation.len(), clients.len(), started.elapsed());
    chains.dedup();
    assert_eq!(chains.len(), 1, "every client ends with the same sequence");
    assert_history_matches(&conversation, &authors, &users, &node, room).await;
    for client in clients {
        client.end().await.unwrap();
    }
}

fn start_client(n: usize, user: &TestUser, target: Target) -> Client {
    let mut settings = user.settings(Target { source: Some(users::source(0, n as u32)), ..target });
    settings.reconnect_max = Duration::from_millis(200);
    settings.format = if n.is_multiple_of(2) { Format::Json } else { Format::MessagePack };
    Client::start(settings, Clock::start(), Recorder::disabled())
}

/// Creates a room that contains all users.
async fn create_room(users: &[TestUser], clients: &[Client]) -> RoomId {
    let owner = &clients[0];
    let others: Vec<_> = users[1..].iter().map(|user| user.tokens.user).collect();
    let (first, later) = others.split_at(others.len().min(INITIAL_MEMBERS - 1));
    let room = owner.create_group("general", first.to_vec()).await.unwrap();
    for user in later {
        owner.request(room, RoomCommand::Invite { user: *user }).await.unwrap();
    }
    let head = later.len() as u64 + 1;
    for (number, client) in clients.iter().enumerate() {
        let caught_up = client.wait_until(move |core| core.last_seq(room) == head);
        if tokio::time::timeout(Duration::from_secs(120), caught_up).await.is_err() {
            let state =
                client.inspect(move |core| (core.is_ready(), core.last_seq(room), core.rooms().count(), core.delivered, core.given_up));
            let state = state.await.unwrap();
            panic!("author {number} of {} did not catch up (ready, last seq, rooms, delivered, abandoned): {state:?}", clients.len());
        }
    }
    room
}

/// Checks that history has every message once, and each author's messages in the order they were posted.
async fn assert_history_matches(conversation: &[Line], authors: &HashMap<&str, usize>, users: &[TestUser], node: &Process, room: RoomId) {
    let reader = users[0].fresh_api(node.target()).await.unwrap();
    let events = audit::read(&AuditTarget { room, reader }).await.unwrap();
    let author_index: HashMap<_, _> = users.iter().enumerate().map(|(n, user)| (user.tokens.user, n)).collect();
    let mut stored: Vec<Vec<&str>> = vec![Vec::new(); users.len()];
    for event in &events {
        if let EventBody::Message(message) = &event.body {
            stored[author_index[&event.user]].push(&message.text);
        }
    }
    let mut expected: Vec<Vec<&str>> = vec![Vec::new(); users.len()];
    for line in conversation {
        expected[authors[line.user.as_str()]].push(&line.text);
    }
    assert!(stored == expected, "history matches the conversation");
}
