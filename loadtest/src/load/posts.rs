//! Measures durable posts per second, and the acknowledgement latency at a steady rate. Every post must be acknowledged, and every delivery
//! is counted and checked for order. The node and the harness share all CPUs.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::{Buf, BytesMut};
use hdrhistogram::Histogram;
use schema::RoomId;
use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::raw::{self, Counts, FrameSummary};
use super::{Error, Measurement, TEXT};
use crate::client::Target;
use crate::users::{TestUser, source};

/// Maximum unanswered posts per connection.
const WINDOW: usize = 200;

pub struct Plan {
    pub name: String,
    /// Each room with the indexes of its members.
    pub rooms: Vec<(RoomId, Vec<usize>)>,
    pub pace: Pace,
    pub seconds: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// Closed loop: a post is sent whenever a response arrives.
    Closed,
    /// Open loop: a fixed total rate, regardless of responses. Latency counts from the scheduled time.
    Open { posts_per_second: u64 },
}

/// The posting schedule of one connection.
#[derive(Clone, Copy)]
struct Schedule {
    started: Instant,
    deadline: Instant,
    /// With `None`, a post is due whenever the window has room.
    interval: Option<Duration>,
}

impl Schedule {
    /// Returns the time at which post `n` (from 0) is due, or `None` if that is past the deadline.
    fn due(&self, n: u64, now: Instant) -> Option<Instant> {
        let due = self.interval.map_or(now, |interval| self.started + interval.mul_f64(n as f64));
        Some(due).filter(|due| *due < self.deadline)
    }
}

struct PosterResult {
    sent: u64,
    latency_us: Histogram<u64>,
    reader: JoinHandle<crate::client::Error>,
    /// Dropping the writer would close the connection before the last delivery.
    writer: OwnedWriteHalf,
}

pub struct PostResults {
    pub acked: u64,
    pub per_second: f64,
    /// The median acknowledgement latency.
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub detail: String,
}

pub async fn measure(target: Target, users: &[TestUser], plan: Plan) -> Result<Measurement, Error> {
    let (name, pace) = (plan.name.clone(), plan.pace);
    let PostResults { per_second, p50_ms, p99_ms, detail, .. } = run(target, users, plan).await?;
    Ok(match pace {
        Pace::Closed => {
            let detail = format!("{detail}, {WINDOW} in flight each, ack p50 {p50_ms:.1} ms p99 {p99_ms:.1} ms");
            Measurement::new(name, per_second, "acked posts/s", detail)
        }
        Pace::Open { posts_per_second } => {
            Measurement::new(name, p99_ms, "ms p99", format!("{detail}, {posts_per_second}/s intended, ack p50 {p50_ms:.1} ms"))
        }
    })
}

