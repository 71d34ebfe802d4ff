//! Measures message latency between pairs of users, each pair in its own room. Posts are evenly spaced, and latency runs from the scheduled
//! time to delivery. It uses two rates: one that keeps the CPU 30 % busy, and 30 % of the node's batched capacity.
//!
//! Two baselines run at the same rate. An echo server with only the node's listener and I/O workers shows how much the chat logic, the
//! journal and its sync add. A bare write and sync shows the disk's share.
//!
//! The node and the echo server use the first CPU. The harness busy-polls on the last, so that its timing is exact.

use std::fs::File;
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};

use super::{Error, Measurement, Options, TEXT, fan_out};
use crate::client::{Target, frame};
use crate::counting::adapter::{Adapter, Kind};
use crate::counting::{Arrival, Clients, Connection, Transport, Wait, now_us};
use crate::measure::Latencies;
use crate::peers::Server;
use crate::process::{Process, free_address};

pub(crate) const PAIRS: usize = 50;
/// Posts in flight per pair while the capacity is measured.
const IN_FLIGHT: usize = 8;
const TARGET_LOAD: f64 = 0.3;
/// Iterations of the search for the rate that causes `TARGET_LOAD`.
const CALIBRATION_ROUNDS: usize = 4;
/// The CPU share below which the server is idle. The store's background work after the capacity run would distort the latencies.
const IDLE_CPU_SHARE: f64 = 0.08;
/// With this padding, an echo is as long as a delivery on the wire.
const ECHO_PADDING: usize = 178;
const IDLE_SAMPLES_MAX: u32 = 60;
const IDLE_SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

/// The echo server's process.
pub struct Echo {
    address: SocketAddr,
    _server: Server,
}

impl Echo {
    pub fn start(options: &Options, folder: &Path, cpus: &[usize]) -> Result<Self, Error> {
        let program = options.echo.clone().unwrap_or_else(|| options.server.with_file_name("examples").join("echo"));
        ensure!(
            program.exists(),
            "no echo server at {}; build it with `cargo build --release --example echo` or pass --echo",
            program.display()
        );
        let address = free_address()?;
        let mut command = Command::new(std::path::absolute(program)?);
        command.arg(address.to_string());
        let server = Server::start(command, folder, cpus, address, String::new())?;
        Ok(Self { address, _server: server })
    }
}

/// The senders and readers of one system under test: the node or the echo server.
pub(crate) struct LatencyLoad(Clients);

/// `folder` must be on the disk that the node writes to.
pub async fn measure(node: &Process, echo: &Echo, folder: &Path, seconds: u64) -> Result<Vec<Measurement>, Error> {
    let mut node_load = connect_pairs(node, "pair", [node.target(); 2]).await?;
    let capacity = node_load.capacity()?;
    let rates = node_load.rates(capacity, async || Ok(node.cpu_us()?)).await?;
    let duration = Duration::from_secs(seconds);
    let mut echo_load = connect_echo(echo)?;
    let mut results = Vec::new();
    for (name, per_second) in rates {
        let (latencies, echo_latencies) = measure_alternately(&mut node_load, &mut echo_load, per_second, duration)?;
        let fsync = measure_fsync(&folder.join("synced"), per_second, duration)?;
        let detail = format!(
            "{} posts of 128 B in {PAIRS} pairs at {per_second:.0}/s on one core (batched capacity {capacity:.0}/s): {}; echo at \
             that rate: {}; disk only: {}",
            latencies.count(),
            format_percentiles(&latencies),
            format_percentiles(&echo_latencies),
            format_percentiles(&fsync)
        );
        let ratio = |quantile: f64| latencies.ms(quantile) / echo_latencies.ms(quantile).max(0.001);
        results.extend([
            Measurement::new(format!("message to another at {name}"), latencies.ms(0.99), "ms p99", detail),
            Measurement::new(format!("message over echo at {name}, p50"), ratio(0.5), "×", String::new()),
            Measurement::new(format!("message over echo at {name}, p99"), ratio(0.99), "×", String::new()),
        ]);
    }
    Ok(results)
}

/// Alternates between the two loads, so that other activity on the machine affects both.
pub(crate) fn measure_alternately(
    node_load: &mut LatencyLoad,
    echo_load: &mut LatencyLoad,
    per_second: f64,
    duration: Duration,
) -> Result<(Latencies, Latencies), Error> {
    let mut both = (Latencies::default(), Latencies::default());
    for _ in 0..2 {
        both.0.merge(&node_load.open_loop(per_second, duration / 2)?);
        both.1.merge(&echo_load.open_loop(per_second, duration / 2)?);
    }
    Ok(both)
}

