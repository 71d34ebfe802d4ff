//! A node with its data: fills it, runs the lines of a script on it, and measures what they cost.

use std::collections::HashMap;
use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::ClientEvent;
use schema::wire::Format;
use serde_json::{Value, json};

use super::cost::{Cost, Runs};
use super::operations::Operation;
use crate::client::Socket;
use crate::load::{Options, progress};
use crate::peers::usage::Snapshot;
use crate::process::{Key, Metrics, Process};
use crate::samples::{self, World};

const RUNS: usize = 3;
const CONCURRENT_REQUESTS: usize = 32;
const TIMEOUT: Duration = Duration::from_secs(120);
/// A request has ended when the node is quiet for this long.
const QUIET: Duration = Duration::from_millis(8);
/// Longer than the interval at which the node looks for jobs.
const QUIET_AFTER_JOBS: Duration = Duration::from_millis(1500);
const IDLE_CPU_MAX: Duration = Duration::from_millis(40);
const TOKEN_RENEWAL: Duration = Duration::from_secs(180);

pub struct Installation {
    node: Process,
    world: World,
    tokens_renewed: Instant,
    /// By caller.
    sockets: HashMap<String, Socket>,
    /// `{mock}`, the address of webhooks and of the assistant's model. It never responds.
    _mock: TcpListener,
}

