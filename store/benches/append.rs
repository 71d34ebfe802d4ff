//! Prints the durable throughput and append latency of the embedded store: 256 slots with one append in flight each, and blocks of 1, 32
//! and 128 events of 200 bytes. Each case runs with and without a projected row per event, directly and over an in-process socket.
//!
//! `cargo bench -p hubbub-store [seconds]`

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use store::remote::{Secret, Server, ServerConfig};
use store::{Append, Appended, Embedded, EmbeddedConfig, Journal, Records, Remote, RemoteConfig, Write};
use tokio::net::TcpListener;
use uuid::Uuid;

const SLOTS: u16 = 256;
const EVENT_BYTES: usize = 200;

#[derive(Clone, Copy)]
struct Load {
    events: usize,
    has_rows: bool,
    is_remote: bool,
    duration: Duration,
}

fn main() {
    let seconds = std::env::args().filter_map(|argument| argument.parse().ok()).next().unwrap_or(3);
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    println!(
        "{:>8} {:>6} {:>5} {:>10} {:>10} {:>8} {:>9} {:>9} {:>14}",
        "store", "block", "rows", "appends/s", "events/s", "MB/s", "p50 ms", "p99 ms", "CPU µs/append"
    );
    for has_rows in [false, true] {
        for events in [1, 32, 128] {
            for is_remote in [false, true] {
                let load = Load { events, has_rows, is_remote, duration: Duration::from_secs(seconds) };
                runtime.block_on(async {
                    let folder = tempfile::tempdir().expect("a directory is created");
                    let store = Arc::new(Embedded::open(folder.path(), EmbeddedConfig::default()).expect("the store opens"));
                    if is_remote {
                        let (server, remote) = serve_remote(store).await;
                        measure(Arc::new(remote), load).await;
                        server.stop().await;
                    } else {
                        measure(store, load).await;
                    }
                });
            }
        }
    }
}

async fn serve_remote(store: Arc<Embedded>) -> (Server, Remote) {
    let secret = Secret::new(&[7; 32]).expect("the secret is long enough");
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let server = Server::start(listener, store, ServerConfig::new(secret.clone())).expect("the server starts");
    let remote = Remote::open(RemoteConfig::new(server.address().to_string(), secret)).await.expect("the client connects");
    (server, remote)
}

async fn measure(store: Arc<impl Journal + Records>, load: Load) {
    let block = Bytes::from((0..load.events * EVENT_BYTES).map(|at| (at * 31 % 251) as u8).collect::<Vec<_>>());
    let started = Instant::now();
    let cpu = cpu_seconds();
    let slots: Vec<_> = (0..SLOTS).map(|slot| tokio::spawn(append_for(store.clone(), SlotId(slot), block.clone(), load))).collect();
    let mut latencies = Vec::new();
    for slot in slots {
        latencies.extend(slot.await.expect("the slot task finishes"));
    }
    let wall = started.elapsed().as_secs_f64();
    let cpu = cpu_seconds() - cpu;
    let appends = latencies.len() as f64;
    latencies.sort_unstable();
    let percentile_ms = |fraction: f64| latencies[((latencies.len() - 1) as f64 * fraction) as usize].as_secs_f64() * 1e3;
    let rate = appends / wall;
    let bytes = block.len() as f64;
    println!(
        "{:>8} {:>6} {:>5} {rate:>10.0} {:>10.0} {:>8.1} {:>9.2} {:>9.2} {:>14.1}",
        if load.is_remote { "remote" } else { "embedded" },
        load.events,
        if load.has_rows { "yes" } else { "no" },
        rate * load.events as f64,
        rate * bytes / 1e6,
        percentile_ms(0.5),
        percentile_ms(0.99),
        cpu * 1e6 / appends
    );
}

/// Returns the latency of each append. Rows are written concurrently with later appends, one batch at a time.
async fn append_for(store: Arc<impl Journal + Records>, slot: SlotId, block: Bytes, load: Load) -> Vec<Duration> {
    store.fence(slot, 1 << 16).await.expect("the fence succeeds");
    let started = Instant::now();
    let mut latencies = Vec::new();
    let mut rows = None::<tokio::task::JoinHandle<()>>;
    while started.elapsed() < load.duration {
        let head = latencies.len() as u64;
        let append = Append { slot, epoch: 1 << 16, head, batch: Uuid::from_u128(u128::from(head) + 1), block: block.clone() };
        let sent_at = Instant::now();
        assert_eq!(store.append(append).await.expect("the append succeeds"), Appended::Applied);
        latencies.push(sent_at.elapsed());
        if load.has_rows {
            if let Some(rows) = rows.take() {
                rows.await.expect("rows are written");
            }
            rows = Some(tokio::spawn(project(store.clone(), slot, head * load.events as u64, load.events, block.slice(..EVENT_BYTES))));
        }
    }
    if let Some(rows) = rows {
        rows.await.expect("rows are written");
    }
    latencies
}

async fn project(store: Arc<impl Records>, slot: SlotId, from: u64, events: usize, event: Bytes) {
    let row = |seq: u64| Write {
        key: Key::new(Table::History, &[&[7; 16], &slot.0.to_be_bytes()], &[&seq.to_be_bytes()]),
        stamp: seq,
        value: Some(event.clone()),
    };
    store.put_many((from..from + events as u64).map(row).collect()).await.expect("rows are written");
}

/// The user and system CPU time of all threads of this process.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let ticks = stat.rsplit(')').next().unwrap_or_default().split_whitespace().skip(11).take(2);
    ticks.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() / 100.0
}
