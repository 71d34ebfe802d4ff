//! Fifty users post in twenty rooms while the node is repeatedly killed with -9. Their clients reconnect, and at the end the history
//! checker must find no violation. `HUBBUB_KILLS=500` raises the number of kills from the default of ten.

mod commands;
mod limited_cpu;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use loadtest::audit::{self, AuditTarget};
use loadtest::canary::CANARY;
use loadtest::check::{self, Tolerances};
use loadtest::client::{Client, Core, PageRequest, Target};
use loadtest::history::{Clock, Entry, Recorder, Run};
use loadtest::process::{self, Process};
use loadtest::users::{self, TestUser};
use schema::RoomId;
use schema::client::RoomCommand;
use schema::wire::Format;
use tokio::sync::watch;

const USERS: usize = 50;
const ROOMS: usize = 20;
/// Acks between one start and the next kill.
const ACKS_PER_KILL: u64 = 250;

/// The last user is in room 0, never posts there, and is continually kicked and reinvited.
const KICKED_USER: usize = USERS - 1;

struct Shared {
    stop: AtomicBool,
    /// Posts and changes that were acknowledged so far, in all rooms.
    acks: watch::Sender<u64>,
}

fn kills() -> u32 {
    std::env::var("HUBBUB_KILLS").ok().map_or(10, |kills| kills.parse().expect("HUBBUB_KILLS is a number"))
}