/// Runs the plan and counts every delivery. Fails if anything is refused, lost or out of sequence.
pub async fn run(target: Target, users: &[TestUser], plan: Plan) -> Result<PostResults, Error> {
    let counts = Arc::new(Counts::default());
    // All users connect before the first post, so that every member must receive every post.
    let mut opened = Vec::new();
    for (number, user) in users.iter().enumerate() {
        let from = Target { source: Some(source(0, number as u32)), ..target };
        opened.push(raw::open(from, user, Arc::clone(&counts)).await?);
    }
    let (started, connections) = (Instant::now(), opened.len() as u64);
    let interval = match plan.pace {
        Pace::Closed => None,
        Pace::Open { posts_per_second } => Some(Duration::from_secs(connections).div_f64(posts_per_second as f64)),
    };
    let schedule = Schedule { started, deadline: started + Duration::from_secs(plan.seconds), interval };
    let posters = opened.into_iter().enumerate().map(|(number, (reader, writer))| {
        let posts_in = |members: &[usize]| members[0] == number || plan.rooms.len() == 1;
        let own_rooms = plan.rooms.iter().filter(|(_, members)| posts_in(members)).map(|(room, _)| *room).collect();
        tokio::spawn(post(reader, writer, own_rooms, schedule))
    });
    let posters: Vec<_> = posters.collect();
    let members: u64 = plan.rooms.iter().map(|(_, members)| members.len() as u64).sum::<u64>() / plan.rooms.len() as u64;
    let (mut sent, mut latency_us) = (0, Histogram::<u64>::new(3)?);
    let mut connections = Vec::new();
    for poster in posters {
        let posted = poster.await??;
        sent += posted.sent;
        latency_us.add(&posted.latency_us)?;
        connections.push((posted.reader, posted.writer));
    }
    let seconds = started.elapsed().as_secs_f64();
    super::wait_for_deliveries(&counts, sent * members).await?;
    connections.iter().for_each(|(reader, _)| reader.abort());
    super::check_counts(&counts, sent * members)?;
    Ok(PostResults {
        acked: sent,
        per_second: sent as f64 / seconds,
        p50_ms: latency_us.value_at_quantile(0.5) as f64 / 1000.0,
        p99_ms: latency_us.value_at_quantile(0.99) as f64 / 1000.0,
        detail: format!("{sent} posts of 128 B in {seconds:.1} s, {} connections, {} deliveries", users.len(), sent * members),
    })
}

/// Posts until the schedule ends, then waits for the last response. The reader keeps running.
async fn post(reader: raw::Reader, mut writer: OwnedWriteHalf, rooms: Vec<RoomId>, schedule: Schedule) -> Result<PosterResult, Error> {
    let heads: Arc<HashMap<RoomId, AtomicU64>> = Arc::new(rooms.iter().map(|room| (*room, AtomicU64::new(reader.head(*room)))).collect());
    let shared_heads = Arc::clone(&heads);
    let (acks, mut acked) = mpsc::unbounded_channel();
    let reader = tokio::spawn(reader.run(move |summary| match summary {
        FrameSummary::Acked { id } => drop(acks.send(Ok(id))),
        FrameSummary::Refused { id } => drop(acks.send(Err(id))),
        FrameSummary::Delivered { room, seq } => {
            if let Some(head) = shared_heads.get(&room) {
                head.store(seq, Ordering::Relaxed);
            }
        }
        FrameSummary::Page { .. } | FrameSummary::Behind | FrameSummary::Told | FrameSummary::Other => {}
    }));
    let (mut sent, mut latency_us) = (0, Histogram::new(3)?);
    let mut intended_at = vec![Instant::now(); WINDOW];
    let mut free: Vec<u32> = (0..WINDOW as u32).collect();
    let mut out = BytesMut::new();
    while !rooms.is_empty() {
        let now = Instant::now();
        while let Some(index) = free.last().copied()
            && let Some(due) = schedule.due(sent, now).filter(|due| *due <= now)
        {
            free.pop();
            let room = rooms[sent as usize % rooms.len()];
            raw::write_post(&mut out, index + 1, room, heads[&room].load(Ordering::Relaxed), TEXT);
            intended_at[index as usize] = due;
            sent += 1;
        }
        while out.has_remaining() {
            writer.write_buf(&mut out).await?;
        }
        let mut next = match schedule.due(sent, now) {
            None if free.len() == WINDOW => break,
            Some(due) if !free.is_empty() => tokio::time::timeout_at(due.into(), acked.recv()).await.unwrap_or(None),
            _ => acked.recv().await,
        };
        while let Some(response) = next {
            let index = response.map_err(|id| anyhow::anyhow!("post {id} was refused"))? - 1;
            latency_us.record(intended_at[index as usize].elapsed().as_micros() as u64)?;
            free.push(index);
            next = acked.try_recv().ok();
        }
        anyhow::ensure!(!reader.is_finished(), "a connection was lost: {}", super::exit_reason(reader).await);
    }
    Ok(PosterResult { sent, latency_us, reader, writer })
}