/// Measures the disk's share of the latency, stalls included: writes and syncs the same data at the same rate, batching what is due.
fn measure_fsync(file: &Path, per_second: f64, duration: Duration) -> Result<Latencies, Error> {
    let mut file = File::create(file)?;
    let mut latencies = Latencies::default();
    let started = Instant::now();
    let mut done = 0;
    while started.elapsed() < duration {
        let due = (started.elapsed().as_secs_f64() * per_second) as u64;
        if due > done {
            file.write_all(&TEXT.as_bytes().repeat((due - done) as usize))?;
            file.sync_data()?;
            let now = started.elapsed();
            for n in done..due {
                latencies.record(now.saturating_sub(Duration::from_secs_f64((n + 1) as f64 / per_second)).as_micros() as u64);
            }
            done = due;
        }
        std::hint::spin_loop();
    }
    Ok(latencies)
}

/// Waits until the server uses almost no CPU.
async fn wait_until_idle(cpu_us: impl AsyncFn() -> Result<u64, Error>) -> Result<(), Error> {
    for _ in 0..IDLE_SAMPLES_MAX {
        let started = Instant::now();
        let before = cpu_us().await?;
        tokio::time::sleep(IDLE_SAMPLE_INTERVAL).await;
        if ((cpu_us().await? - before) as f64) < started.elapsed().as_micros() as f64 * IDLE_CPU_SHARE {
            return Ok(());
        }
    }
    bail!("the nodes did not become idle within {} s", (IDLE_SAMPLE_INTERVAL * IDLE_SAMPLES_MAX).as_secs())
}

pub(crate) fn format_percentiles(latencies: &Latencies) -> String {
    let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|quantile| latencies.ms(quantile));
    format!("p50 {p50:.2} p99 {p99:.2} p99.9 {p999:.2} ms")
}

/// `targets` are the senders' node and the recipients' node.
pub(crate) async fn connect_pairs(node: &Process, prefix: &str, targets: [Target; 2]) -> Result<LatencyLoad, Error> {
    let mut clients = fan_out::connect(node, prefix, (PAIRS, 2), |member| targets[member % 2]).await?;
    clients.ledger.times_authors = false;
    Ok(LatencyLoad(clients))
}

/// Each sender is the only member of its room.
pub(crate) fn connect_echo(echo: &Echo) -> Result<LatencyLoad, Error> {
    let target = Target::new(echo.address);
    let join = move |member, _| Connection::open(target.with_source(0, member), Transport::Node);
    let adapter = Adapter::peer((PAIRS, 1), join, |_| Kind::Event(None), |out, _, text| frame::write_text(out, text.as_bytes()));
    let mut clients = Clients::new(adapter)?;
    clients.ledger.padding = ECHO_PADDING;
    clients.join(0..PAIRS)?;
    Ok(LatencyLoad(clients))
}

impl LatencyLoad {
    /// Returns the messages per second when each arrival triggers the next send.
    pub fn capacity(&mut self) -> Result<f64, Error> {
        let started = Instant::now();
        Ok(self.0.closed_loop(IN_FLIGHT, Duration::from_secs(2))?.offered as f64 / started.elapsed().as_secs_f64())
    }

    /// Returns the named message rates at which to measure latency. `cpu_us` returns the CPU time of all server processes.
    pub async fn rates(&mut self, capacity: f64, cpu_us: impl AsyncFn() -> Result<u64, Error>) -> Result<[(&'static str, f64); 2], Error> {
        wait_until_idle(&cpu_us).await?;
        Ok([("30 % load", self.calibrate_rate(capacity, cpu_us).await?), ("30 % of what batches carry", capacity * TARGET_LOAD)])
    }

    /// Searches for the rate that keeps one CPU busy for `TARGET_LOAD` of the time. Batching makes messages cheaper at higher rates, so
    /// this rate is not a fixed share of the capacity.
    async fn calibrate_rate(&mut self, capacity: f64, cpu_us: impl AsyncFn() -> Result<u64, Error>) -> Result<f64, Error> {
        let mut per_second = capacity * TARGET_LOAD / 3.0;
        for _ in 0..CALIBRATION_ROUNDS {
            let started = Instant::now();
            let before = cpu_us().await?;
            self.open_loop(per_second, Duration::from_secs(1))?;
            let share = (cpu_us().await? - before) as f64 / started.elapsed().as_micros() as f64;
            per_second *= (TARGET_LOAD / share).clamp(0.2, 5.0);
        }
        Ok(per_second)
    }

    /// Sends at even intervals regardless of arrivals. Returns the latencies from the scheduled times.
    fn open_loop(&mut self, per_second: f64, duration: Duration) -> Result<Latencies, Error> {
        let arrivals = (0..).map(|n: usize| Arrival { at: Duration::from_secs_f64(n as f64 / per_second), room: n % PAIRS });
        self.0.open_loop(now_us(), arrivals.take_while(|arrival| arrival.at < duration), Wait::Spin)?;
        Ok(self.0.finish()?.deliveries)
    }
}
