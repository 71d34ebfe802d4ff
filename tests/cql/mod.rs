//! A node on a real database: the documented statement cost of each user action, and backups. The tests run only on request, with
//! `HUBBUB_CQL` naming a database node; `cargo xtask test --only cassandra` starts one.

mod backup;
mod release;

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

struct StatementMeter {
    node: Process,
    author: Client,
    room: RoomId,
    /// The seqs of the author's messages.
    posted: Vec<u64>,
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

impl StatementMeter {
    /// Runs the action `RUNS` times and checks it against `budget`, which is in the order of `KINDS`. Background work only ever adds
    /// statements, so the cheapest run shows the action's own cost. Returns the cost of every run.
    async fn assert_cost<F: Future<Output = ()>>(&self, name: &str, budget: [u64; 3], action: impl Fn(u64) -> F) -> Vec<[u64; 3]> {
        let mut runs: Vec<[u64; 3]> = Vec::new();
        for n in 0..RUNS {
            let before = settled_counts(&self.node).await;
            action(n).await;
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
async fn start_node(folder: &Path) -> Process {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let database = Database { contact_points: points.split(',').map(str::to_owned).collect(), processes: Vec::new() };
    let mut keys = process::unbounded_keys();
    keys.extend(database.prepare(Path::new(BINARY)).unwrap());
    Process::start(Path::new(BINARY), folder, &keys, None).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn user_actions_stay_within_their_statement_budgets() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(folder.path()).await;
    let target = node.target();
    let users = users::sign_up(target, None, "person", 3, &|_| {}).await.unwrap();
    // Each feed consumer's start-up scan reads every slot once, which must not be counted below.
    while node.metric("hubbub_feed_pending_scans").await.unwrap() > 0.0 {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await; // poll
    }
    let author = connect(target, &users[0]).await;
    let room = author.create_group("a room", users[1..].iter().map(|user| user.settings(target).user).collect()).await.unwrap();
    let mut meter = StatementMeter { node, author, room, posted: Vec::new() };
    for n in 0..RUNS {
        meter.posted.push(meter.author.post(room, format!("message {n}")).await.unwrap().unwrap());
    }
    let meter = meter;
    let seq = |n: u64| meter.posted[n as usize];
    let posts = meter
        .assert_cost("a message", [1, 0, 0], |n| meter.submit(RoomCommand::Post { text: format!("again {n}"), reply: None, origin: None }))
        .await;
    let at_budget = posts.iter().filter(|cost| **cost == [1, 0, 0]).count();
    assert!(at_budget * 2 >= posts.len(), "most posts cost more than one append: {posts:?}");
    // The search indexer reads the original message.
    meter.assert_cost("an edit", [1, 0, 1], |n| meter.submit(RoomCommand::Edit { target: seq(n), text: "edited".into() })).await;
    meter.assert_cost("a reaction", [1, 0, 1], |n| meter.submit(RoomCommand::React { target: seq(n), emoji: "👍".into(), on: true })).await;
    meter.assert_cost("a pin", [1, 0, 0], |n| meter.submit(RoomCommand::Pin { target: seq(n), on: true })).await;
    meter.assert_cost("a deletion", [1, 0, 3], |n| meter.submit(RoomCommand::Delete { target: seq(n), reason: None })).await;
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
