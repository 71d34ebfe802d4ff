//! A node on a real database: the documented statement cost of each user action, and backups. The tests run only on request, with
//! `HUBBUB_CQL` naming a database node; `cargo xtask test --only cassandra` starts one.

mod backup;
mod release;
mod restore;
mod snapshot;

use std::future::Future;
use std::path::Path;

use loadtest::client::{Api, Client, PageRequest, Target};
use loadtest::cluster::Database;
use loadtest::history::{Clock, Recorder};
use loadtest::process::{self, Process};
use loadtest::users::{self, TestUser};
use schema::RoomId;
use schema::client::RoomCommand;

const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");
/// Runs of each action, so that the node's background work can be factored out.
const RUNS: u64 = 10;
const KINDS: [&str; 3] = ["conditional", "serial_read", "read"];
/// Only ends a test that hangs.
const GAUGE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(300);

struct StatementMeter {
    node: Process,
    author: Client,
    room: RoomId,
}

async fn statement_counts(node: &Process) -> [u64; 3] {
    let mut counts = [0; 3];
    for (count, kind) in counts.iter_mut().zip(KINDS) {
        *count = node.metric(&format!("hubbub_store_statements_total{{kind=\"{kind}\"}}")).await.unwrap() as u64;
    }
    counts
}

/// The counts once they have stopped rising: feed consumers react to earlier actions.
async fn settled_counts(node: &Process) -> [u64; 3] {
    let mut counts = statement_counts(node).await;
    loop {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await; // poll
        let now = statement_counts(node).await;
        if std::mem::replace(&mut counts, now) == now {
            return now;
        }
    }
}

async fn wait_for_gauge(node: &Process, gauge: &str, condition: fn(f64) -> bool) {
    let started = std::time::Instant::now();
    while !condition(node.metric(gauge).await.unwrap()) {
        assert!(started.elapsed() < GAUGE_TIMEOUT, "timed out waiting for {gauge}");
        tokio::time::sleep(std::time::Duration::from_millis(50)).await; // poll
    }
}

impl StatementMeter {
    /// Runs the action `RUNS` times and checks it against `budget`, which is in the order of `KINDS`. Background work only ever adds
    /// statements, so the cheapest run shows the action's own cost. Returns the cost of every run.
    async fn assert_cost<F: Future<Output = ()>>(&self, name: &str, budget: [u64; 3], action: impl Fn(u64) -> F) -> Vec<[u64; 3]> {
        self.assert_prepared_cost(name, budget, async |n| n, action).await
    }

    /// Like `assert_cost`, but `prepare` first turns the run's number into the action's argument. Its statements are not counted.
    async fn assert_prepared_cost<F: Future<Output = ()>>(
        &self,
        name: &str,
        budget: [u64; 3],
        prepare: impl AsyncFn(u64) -> u64,
        action: impl Fn(u64) -> F,
    ) -> Vec<[u64; 3]> {
        let mut runs: Vec<[u64; 3]> = Vec::new();
        for n in 0..RUNS {
            let argument = prepare(n).await;
            let before = settled_counts(&self.node).await;
            action(argument).await;
            let after = statement_counts(&self.node).await;
            runs.push(std::array::from_fn(|kind| after[kind] - before[kind]));
        }
        let cost: [u64; 3] = std::array::from_fn(|kind| runs.iter().map(|run| run[kind]).min().unwrap());
        println!("{name}: {cost:?} {KINDS:?}");
        assert!(
            cost.iter().zip(budget).all(|(cost, budget)| *cost <= budget),
            "{name} costs {cost:?} of {KINDS:?}, and may cost {budget:?}"
        );
        runs
    }

    /// Checks each change to the message that `message` names. `lookup_reads` is what reading that message costs a feed consumer.
    async fn assert_change_costs(&self, kind: &str, lookup_reads: u64, message: impl AsyncFn(u64) -> u64) {
        let assert_reads = async |change: &str, reads: u64, command: fn(u64) -> RoomCommand| {
            let name = format!("{change} {kind}");
            self.assert_prepared_cost(&name, [1, 0, reads], &message, |target| self.submit(command(target))).await;
        };
        assert_reads("editing", lookup_reads, |target| RoomCommand::Edit { target, text: "edited".into() }).await;
        assert_reads("reacting to", lookup_reads, |target| RoomCommand::React { target, emoji: "👍".into(), on: true }).await;
        assert_reads("pinning", 0, |target| RoomCommand::Pin { target, on: true }).await;
        // One more read finds the message's thread.
        assert_reads("deleting", lookup_reads + 1, |target| RoomCommand::Delete { target, reason: None }).await;
    }

