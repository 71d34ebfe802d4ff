//! The workers of a run and the coordinator's connections to them. A single worker is a thread of this process. Several workers are local
//! or remote processes, each with its own open-file limit. Losing a worker fails the run.

mod link;
mod worker;

use std::net::SocketAddr;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};

use super::job::{CoordinatorMessage, Job, WorkerMessage};
use crate::process::on_own_thread;
use crate::report::screen::counted;
use link::{Link, receive_all, send, send_all};
pub(crate) use worker::Reply;
pub use worker::join;
use worker::run_and_report;

/// The capacity of each channel. A worker sends about one message per second.
const QUEUE_MAX: usize = 64;
/// The run fails if no worker reports for this long. A worker may be silent for a while during its audit.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(600);
const LOCAL_START_TIMEOUT: Duration = Duration::from_secs(30);
const REMOTE_JOIN_TIMEOUT: Duration = Duration::from_secs(600);

/// The environment variable that passes the key to a local worker. On the command line, other users could read it.
pub(crate) const KEY_ENV: &str = "HUBBUB_BENCH_KEY";

/// How local workers run when there are several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WorkerKind {
    /// Each worker is a child process that runs this executable.
    Process,
    /// Each worker is a thread, for programs other than `hubbub-bench`.
    Thread,
}

/// Workers that are started manually, usually on other machines.
#[derive(Clone, Copy, Debug)]
pub struct RemoteWorkers {
    /// The address on which the coordinator accepts them.
    pub listen: SocketAddr,
    pub count: u32,
}

/// A worker's number and reply. `None` means that its connection has closed.
type Received = (u32, Option<Reply>);

pub(crate) struct Fleet {
    commands: Vec<mpsc::Sender<CoordinatorMessage>>,
    inbox: mpsc::Sender<Received>,
    messages: mpsc::Receiver<Received>,
    /// Indexed by worker; `None` for threads and remote workers. The processes are killed when the fleet is dropped.
    children: Vec<Option<Child>>,
}

/// The number and kind of a run's workers.
#[derive(Clone, Copy, Debug)]
pub struct WorkerOptions {
    /// The number of local workers.
    pub workers: u32,
    pub kind: WorkerKind,
    /// Additional remote workers.
    pub remote: Option<RemoteWorkers>,
}

impl WorkerOptions {
    pub fn total(&self) -> u32 {
        self.workers + self.remote.map_or(0, |remote| remote.count)
    }
}

impl Fleet {
    /// `job` builds the job for a worker number. `on_instruction` receives the instruction for starting remote workers.
    pub async fn start(options: WorkerOptions, job: impl Fn(u32) -> Job, on_instruction: impl FnOnce(String)) -> Result<Self> {
        let (inbox, messages) = mpsc::channel(QUEUE_MAX);
        let mut fleet = Self { commands: Vec::new(), inbox, messages, children: Vec::new() };
        if options.total() == 1 && options.remote.is_none() {
            fleet.add_thread(job(0));
            return Ok(fleet);
        }
        let mut listener = WorkerListener::open(options.remote.map(|remote| remote.listen)).await?;
        for worker in 0..options.workers {
            let child = match options.kind {
                WorkerKind::Process => Some(listener.start_process()?),
                WorkerKind::Thread => listener.start_thread(),
            };
            let link = listener.accept(LOCAL_START_TIMEOUT).await.context("a worker did not connect within 30 s")?;
            fleet.add_connected(link, job(worker), child).await?;
        }
        if let Some(RemoteWorkers { count, .. }) = options.remote {
            let WorkerListener { address, key, .. } = &listener;
            let key = if preset_key().is_some() { format!("\"${KEY_ENV}\"") } else { key.clone() };
            on_instruction(format!(
                "waiting for {}: start each with `hubbub-bench worker --coordinator {address} --key {key}`",
                counted(count, "worker")
            ));
            for joined in 0..count {
                let timed_out = || format!("only {joined} of {count} remote workers connected within {} s", REMOTE_JOIN_TIMEOUT.as_secs());
                let link = listener.accept(REMOTE_JOIN_TIMEOUT).await.with_context(timed_out)?;
                fleet.add_connected(link, job(options.workers + joined), None).await?;
            }
        }
        Ok(fleet)
    }

    fn add_thread(&mut self, job: Job) {
        let (outgoing, replies) = mpsc::channel(QUEUE_MAX);
        let commands = self.add(replies, None);
        on_own_thread(move || run_and_report(job, commands, outgoing));
    }

