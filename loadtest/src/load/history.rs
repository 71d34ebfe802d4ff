//! Measures history pages per CPU second: members read the last 50 messages of 128 B of one room over WebSocket, while one member posts ten
//! times a second. The cost includes the request, authorisation, the read, encoding and sending.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use bytes::BytesMut;
use schema::RoomId;
use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;
use tokio::sync::Semaphore;

use super::raw::{self, Counts, FrameSummary};
use super::{Error, Measurement, TEXT, create_groups, create_users, wait_until};
use crate::client::Target;
use crate::process::Process;
use crate::users::source;

const MEMBERS: usize = 50;
const PAGE_SIZE: u16 = 50;
/// Page requests in flight per member.
const IN_FLIGHT: usize = 4;
/// Each post changes the room's last page.
const POST_INTERVAL: Duration = Duration::from_millis(100);

/// A member who requests another page for each one received.
struct Pager {
    room: RoomId,
    head: AtomicU64,
    pages: AtomicU64,
    /// The size in bytes of the smallest page received.
    shortest: AtomicU64,
    request_permits: Semaphore,
}

pub async fn measure(node: &Process, seconds: u64) -> Result<Vec<Measurement>, Error> {
    let users = create_users(node, "reader", MEMBERS).await?;
    let room = create_groups(node.target(), &users, vec![(0..MEMBERS).collect()]).await?[0];
    let counts = Arc::new(Counts::default());
    let (mut readers, mut pagers, mut writers) = (Vec::new(), Vec::new(), Vec::new());
    for (number, user) in users.iter().enumerate() {
        let pager = Pager {
            room,
            head: AtomicU64::new(1),
            pages: AtomicU64::new(0),
            shortest: AtomicU64::new(u64::MAX),
            request_permits: Semaphore::new(0),
        };
        let (pager, from) = (Arc::new(pager), Target { source: Some(source(0, number as u32)), ..node.target() });
        let (reader, writer) = raw::open(from, user, Arc::clone(&counts)).await?;
        let shared = Arc::clone(&pager);
        readers.push(tokio::spawn(reader.run(move |summary| shared.on_frame(summary))));
        pagers.push(pager);
        writers.push(writer);
    }
    let mut writer = writers.remove(0);
    let mut posted = 0;
    for _ in 0..2 * PAGE_SIZE {
        post(&mut writer, &pagers[0], &mut posted).await?;
    }
    let (started, cpu) = (Instant::now(), node.cpu_us()?);
    let deadline = started + Duration::from_secs(seconds);
    let tasks: Vec<_> =
        pagers[1..].iter().zip(writers).map(|(pager, writer)| tokio::spawn(request_pages(writer, Arc::clone(pager), deadline))).collect();
    while Instant::now() < deadline {
        post(&mut writer, &pagers[0], &mut posted).await?;
        tokio::time::sleep(POST_INTERVAL).await;
    }
    let mut open_writers = Vec::new();
    for task in tasks {
        open_writers.push(task.await??);
    }
    let (cpu, elapsed) = (node.cpu_us()? - cpu, started.elapsed().as_secs_f64());
    super::wait_for_deliveries(&counts, posted * MEMBERS as u64).await?;
    ensure!(!readers.iter().any(tokio::task::JoinHandle::is_finished), "a connection was lost");
    readers.iter().for_each(tokio::task::JoinHandle::abort);
    drop(open_writers);
    let pages: u64 = pagers.iter().map(|pager| pager.pages.load(Ordering::Relaxed)).sum();
    let shortest = pagers[1..].iter().map(|pager| pager.shortest.load(Ordering::Relaxed)).min().unwrap_or(0);
    ensure!(shortest > u64::from(PAGE_SIZE) * TEXT.len() as u64, "a page of {shortest} bytes cannot hold {PAGE_SIZE} messages");
    let detail = format!(
        "{pages} pages in {elapsed:.1} s ({:.0}/s) of at least {shortest} bytes, {:.1} CPU µs each, {posted} concurrent posts",
        pages as f64 / elapsed,
        cpu as f64 / pages as f64
    );
    Ok(vec![Measurement::new(format!("history, last {PAGE_SIZE} of a hot room"), pages as f64 / cpu as f64 * 1e6, "reads/CPU s", detail)])
}

impl Pager {
    fn on_frame(&self, summary: FrameSummary) {
        match summary {
            FrameSummary::Delivered { seq, .. } => drop(self.head.fetch_max(seq, Ordering::Relaxed)),
            FrameSummary::Page { bytes } => {
                self.shortest.fetch_min(bytes as u64, Ordering::Relaxed);
                self.pages.fetch_add(1, Ordering::Relaxed);
                self.request_permits.add_permits(1);
            }
            _ => {}
        }
    }
}

/// Posts once and waits until the author has received the event.
async fn post(writer: &mut OwnedWriteHalf, author: &Pager, posted: &mut u64) -> Result<(), Error> {
    let (before, mut out) = (author.head.load(Ordering::Relaxed), BytesMut::new());
    *posted += 1;
    raw::write_post(&mut out, *posted as u32, author.room, before, TEXT);
    writer.write_all_buf(&mut out).await?;
    wait_until("a post", || author.head.load(Ordering::Relaxed) > before).await
}

/// Keeps `IN_FLIGHT` requests outstanding until the deadline and awaits the last page. Returns the writer to keep the connection open.
async fn request_pages(mut writer: OwnedWriteHalf, pager: Arc<Pager>, deadline: Instant) -> Result<OwnedWriteHalf, Error> {
    pager.request_permits.add_permits(IN_FLIGHT);
    let (mut requested, mut out) = (0u64, BytesMut::new());
    while Instant::now() < deadline {
        let Ok(permit) = tokio::time::timeout_at(deadline.into(), pager.request_permits.acquire()).await else { break };
        permit?.forget();
        for _ in 0..1 + pager.request_permits.forget_permits(IN_FLIGHT) {
            requested += 1;
            raw::write_history(&mut out, requested as u32, pager.room, PAGE_SIZE);
        }
        writer.write_all_buf(&mut out).await?;
    }
    wait_until("the last page", || pager.pages.load(Ordering::Relaxed) == requested).await?;
    Ok(writer)
}