    async fn post(&self, n: u64) -> u64 {
        self.author.post(self.room, format!("message {n}")).await.unwrap().unwrap()
    }

    async fn submit(&self, command: RoomCommand) {
        self.author.request(self.room, command).await.unwrap();
    }
}

async fn connect(target: Target, user: &TestUser) -> Client {
    let client = Client::start(user.settings(target), Clock::start(), Recorder::disabled());
    client.wait_until(loadtest::client::Core::is_ready).await.unwrap();
    client
}

/// Starts a node with its own keyspace.
async fn start_node(folder: &Path, extra_keys: &[process::Key<'static>]) -> Process {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let database = Database { contact_points: points.split(',').map(str::to_owned).collect(), processes: Vec::new() };
    let mut keys = process::unbounded_keys();
    keys.extend_from_slice(extra_keys);
    keys.extend(database.prepare(Path::new(BINARY)).unwrap());
    Process::start(Path::new(BINARY), folder, &keys, None).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_actions_stay_within_their_statement_budgets() {
    let folder = tempfile::tempdir().unwrap();
    // Canary messages would keep the journal's tail from emptying.
    let node = start_node(folder.path(), &[("canary", "every_ms", "0".to_owned())]).await;
    let target = node.target();
    let users = users::sign_up(target, None, "person", 3, &|_| {}).await.unwrap();
    // Each feed consumer's start-up scan reads every slot once, which must not be counted below.
    wait_for_gauge(&node, "hubbub_feed_pending_scans", |scans| scans <= 0.0).await;
    let author = connect(target, &users[0]).await;
    let room = author.create_group("a room", users[1..].iter().map(|user| user.settings(target).user).collect()).await.unwrap();
    let meter = StatementMeter { node, author, room };
    // The gauge is sampled once a second, so the wait for projection below could otherwise see its initial zero.
    wait_for_gauge(&meter.node, "hubbub_actors_tail_bytes", |bytes| bytes > 0.0).await;
    let mut posted = Vec::new();
    for n in 0..RUNS {
        posted.push(meter.post(n).await);
    }
    let posts = meter
        .assert_cost("a message", [1, 0, 0], |n| meter.submit(RoomCommand::Post { text: format!("again {n}"), reply: None, origin: None }))
        .await;
    let at_budget = posts.iter().filter(|cost| **cost == [1, 0, 0]).count();
    assert!(at_budget * 2 >= posts.len(), "most posts cost more than one append: {posts:?}");
    // A projected message takes one read for its row and one for the room's retention floor. A new one is still in the journal's tail.
    wait_for_gauge(&meter.node, "hubbub_actors_tail_bytes", |bytes| bytes <= 0.0).await;
    meter.assert_change_costs("a projected message", 2, async |n| posted[n as usize]).await;
    meter.assert_change_costs("a new message", 0, async |n| meter.post(n).await).await;
    // The remaining budgets must hold without the help of the tail.
    wait_for_gauge(&meter.node, "hubbub_actors_tail_bytes", |bytes| bytes <= 0.0).await;
    let page = PageRequest { room, before: None, after: None, limit: Some(50) };
    // Only the first request reads the database.
    meter.assert_cost("a page", [0, 0, 0], async |_| drop(meter.author.page(page).await.unwrap())).await;
    let address = meter.node.target();
    let tokens = Api::anonymous(address).log_in(&users[1].name, users::PASSWORD, users[1].device).await.unwrap();
    let reader = Api::signed_in(address, &tokens.access);
    meter.assert_cost("a page over REST", [0, 0, 0], async |_| drop(reader.page_after(room, 0, 50).await.unwrap())).await;
    meter.assert_cost("a connection", [0, 0, 6], async |_| drop(connect(address, &users[1]).await)).await;
    let log_in = async |_| drop(Api::anonymous(address).log_in(&users[2].name, users::PASSWORD, users[2].device).await.unwrap());
    // Two of the reads find the account's security epoch.
    meter.assert_cost("a sign-in", [1, 0, 10], log_in).await;
    let create_group = async |n: u64| assert_ne!(meter.author.create_group(&n.to_string(), Vec::new()).await.unwrap(), room);
    // One of the reads finds the group's tenant, whose settings apply to it.
    meter.assert_cost("a new group", [1, 0, 8], create_group).await;
}