impl Installation {
    pub async fn start(options: &Options, folder: &Path, keys: &[Key<'_>]) -> Result<Self> {
        let mock = TcpListener::bind("127.0.0.1:0")?;
        let address = mock.local_addr()?.to_string();
        let config: HashMap<String, toml::Table> = toml::from_str(&super::read("node.toml")?.replace("{mock}", &address))?;
        let mut keys = keys.to_vec();
        for (section, table) in &config {
            keys.extend(table.iter().map(|(key, value)| (section.as_str(), key.as_str(), value.to_string())));
        }
        if options.database.is_configured() {
            keys.extend(options.database.prepare(&options.server)?);
            let files = folder.join("files");
            std::fs::create_dir_all(&files)?;
            keys.push(("files", "dir", format!("{:?}", files.display().to_string())));
        }
        let node = Process::start(&options.server, folder, &keys, Some((0..options.processors).collect())).await?;
        let mut world = World::with_admin(&node).await?;
        world.values.insert("mock".to_owned(), address);
        for script in ["server.txt", "tenant.txt"] {
            world.run(&samples::read(&format!("{}/{script}", samples::FOLDER))?).await?;
        }
        Ok(Self { node, world, tokens_renewed: Instant::now(), sockets: HashMap::new(), _mock: mock })
    }

    /// A line that starts with `*count` runs `count × factor` times, with the number of each run as `{n}`.
    pub async fn fill(&mut self, script: &str, factor: usize) -> Result<()> {
        for line in script.lines() {
            let Some((count, line)) = line.strip_prefix('*').and_then(|rest| rest.split_once(' ')) else {
                self.world.run(line).await?;
                continue;
            };
            let count = count.parse::<usize>()? * factor;
            let bar = progress(line.split(' ').nth(2).unwrap_or_default(), count);
            let world = &self.world;
            let runs = stream::iter(0..count).map(|n| async move { world.run_line(&line.replace("{n}", &n.to_string())).await });
            let outcomes: Vec<_> = runs.buffer_unordered(CONCURRENT_REQUESTS).inspect(|_| bar.inc(1)).try_collect().await?;
            self.world.values.extend(outcomes.into_iter().flat_map(|(_, captured)| captured));
        }
        self.settle(QUIET_AFTER_JOBS).await?;
        self.renew_tokens().await
    }

    async fn renew_tokens(&mut self) -> Result<()> {
        self.tokens_renewed = Instant::now();
        self.world.run(&super::read("tokens.txt")?).await
    }

    /// The node's address and the captured values other than numbered ones, as JSON.
    pub fn description(&self) -> Result<String> {
        let values: HashMap<_, _> = self.world.values.iter().filter(|(name, _)| !name.contains(|c: char| c.is_ascii_digit())).collect();
        Ok(serde_json::to_string(&json!({ "url": format!("http://{}", self.world.target.node), "values": values }))?)
    }

    pub async fn measure(&mut self, operation: &Operation) -> Result<Runs> {
        if self.tokens_renewed.elapsed() > TOKEN_RENEWAL {
            self.renew_tokens().await?;
        }
        let quiet = if operation.is_final { QUIET_AFTER_JOBS } else { QUIET };
        let mut costs = Vec::new();
        for _ in 0..if operation.is_final { 1 } else { RUNS } {
            for step in &operation.steps {
                if step.is_measured {
                    costs.push(self.measure_line(&step.line, quiet).await?);
                } else {
                    self.run(&step.line).await?;
                }
            }
        }
        Ok(Runs(costs))
    }

    async fn measure_line(&mut self, line: &str, quiet: Duration) -> Result<Cost> {
        if let Some((caller, _)) = line.split_once(" WS ")
            && self.sockets.contains_key(caller)
        {
            // Discards the frames that earlier operations caused.
            self.run(&format!("{caller} WS ping {{}}")).await?;
        }
        self.settle(quiet).await?;
        let (reads_before, rows_before) = self.store_counts().await?;
        let before = self.usage()?;
        let bytes = self.run(line).await? as f64;
        let cpu_ms = self.settle(quiet).await?.since(&before).cpu_us as f64 / 1000.0;
        let (reads, rows) = self.store_counts().await?;
        Ok(Cost { cpu_ms, reads: reads - reads_before, rows: rows - rows_before, bytes })
    }

    /// Returns the bytes that the caller receives.
    async fn run(&mut self, line: &str) -> Result<usize> {
        if let Some((caller, request)) = line.split_once(" WS ") {
            return tokio::time::timeout(TIMEOUT, self.send_frame(caller, request)).await.with_context(|| line.to_owned())?;
        }
        let (bytes, captured) = self.world.run_line(line).await?;
        self.world.values.extend(captured);
        Ok(bytes)
    }

    /// `request` is a name and a JSON object. `hello` opens a new connection. A ping follows a request that has no response.
    async fn send_frame(&mut self, caller: &str, request: &str) -> Result<usize> {
        let (name, fields) = request.split_once(' ').context("expected a request's name and fields")?;
        let fields: Value = serde_json::from_str(&self.world.fill(fields))?;
        let id = rand::random_range(1..u32::MAX);
        let mut numbered = fields.clone();
        numbered["id"] = id.into();
        if name == "hello" {
            self.sockets.insert(caller.to_owned(), Socket::open(self.world.target, Format::Json).await?);
        }
        let socket = self.sockets.get_mut(caller).with_context(|| format!("{caller} has not sent hello"))?;
        match serde_json::from_value::<ClientEvent>(json!({ name: numbered })) {
            Ok(frame) => socket.push(&frame),
            Err(_) => {
                socket.push(&serde_json::from_value(json!({ name: fields }))?);
                socket.push(&ClientEvent::Ping(schema::client::Ping { id }));
            }
        }
        let mut bytes = 0;
        loop {
            let frame = json!(socket.next_event().await?);
            bytes += frame.to_string().len();
            if let Some(error) = frame.get("error") {
                bail!("{caller} {name}: {error}");
            }
            if frame.as_object().is_some_and(|frame| frame.values().any(|fields| fields["id"] == id)) {
                return Ok(bytes);
            }
        }
    }

    fn usage(&self) -> Result<Snapshot> {
        Snapshot::of_processes(&[self.node.pid()], self.node.cpu_us()?)
    }

    /// Waits until the node uses less than a tenth of a core, and less than `IDLE_CPU_MAX`, during `quiet`.
    async fn settle(&self, quiet: Duration) -> Result<Snapshot> {
        let started = Instant::now();
        let mut before = self.usage()?;
        loop {
            tokio::time::sleep(quiet).await;
            let now = self.usage()?;
            if Duration::from_micros(now.since(&before).cpu_us) < IDLE_CPU_MAX.min(quiet / 10) {
                return Ok(now);
            }
            ensure!(started.elapsed() < TIMEOUT, "the node was still busy after {} s", TIMEOUT.as_secs());
            before = now;
        }
    }

    /// The reads and the rows written so far. The embedded store's reads leave out the job queues, which are polled on a timer.
    async fn store_counts(&self) -> Result<(f64, f64)> {
        let metrics = Metrics::fetch(self.node.admin_address(), TIMEOUT).await?;
        let reads = metrics.series("hubbub_store_reads_total").filter(|(labels, _)| !labels.contains("\"job"));
        let statements = metrics.series("hubbub_store_statements_total").filter(|(labels, _)| labels.contains("read"));
        Ok((reads.chain(statements).map(|(_, count)| count).sum(), metrics.sum("hubbub_store_rows_total")))
    }
}
