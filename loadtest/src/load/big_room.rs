//! A room of 10,000 connected members on one node. Measures the time from a post to its last delivery, and the frames per client while
//! 1,000 members type, 1,000 others react and all send receipts. Every member must get each reaction once and in order, and every receipt
//! must be correct.
//!
//! The node and the harness share all CPUs, so the times include the harness's reading of 10,000 sockets.

use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use bytes::BytesMut;
use schema::RoomId;
use schema::client::{ClientEvent, Delivered, Typing};
use schema::rest::Receipts;
use schema::wire::Format;

use super::{Error, Measurement, create_groups, create_users};
use crate::client::{Api, frame};
use crate::counting::{Clients, UNTRACKED_ID, Wait, now_us};
use crate::measure::own;
use crate::process::Process;
use crate::users::TestUser;

const POSTS: u64 = 40;
const TYPISTS: usize = 1_000;
/// Each of these users reacts once to the last message. The reactions are spread over all rounds.
const REACTORS: usize = 1_000;
const TICKS_PER_ROUND: u64 = 20;
/// The number of one-second rounds of typing notices and receipts.
const ROUNDS: u64 = 5;
/// Receipts are written to the store some time after they are sent.
const RECEIPTS_TIMEOUT: Duration = Duration::from_secs(60);

pub async fn measure(node: &Process, members: usize, files_max: u64) -> Result<Vec<Measurement>, Error> {
    ensure!((members as u64) + 200 < files_max, "{members} members need more open files than {files_max}: raise `ulimit -n`");
    let users = create_users(node, "member", members).await?;
    let room = create_groups(node, &users, &[(0..members).collect()]).await?[0];
    let mut clients = Clients::of_users(&[room], &users, |_| node.target())?;
    let cpu = node.cpu_us()?;
    (0..POSTS).try_for_each(|_| clients.post_and_wait(0, 0))?;
    let counts = clients.finish()?;
    let latencies = counts.completions;
    let cpu = (node.cpu_us()? - cpu) as f64 / counts.live as f64;
    let detail = format!(
        "from send to the last of {members} recipients, {POSTS} sequential posts, p90 {:.1} ms; {cpu:.2} CPU µs per delivery",
        latencies.ms(0.9)
    );
    let post = Measurement::new(format!("post in a room of {members}, p50"), latencies.ms(0.5), "ms", detail);
    Ok(vec![post, measure_activity(&mut clients, &users, node, room).await?])
}

/// Sends receipts, typing notices and reactions. Measures the frames per client and checks that every receipt is stored.
async fn measure_activity(clients: &mut Clients, users: &[TestUser], node: &Process, room: RoomId) -> Result<Measurement, Error> {
    // The head is a post. A room of this size starts with several events that are not.
    let head = clients.ledger.position(0, 0)?;
    let write = |out: &mut BytesMut, event| frame::write_event(out, Format::Json, &event);
    let node_us = node.cpu_us()?;
    let harness_us = own::cpu_us();
    let reactors = REACTORS.min(users.len());
    let ticks = ROUNDS * TICKS_PER_ROUND;
    let start_us = now_us();
    for tick in 0..ticks {
        for member in (0..users.len()).rev().take(reactors).skip(tick as usize).step_by(ticks as usize) {
            clients.send(member, |out| crate::counting::hubbub::write_react(out, UNTRACKED_ID, room, head, head, "👋"))?;
        }
        // Each tick serves a different subset of the users, so that every user acts once per round.
        for member in ((tick % TICKS_PER_ROUND) as usize..users.len()).step_by(TICKS_PER_ROUND as usize) {
            clients.send(member, |out| {
                // The receipts rise towards the head with each round.
                write(out, ClientEvent::Delivered(Delivered { room, seq: head - ROUNDS + tick / TICKS_PER_ROUND }));
                if member < TYPISTS {
                    write(out, ClientEvent::Typing(Typing { room, on: true }));
                }
            })?;
        }
        // A generator that is behind its schedule must still read.
        clients.run_until((start_us + (tick + 1) * 1_000_000 / TICKS_PER_ROUND).max(now_us() + 1000), Wait::Millisecond)?;
    }
    let reactions = (reactors * users.len()) as u64;
    clients.wait_until("the last reactions", |ledger| ledger.counts.live >= reactions)?;
    let seconds = (now_us() - start_us) as f64 / 1e6;
    let frame_count = clients.ledger.counts.messages;
    // A process whose CPU time is close to the elapsed time was the bottleneck.
    let [node_s, harness_s] = [node.cpu_us()? - node_us, own::cpu_us() - harness_us].map(|us| us as f64 / 1e6);
    for member in 0..users.len() {
        clients.send(member, |out| write(out, ClientEvent::Delivered(Delivered { room, seq: head })))?;
    }
    let api = Api::signed_in(node.target(), &users[0].tokens.access);
    let polling_since = Instant::now();
    let mut correct = 0;
    while correct < users.len() && polling_since.elapsed() < RECEIPTS_TIMEOUT {
        correct = count_receipts(&api, room, head).await?;
        clients.run_until(now_us() + 200_000, Wait::Millisecond)?;
    }
    let delivered = clients.finish()?.live;
    ensure!(delivered == reactions, "counted {delivered} reactions, expected {reactions}");
    ensure!(correct == users.len(), "of {} receipts {correct} are in the room's list after a minute", users.len());
    let per_client = frame_count as f64 / users.len() as f64 / seconds;
    let detail = format!(
        "{TYPISTS} typing and {} sending receipts for {ROUNDS} rounds, {reactors} reacting; all reactions delivered once and in \
         order after {seconds:.1} s (CPU: node {node_s:.1} s, harness {harness_s:.1} s); {correct} of {} receipts correct",
        users.len(),
        users.len()
    );
    Ok(Measurement::new("typing, receipts, reactions, presence there", per_client, "frames/s a client", detail))
}

/// Counts the members whose delivery receipt is at `head`.
async fn count_receipts(api: &Api, room: RoomId, head: u64) -> Result<usize, Error> {
    let mut count = 0;
    let mut cursor = None::<String>;
    loop {
        let after = cursor.map(|cursor| format!("&cursor={cursor}")).unwrap_or_default();
        let path = format!("/v1/rooms/{room}/receipts?limit=200{after}");
        let page: Receipts = api.call(hyper::Method::GET, &path, None).await.context("the receipts of the room")?;
        count += page.receipts.iter().filter(|receipt| receipt.delivered == head).count();
        cursor = page.cursor;
        if cursor.is_none() {
            return Ok(count);
        }
    }
}
