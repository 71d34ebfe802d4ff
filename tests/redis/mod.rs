//! Sign-in on two nodes keeps working while their shared Redis is killed, stopped, flushed or full. The tests run only on request, with
//! `cargo test --test services redis::`, because they need `redis-server` (or the program that `REDIS_SERVER` names).

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use hubbub_auth::{Auth, Config, Dependencies, Error, Identity, SignedIn};
use rustix::process::{Pid, Signal, kill_process};
use schema::{ErrorCode, InstallationId};
use store::ephemeral::{FallbackEphemeral, Memory, Redis, RedisConfig};
use store::{Records, SimStore};
use uuid::Uuid;

use crate::support::auth::{PASSWORD, access_of, dependencies, origin, sign_up_request};

struct Server {
    port: u16,
    process: Child,
}

impl Server {
    fn start() -> Self {
        let free = loadtest::process::free_address().expect("a free port");
        Self { port: free.port(), process: spawn_redis(free.port()) }
    }
    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).expect("the process exists");
    }
    fn kill(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).expect("the process exits");
    }
    /// Sends an inline command.
    fn send_command(&self, command: &str) {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).expect("Redis is reachable");
        writeln!(stream, "{command}\r").expect("the command is sent");
        let mut response = String::new();
        BufReader::new(stream).read_line(&mut response).expect("Redis responds");
        assert_eq!(response, "+OK\r\n", "{command}");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

/// Starts Redis and returns once it is listening.
fn spawn_redis(port: u16) -> Child {
    let program = std::env::var("REDIS_SERVER").unwrap_or_else(|_| "redis-server".into());
    let no_persistence = ["--save", "", "--appendonly", "no"];
    let mut command = Command::new(&program);
    command.args(["--bind", "127.0.0.1", "--port", &port.to_string()]).args(no_persistence).stdout(Stdio::piped());
    let mut process = command.spawn().unwrap_or_else(|error| panic!("{program} cannot be started ({error}): install redis-server"));
    let mut output = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
    assert!(output.any(|line| line.is_ok_and(|line| line.contains("Ready to accept connections"))), "{program} does not start");
    // Keep draining stdout, because a closed pipe would kill Redis.
    std::thread::spawn(move || output.for_each(drop));
    process
}

struct Node {
    auth: Auth,
    ephemeral: Arc<FallbackEphemeral>,
}

impl Node {
    async fn start(server: &Server, records: &Arc<dyn Records>, installation: InstallationId) -> Self {
        let url = format!("redis://127.0.0.1:{}", server.port);
        let config = RedisConfig { url, password: String::new(), authority: None, cluster: false, installation };
        let redis = Redis::new(&config).expect("the URL is valid");
        let ephemeral = Arc::new(FallbackEphemeral::new(Arc::new(redis), Memory::new()));
        // Long enough that the budget never refills during a test, however slow.
        let config = Config { signup: hubbub_auth::SignUpPolicy::Open, account_interval_ms: 3_600_000, ..Config::default() };
        let dependencies = Dependencies { ephemeral: ephemeral.clone(), ..dependencies(records.clone()).await };
        let auth = Auth::start(config, dependencies).await.expect("sign-in opens");
        let node = Self { auth, ephemeral };
        node.wait_for_redis().await;
        node
    }
    async fn wait_for_redis(&self) {
        self.ephemeral.probe().await;
        while self.ephemeral.check().is_err() {
            self.ephemeral.probe().await;
        }
    }
    async fn log_in(&self, password: &str) -> Result<SignedIn, Error> {
        self.auth.sign_in.log_in("ada", password, origin()).await
    }
    /// Checks that a user can sign in and redeem a ticket once.
    async fn assert_serves(&self) {
        let ada = self.log_in(PASSWORD).await.expect("ada signs in").identity;
        let ticket = self.auth.tokens.ticket(access_of(ada)).await.expect("a ticket is issued");
        self.assert_single_use(&ticket, ada).await;
    }
    async fn assert_single_use(&self, ticket: &str, identity: Identity) {
        assert_eq!(self.auth.tokens.check_ticket(ticket).await, Ok(access_of(identity)));
        assert_eq!(self.auth.tokens.check_ticket(ticket).await, Err(ErrorCode::Unauthenticated));
    }
}

async fn cluster() -> (Server, [Node; 2], Identity) {
    let (server, installation) = (Server::start(), InstallationId(Uuid::now_v7()));
    let records: Arc<dyn Records> = Arc::new(SimStore::default());
    let nodes = [Node::start(&server, &records, installation).await, Node::start(&server, &records, installation).await];
    let ada = nodes[0].auth.sign_in.sign_up(sign_up_request("ada"), origin()).await.expect("ada signs up").identity;
    (server, nodes, ada)
}

/// Checks that a ticket from either node works on the other.
async fn assert_tickets_shared(nodes: &[Node; 2], ada: Identity) {
    for (issuer, redeemer) in [(0, 1), (1, 0)] {
        let ticket = nodes[issuer].auth.tokens.ticket(access_of(ada)).await.expect("a ticket is issued");
        nodes[redeemer].assert_single_use(&ticket, ada).await;
        assert_eq!(nodes[issuer].auth.tokens.check_ticket(&ticket).await, Err(ErrorCode::Unauthenticated));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn password_guesses_share_one_budget_across_nodes() {
    let (_server, nodes, _) = cluster().await;
    let mut guesses = Vec::new();
    for node in nodes.iter().cycle().take(12) {
        guesses.push(node.log_in("a guess").await.err().expect("the password is wrong").code());
    }
    assert_eq!(guesses.iter().filter(|code| **code == ErrorCode::WrongPassword).count(), 10, "{guesses:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sign_in_survives_redis_faults() {
    type Action = fn(&mut Server);
    let faults: [(&str, Action, Action); 4] = [
        ("killed", Server::kill, |server| server.process = spawn_redis(server.port)),
        ("stopped", |server| server.signal(Signal::STOP), |server| server.signal(Signal::CONT)),
        ("emptied", |server| server.send_command("FLUSHALL"), |_| {}),
        ("full", |server| server.send_command("CONFIG SET maxmemory 1"), |server| server.send_command("CONFIG SET maxmemory 0")),
    ];
    let (mut server, nodes, ada) = cluster().await;
    for (name, inject, heal) in faults {
        println!("{name}");
        assert_tickets_shared(&nodes, ada).await;
        let issued_before = nodes[0].auth.tokens.ticket(access_of(ada)).await.expect("a ticket is issued");
        inject(&mut server);
        nodes[0].assert_single_use(&issued_before, ada).await;
        for node in &nodes {
            node.assert_serves().await;
            node.ephemeral.probe().await;
            assert_eq!(node.ephemeral.check().is_err(), name != "emptied", "{name}: {:?}", node.ephemeral.check());
        }
        heal(&mut server);
        for node in &nodes {
            node.wait_for_redis().await;
            node.assert_serves().await;
        }
    }
    assert_tickets_shared(&nodes, ada).await;
}
