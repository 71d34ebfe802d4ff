//! A node on a real database: what people do, counted in its statements, which is a promise to whoever runs it, and a backup. Runs only
//! when it is asked for, with `HUBBUB_CQL` naming a node of it: `cargo xtask test --only cassandra` starts one.

mod backup;
mod release;

use std::future::Future;
use std::path::Path;

use loadtest::client::{Api, Client, PageAsk, Target};
use loadtest::group::Database;
use loadtest::history::{Clock, Recorder};
use loadtest::people::{self, Person};
use loadtest::process::{self, Process};
use schema::RoomId;
use schema::client::Act;

const BINARY: &str = env!("CARGO_BIN_EXE_hubbub");
/// Of each kind of act, so that what a node does by itself at the same time does not count.
const TIMES: u64 = 10;
const KINDS: [&str; 3] = ["conditional", "serial_read", "read"];

struct House {
    node: Process,
    author: Client,
    room: RoomId,
    /// Numbers of messages of the author's.
    said: Vec<u64>,
}

/// Of the database, so far.
async fn asked(node: &Process) -> [u64; 3] {
    let mut counts = [0; 3];
    for (count, kind) in counts.iter_mut().zip(KINDS) {
        *count = node.metric(&format!("hubbub_store_statements_total{{kind=\"{kind}\"}}")).await.unwrap() as u64;
    }
    counts
}

/// The counts once they have stopped rising: feed consumers react to earlier actions.
async fn settled(node: &Process) -> [u64; 3] {
    let mut counts = asked(node).await;
    loop {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await; // poll
        let now = asked(node).await;
        if std::mem::replace(&mut counts, now) == now {
            return now;
        }
    }
}

impl House {
    /// Does it ten times. `most`: what each may cost, in the order of `KINDS`. Background work only ever adds statements, so the
    /// cheapest run shows the action's own cost. Returns the cost of every run.
    async fn costs<F: Future<Output = ()>>(&self, what: &str, most: [u64; 3], act: impl Fn(u64) -> F) -> Vec<[u64; 3]> {
        let mut runs: Vec<[u64; 3]> = Vec::new();
        for n in 0..TIMES {
            let before = settled(&self.node).await;
            act(n).await;
            let after = asked(&self.node).await;
            runs.push(std::array::from_fn(|kind| after[kind] - before[kind]));
        }
        let cost: [u64; 3] = std::array::from_fn(|kind| runs.iter().map(|run| run[kind]).min().unwrap());
        println!("{what}: {cost:?} {KINDS:?}");
        assert!(cost.iter().zip(most).all(|(cost, most)| *cost <= most), "{what} costs {cost:?} of {KINDS:?}, and may cost {most:?}");
        runs
    }

    async fn ask(&self, act: Act) {
        self.author.ask(self.room, act).await.unwrap();
    }
}

async fn connect(target: Target, person: &Person) -> Client {
    let client = Client::start(person.settings(target), Clock::start(), Recorder::nowhere());
    client.until(loadtest::client::Core::is_ready).await.unwrap();
    client
}

/// On tables of its own.
async fn node(folder: &Path) -> Process {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let database = Database { contact_points: points.split(',').map(str::to_owned).collect(), processes: Vec::new() };
    let mut keys = process::unbounded_keys();
    keys.extend(database.prepare(Path::new(BINARY)).unwrap());
    Process::start(Path::new(BINARY), folder, &keys, None).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_cost_the_database_what_operations_says() {
    let folder = tempfile::tempdir().unwrap();
    let node = node(folder.path()).await;
    let target = node.target();
    let people = people::sign_up(target, None, "person", 3, &|_| {}).await.unwrap();
    // Each feed consumer's start-up scan reads every slot once, which must not be counted below.
    while node.metric("hubbub_feed_pending_scans").await.unwrap() > 0.0 {
        tokio::time::sleep(std::time::Duration::from_millis(50)).await; // poll
    }
    let author = connect(target, &people[0]).await;
    let room = author.make_group("a room", people[1..].iter().map(|person| person.settings(target).user).collect()).await.unwrap();
    let mut house = House { node, author, room, said: Vec::new() };
    for n in 0..TIMES {
        house.said.push(house.author.post(room, format!("message {n}")).await.unwrap().unwrap());
    }
    let house = house;
    let target = |n: u64| house.said[n as usize];
    let posts =
        house.costs("a message", [1, 0, 0], |n| house.ask(Act::Post { text: format!("again {n}"), reply: None, origin: None })).await;
    let at_budget = posts.iter().filter(|cost| **cost == [1, 0, 0]).count();
    assert!(at_budget * 2 >= posts.len(), "most posts cost more than one append: {posts:?}");
    // The search indexer reads the original message.
    house.costs("an edit", [1, 0, 1], |n| house.ask(Act::Edit { target: target(n), text: "edited".into() })).await;
    house.costs("a reaction", [1, 0, 1], |n| house.ask(Act::React { target: target(n), emoji: "👍".into(), on: true })).await;
    house.costs("a pin", [1, 0, 0], |n| house.ask(Act::Pin { target: target(n), on: true })).await;
    house.costs("a deletion", [1, 0, 3], |n| house.ask(Act::Delete { target: target(n), reason: None })).await;
    let page = PageAsk { room, before: None, after: None, limit: Some(50) };
    // The first has it read.
    house.costs("a page", [0, 0, 0], async |_| drop(house.author.page(page).await.unwrap())).await;
    let address = house.node.target();
    let tokens = Api::nobody(address).log_in(&people[1].name, people::PASSWORD, people[1].device).await.unwrap();
    let reader = Api::signed_in(address, &tokens.access);
    house.costs("a page over REST", [0, 0, 0], async |_| drop(reader.page_after(room, 0, 50).await.unwrap())).await;
    house.costs("a connection", [0, 0, 6], async |_| drop(connect(address, &people[1]).await)).await;
    let log_in = async |_| drop(Api::nobody(address).log_in(&people[2].name, people::PASSWORD, people[2].device).await.unwrap());
    // Two of the reads find the account's security epoch.
    house.costs("a sign-in", [1, 0, 10], log_in).await;
    let make = async |n: u64| assert_ne!(house.author.make_group(&n.to_string(), Vec::new()).await.unwrap(), room);
    house.costs("a new group", [1, 0, 7], make).await;
}