/// Returns each room's members, owner first. Each user is in about five rooms, and each room has twelve or thirteen users.
fn members() -> Vec<Vec<usize>> {
    let is_in = |room: usize, user: usize| (0..5).any(|k| (user * (2 * k + 1) + k * 3) % ROOMS == room);
    let mut rooms: Vec<Vec<usize>> = (0..ROOMS).map(|room| (0..USERS).filter(|user| is_in(room, *user)).collect()).collect();
    if !rooms[0].contains(&KICKED_USER) {
        rooms[0].push(KICKED_USER);
    }
    rooms
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kills_do_not_lose_duplicate_or_reorder_acknowledged_events() {
    let folder = tempfile::tempdir().unwrap();
    let history = folder.path().join("history");
    let keys = process::unbounded_keys();
    let binary = Path::new(env!("CARGO_BIN_EXE_hubbub"));
    let mut node = Process::start(binary, &folder.path().join("node"), &keys, None).await.unwrap();
    let target = node.target();
    let clock = Clock::start();
    let users = users::sign_up(target, Some(0), "killed", USERS as u32, &|_| {}).await.unwrap();
    let clients: Vec<_> = users.iter().enumerate().map(|(n, user)| Arc::new(start_client(n, user, target, clock, &history))).collect();
    let mut harness = Recorder::harness(&history).unwrap();
    harness.write(clock.now_us(), &Entry::Plan { fault: "kill -9".into(), times: kills() });

    let rooms = create_rooms(&users, &clients).await;
    let shared = Arc::new(Shared { stop: AtomicBool::new(false), acks: watch::Sender::new(0) });
    let mut posters = Vec::new();
    for (n, client) in clients.iter().enumerate() {
        let own_rooms: Vec<_> =
            rooms.iter().filter(|(room, members)| members.contains(&n) && (n != KICKED_USER || *room != rooms[0].0)).collect();
        let own_rooms = own_rooms.into_iter().map(|(room, _)| *room).collect();
        posters.push(tokio::spawn(post_loop(Arc::clone(client), n, own_rooms, Arc::clone(&shared))));
    }
    let owner = Arc::clone(&clients[rooms[0].1[0]]);
    posters.push(tokio::spawn(kick_and_reinvite(owner, rooms[0].0, users[KICKED_USER].tokens.user, Arc::clone(&shared))));

    let mut acks = shared.acks.subscribe();
    for kill in 0..kills() {
        let due = *acks.borrow() + ACKS_PER_KILL;
        let started = Instant::now();
        let reached = tokio::time::timeout(Duration::from_secs(120), acks.wait_for(|acks| *acks >= due)).await;
        reached.expect("the posts between two kills are acknowledged within two minutes").unwrap();
        let uptime = started.elapsed();
        node.kill().unwrap();
        harness.write(clock.now_us(), &Entry::Fault { fault: "kill -9".into() });
        let downtime = node.restart().await.unwrap();
        eprintln!("kill {}: after {uptime:.1?}, ready again in {downtime:.1?}", kill + 1);
    }
    shared.stop.store(true, Ordering::Relaxed);
    for poster in posters {
        poster.await.unwrap();
    }

    let mut audited = Vec::new();
    for (room, members) in &rooms {
        audited.push(AuditTarget { room: *room, reader: users[members[0]].fresh_api(target).await.unwrap() });
    }
    let heads = audit::write(&audited, clock, &mut harness).await.unwrap();
    for client in &clients {
        let heads = heads.clone();
        let is_caught_up = move |core: &Core| {
            core.unanswered() == 0 && heads.iter().all(|(room, head)| core.room(*room).is_none_or(|log| log.last_seq() == *head))
        };
        tokio::time::timeout(Duration::from_secs(120), client.wait_until(is_caught_up)).await.expect("every client catches up").unwrap();
    }
    for client in clients {
        Arc::into_inner(client).expect("no other reference to the client exists").end().await.unwrap();
    }
    harness.finish().unwrap();

    let verdict = check::check(&Run::read(&history).unwrap(), Tolerances::default());
    eprintln!("{verdict}");
    assert!(verdict.is_clean(), "{verdict}\nthe history is in {}\n{}", folder.keep().display(), node.log_tail());
    assert!(verdict.acked as u64 >= ACKS_PER_KILL * u64::from(kills()));
}

fn start_client(n: usize, user: &TestUser, target: Target, clock: Clock, history: &Path) -> Client {
    let mut settings = user.settings(Target { source: Some(users::source(0, n as u32)), ..target });
    settings.reconnect_max = Duration::from_millis(100);
    settings.format = if n.is_multiple_of(2) { Format::Json } else { Format::MessagePack };
    let recorder = Recorder::device(history, user.tokens.user, user.device).unwrap();
    Client::start(settings, clock, recorder)
}

async fn create_rooms(users: &[TestUser], clients: &[Arc<Client>]) -> Vec<(RoomId, Vec<usize>)> {
    let mut rooms = Vec::new();
    for (number, members) in members().into_iter().enumerate() {
        let others = members[1..].iter().map(|n| users[*n].tokens.user).collect();
        let room = clients[members[0]].create_group(&format!("room {number}"), others).await.unwrap();
        for n in &members {
            clients[*n].wait_until(move |core| core.last_seq(room) >= 1).await.unwrap();
        }
        rooms.push((room, members));
    }
    rooms
}

/// Keeps three requests in flight: mostly posts, with an occasional edit, reaction or page read.
async fn post_loop(client: Arc<Client>, n: usize, rooms: Vec<RoomId>, shared: Arc<Shared>) {
    let mut last_post: Option<(RoomId, u64)> = None;
    let mut round = n;
    while !shared.stop.load(Ordering::Relaxed) {
        let room = rooms[round % rooms.len()];
        let mut in_flight = Vec::new();
        for step in 0..3 {
            let command = match (last_post, (round + step) % 7) {
                (Some((at, target)), 3) if at == room => {
                    RoomCommand::Edit { target, text: format!("{n} changed it in turn {round} {CANARY}") }
                }
                (Some((at, target)), 5) if at == room => RoomCommand::React { target, emoji: "👍".into(), on: round.is_multiple_of(2) },
                _ => RoomCommand::Post { text: format!("{n} says {round}.{step} {CANARY}"), reply: None, origin: None },
            };
            let is_post = matches!(command, RoomCommand::Post { .. });
            in_flight.push((is_post, client.submit(room, command).await.unwrap()));
        }
        for (is_post, response) in in_flight {
            let outcome = response.await.unwrap();
            if let loadtest::client::Outcome::Committed { seq: Some(seq) } = outcome {
                shared.acks.send_modify(|acks| *acks += 1);
                last_post = if is_post { Some((room, seq)) } else { last_post };
            }
        }
        if round.is_multiple_of(5) {
            client.page(PageRequest { room, before: None, after: None, limit: Some(20) }).await.unwrap();
        }
        round += 1;
    }
}

async fn kick_and_reinvite(owner: Arc<Client>, room: RoomId, user: schema::UserId, shared: Arc<Shared>) {
    while !shared.stop.load(Ordering::Relaxed) {
        owner.request(room, RoomCommand::Kick { user }).await.unwrap();
        owner.post(room, "they are gone").await.unwrap();
        owner.request(room, RoomCommand::Invite { user }).await.unwrap();
        owner.post(room, "they are back").await.unwrap();
    }
}