    /// Adds the worker that has joined at the other end of a link.
    async fn add_connected(&mut self, Link { reader, mut writer }: Link, job: Job, child: Option<Child>) -> Result<()> {
        send(&mut writer, &job).await.context("a worker disconnected before receiving its job")?;
        let (outgoing, replies) = mpsc::channel::<Reply>(QUEUE_MAX);
        tokio::spawn(send_all(self.add(replies, child), writer));
        tokio::spawn(async move {
            if let Err(error) = receive_all(reader, outgoing.clone()).await {
                outgoing.send(Err(format!("{error:#}"))).await.ok();
            }
        });
        Ok(())
    }

    /// Collects a new worker's replies up to its last one, and returns its commands.
    fn add(&mut self, mut replies: mpsc::Receiver<Reply>, child: Option<Child>) -> mpsc::Receiver<CoordinatorMessage> {
        let worker = self.workers();
        let inbox = self.inbox.clone();
        tokio::spawn(async move {
            loop {
                let reply = replies.recv().await;
                let continues = matches!(&reply, Some(Ok(message)) if !matches!(message, WorkerMessage::Done(_)));
                if inbox.send((worker, reply)).await.is_err() || !continues {
                    return;
                }
            }
        });
        let (sender, commands) = mpsc::channel(QUEUE_MAX);
        self.commands.push(sender);
        self.children.push(child);
        commands
    }

    pub fn workers(&self) -> u32 {
        self.commands.len() as u32
    }

    pub async fn broadcast(&mut self, command: &CoordinatorMessage) {
        for worker in &self.commands {
            // `receive` reports a disconnected worker.
            worker.send(command.clone()).await.ok();
        }
    }

    /// Waits for the next message from any worker. Cancel-safe.
    pub async fn receive(&mut self) -> Result<(u32, WorkerMessage)> {
        let message = timeout(SILENCE_TIMEOUT, self.messages.recv()).await.context("no worker has reported for ten minutes")?;
        match message.context("all workers have disconnected")? {
            (worker, Some(Err(reason))) => Err(anyhow!("worker {worker}: {reason}")),
            (worker, Some(Ok(message))) => Ok((worker, message)),
            (worker, None) => Err(self.disconnect_error(worker).await),
        }
    }

    async fn disconnect_error(&mut self, worker: u32) -> anyhow::Error {
        let child = self.children.get_mut(worker as usize).and_then(Option::as_mut);
        let cause = match child {
            Some(child) => {
                let process = child.id().map_or_else(String::new, |id| format!(" (process {id})"));
                let status = timeout(Duration::from_secs(1), child.wait()).await.ok().and_then(Result::ok);
                format!("{process} {}", status.map_or_else(|| "disconnected".to_owned(), |status: ExitStatus| format!("exited: {status}")))
            }
            None => " lost its connection to the coordinator".to_owned(),
        };
        anyhow!("worker {worker}{cause} during the run; its results are missing, so repeat the run")
    }
}

/// A key from the environment lets workers start before the coordinator.
fn preset_key() -> Option<String> {
    std::env::var(KEY_ENV).ok().filter(|key| !key.is_empty())
}

struct WorkerListener {
    listener: TcpListener,
    address: SocketAddr,
    key: String,
}

impl WorkerListener {
    async fn open(listen: Option<SocketAddr>) -> Result<Self> {
        let listen = listen.unwrap_or_else(|| ([127, 0, 0, 1], 0).into());
        let listener = TcpListener::bind(listen).await.with_context(|| format!("cannot listen for workers on {listen}"))?;
        let address = listener.local_addr()?;
        Ok(Self { listener, address, key: preset_key().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())) })
    }

    fn start_process(&self) -> Result<Child> {
        let mut command = Command::new(std::env::current_exe().context("cannot locate the hubbub-bench executable")?);
        command.args(["worker", "--coordinator", &self.address.to_string()]).env(KEY_ENV, &self.key);
        // A separate process group ensures that Ctrl-C reaches only the coordinator.
        command.stdin(Stdio::null()).kill_on_drop(true).process_group(0);
        command.spawn().context("cannot start a worker")
    }

    fn start_thread(&self) -> Option<Child> {
        let address = self.address;
        let key = self.key.clone();
        on_own_thread(move || async move { join(address, &key).await });
        None
    }

    /// Accepts the next worker of this run, rejecting other connections.
    async fn accept(&mut self, limit: Duration) -> Result<Link> {
        let deadline = Instant::now() + limit;
        loop {
            let (stream, _): (TcpStream, SocketAddr) = timeout_at(deadline, self.listener.accept()).await??;
            if let Ok(link) = Link::accept(stream, &self.key).await {
                return Ok(link);
            }
        }
    }
}
