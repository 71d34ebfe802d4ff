//! Runs the CLI as an operator would: on offline data, beside a running node, and with invalid input.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};

use loadtest::canary::{self, Log};
use serde_json::Value;
use tempfile::TempDir;

struct Workdir(TempDir);

impl Workdir {
    fn new() -> Self {
        loadtest::process::raise_open_files();
        Self(tempfile::tempdir().unwrap())
    }
    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_hubbub"));
        command.args(arguments).current_dir(self.0.path()).stdin(Stdio::null());
        command.env("HUBBUB_NODE_DATA_DIR", self.path("data")).env("HUBBUB_NODE_DRAIN_MS", "1");
        command.env("HUBBUB_LISTEN_HTTP", "127.0.0.1:0").env("HUBBUB_LISTEN_ADMIN", "127.0.0.1:0");
        command
    }
    fn run(&self, arguments: &[&str]) -> Output {
        let output = self.command(arguments).output().unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(canary::secret(&stderr), None, "{stderr}");
        output
    }
    fn json(&self, arguments: &[&str]) -> Value {
        let output = self.run(&[&["--json"], arguments].concat());
        assert!(output.status.success(), "{output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }
    /// Runs a command that must fail, and returns its one-line error message.
    fn error(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        let text = String::from_utf8(output.stderr).unwrap();
        assert_eq!(text.lines().count(), 1, "{text}");
        text.strip_prefix("hubbub: ").unwrap().trim_end().to_owned()
    }
}

/// A running node, which is killed on drop.
struct RunningNode {
    child: Child,
    http: String,
    admin: String,
    _log: Log,
}

impl RunningNode {
    fn start(workdir: &Workdir) -> Self {
        let (mut command, log) = (workdir.command(&["serve"]), Log::open(workdir.0.path()).unwrap());
        log.capture(&mut command).unwrap();
        let log_offset = log.text().len();
        let mut child = command.spawn().unwrap();
        let serving: Value = serde_json::from_str(&log.wait_for_line("\"serving\"", log_offset, &mut child).unwrap()).unwrap();
        let address = |name: &str| serving[name].as_str().unwrap().trim_start_matches("http://").to_owned();
        Self { http: address("address"), admin: address("admin"), child, _log: log }
    }
    fn get(&self, address: &str, path: &str, token: &str) -> String {
        let mut stream = TcpStream::connect(address).unwrap();
        write!(stream, "GET {path} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {token}\r\nconnection: close\r\n\r\n").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response
    }
    fn log_in(&self, name: &str, password: &str) -> String {
        let body = serde_json::json!({ "name": name, "password": password, "device": uuid::Uuid::nil(), "label": "" }).to_string();
        let mut stream = TcpStream::connect(&self.http).unwrap();
        write!(stream, "POST /v1/auth/login HTTP/1.1\r\nhost: {}\r\nhubbub-client: native\r\nconnection: close\r\n", self.http).unwrap();
        write!(stream, "content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}", body.len()).unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response
    }
    /// Sends SIGTERM, as an init system does, and returns the exit code.
    fn stop(mut self) -> Option<i32> {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
        self.child.wait().unwrap().code()
    }
}

impl Drop for RunningNode {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn accounts_and_rooms_created_offline_are_visible_after_the_node_starts() {
    let workdir = Workdir::new();
    let ada = workdir.json(&["user", "add", "ada", "--display", "Ada"]);
    assert_eq!((&ada["admin"], ada["password"].as_str().unwrap().len()), (&Value::Bool(true), 20));
    std::fs::write(workdir.path("password"), "a long enough one\n").unwrap();
    assert!(workdir.json(&["user", "add", "bob", "--password-file", "password"]).get("password").is_none());
    let room = workdir.json(&["room", "create", "Tea", "--owner", "ada", "--member", "bob"]);
    assert_eq!(workdir.json(&["room", "list"])["rooms"][0]["room"], room["room"]);

    let node = RunningNode::start(&workdir);
    let users = workdir.json(&["user", "list"]);
    assert_eq!(users["users"].as_array().unwrap().len(), 2);
    let token = workdir.json(&["token", "bob"]);
    let rooms = node.get(&node.http, "/v1/rooms", token["access"].as_str().unwrap());
    assert!(rooms.contains(room["room"].as_str().unwrap()), "{rooms}");
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn the_data_directory_is_accessible_only_to_its_owner() {
    let workdir = Workdir::new();
    workdir.json(&["user", "add", "ada"]);
    for folder in ["data", "data/store"] {
        let mode = std::fs::metadata(workdir.path(folder)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700, "{folder} holds keys and password hashes");
    }
}

#[test]
fn commands_that_need_data_fail_without_creating_any() {
    let workdir = Workdir::new();
    let room = uuid::Uuid::nil().to_string();
    for arguments in
        [&["user", "list"][..], &["room", "list"], &["backup", "saved"], &["export", &room], &["token", "ada"], &["keys", "rotate"]]
    {
        assert!(workdir.error(arguments).starts_with("there is no data in"), "{arguments:?}");
        assert!(!workdir.path("data").exists() && !workdir.path("saved").exists(), "{arguments:?}");
    }
    workdir.json(&["user", "add", "ada"]);
    workdir.json(&["backup", "saved"]);
}

#[test]
fn commands_reach_the_running_node_over_a_private_socket() {
    let workdir = Workdir::new();
    let node = RunningNode::start(&workdir);
    let mode = |name: &str| std::fs::metadata(workdir.path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode("data/admin"), mode("data/admin/socket")), (0o700, 0o600));

    workdir.json(&["user", "add", "ada"]);
    let token = workdir.json(&["token", "ada"]);
    let access = token["access"].as_str().unwrap();
    workdir.json(&["keys", "rotate"]);
    assert!(node.get(&node.http, "/v1/me", access).starts_with("HTTP/1.1 200"), "a token signed by the old key stays valid");
    workdir.json(&["user", "password", "ada"]);
    assert!(node.get(&node.http, "/v1/me", access).contains("login_revoked"));
    workdir.json(&["log", "debug"]);
    assert!(node.get(&node.admin, "/log", "").contains("debug"));
    assert_eq!(workdir.error(&["user", "add", "ADA"]), "that name is taken");
    let invited = workdir.json(&["user", "invite", "--uses", "3", "--note", "the team"]);
    assert!(invited["code"].as_str().unwrap().starts_with("hi_") && invited["invite"]["uses_max"] == 3, "{invited}");
    let again = workdir.json(&["token", "ada"])["access"].as_str().unwrap().to_owned();
    workdir.json(&["user", "disable", "ada"]);
    assert!(node.get(&node.http, "/v1/me", &again).contains("login_revoked"));
    assert!(workdir.error(&["token", "ada"]).starts_with("this account is disabled"));
    for arguments in [&["user", "disable", "nobody"], &["user", "enable", "nobody"], &["user", "password", "nobody"]] {
        assert_eq!(workdir.error(arguments), "there is no user \"nobody\"; run `hubbub user list` to see all users", "{arguments:?}");
    }
    workdir.json(&["user", "enable", "ada"]);
    workdir.json(&["token", "ada"]);
    assert!(workdir.error(&["log", "loud"]).starts_with("\"loud\" is not a log level"));
}

#[test]
fn an_online_backup_restores_only_into_an_empty_directory() {
    let workdir = Workdir::new();
    let node = RunningNode::start(&workdir);
    workdir.json(&["user", "add", "ada"]);
    workdir.json(&["backup", "saved"]);
    assert!(workdir.error(&["restore", "saved"]).contains("a node is running on"));
    node.stop();
    assert!(workdir.error(&["restore", "saved"]).contains("not empty"), "existing data is not overwritten");
    std::fs::rename(workdir.path("data"), workdir.path("gone")).unwrap();
    workdir.json(&["restore", "saved"]);
    assert_eq!(workdir.json(&["user", "list"])["users"][0]["name"], "ada");
}

#[test]
fn a_second_node_on_the_same_data_reports_the_owning_process() {
    let workdir = Workdir::new();
    let node = RunningNode::start(&workdir);
    let error = workdir.serve_error();
    assert!(error.contains("in use by process") && error.contains(&node.child.id().to_string()), "{error}");
}

impl Workdir {
    fn serve_error(&self) -> String {
        let output = self.run(&["serve"]);
        assert_eq!(output.status.code(), Some(1));
        String::from_utf8(output.stderr).unwrap()
    }
}

#[test]
fn the_admin_port_serves_probes_and_metrics() {
    let workdir = Workdir::new();
    let node = RunningNode::start(&workdir);
    for path in ["/livez", "/readyz", "/startupz", "/version"] {
        assert!(node.get(&node.admin, path, "").starts_with("HTTP/1.1 200"), "{path}");
    }
    node.get(&node.http, "/v1/me", "");
    assert!(node.get(&node.admin, "/metrics", "").contains("hubbub_http_request_seconds_bucket"));
}

#[test]
fn errors_are_reported_in_one_line() {
    let workdir = Workdir::new();
    std::fs::write(workdir.path("hubbub.toml"), "[limits]\nheart_beat_ms = 1\n").unwrap();
    let error = workdir.error(&["config", "check"]);
    assert_eq!(error, "hubbub.toml:2: unknown [limits] key \"heart_beat_ms\": did you mean \"heartbeat_ms\"?");
    for (text, expected) in [
        ("[log]\nlevel = \"loud\"\n", "\"loud\" is not a log level"),
        ("[node]\nweb_dir = \"nowhere\"\n", "node.web_dir: nowhere is not a directory"),
        ("[listen]\ntls_cert = \"a.pem\"\n", "tls_key"),
    ] {
        std::fs::write(workdir.path("hubbub.toml"), text).unwrap();
        let error = workdir.error(&["config", "check"]);
        assert!(error.contains(expected), "{error}");
    }
    std::fs::remove_file(workdir.path("hubbub.toml")).unwrap();
    assert!(workdir.error(&["--config", "none.toml", "serve"]).starts_with("cannot read the configuration none.toml"));
    workdir.json(&["user", "add", "ada"]);
    assert_eq!(workdir.error(&["token", "nobody"]), "there is no user named \"nobody\"");
    assert!(workdir.error(&["log", "debug"]).starts_with("no node is running on"));
    assert_eq!(workdir.run(&["sevre"]).status.code(), Some(2));
    let output = workdir.run(&["--json", "token", "nobody"]);
    let error: Value = serde_json::from_slice(&output.stderr).unwrap();
    assert_eq!(error["error"]["code"], "not_found");
}

#[test]
fn add_all_creates_each_user_once_and_can_issue_tokens() {
    let workdir = Workdir::new();
    let node = RunningNode::start(&workdir);
    workdir.json(&["user", "add", "ada"]);
    // More users than fit in one batch.
    let names: String = (0..600).map(|n| format!("person{n}\n")).collect();
    std::fs::write(workdir.path("people"), names + "{\"name\": \"bob\", \"display\": \"Bob B.\"}\nADA\n").unwrap();
    let lines = |output: &Output| -> Vec<Value> {
        assert!(output.status.success(), "{output:?}");
        output
            .stdout
            .split(|byte| *byte == b'\n')
            .filter(|line| !line.is_empty())
            .map(|line| serde_json::from_slice(line).unwrap())
            .collect()
    };
    let first = lines(&workdir.run(&["user", "add-all", "people", "--tokens", "--label", "test"]));
    assert_eq!(first.len(), 602);
    assert!(first[..601].iter().all(|user| user["made"] == true));
    assert_eq!((&first[601]["name"], &first[601]["made"]), (&Value::from("ada"), &Value::Bool(false)));
    let token = |user: &Value| user["access"].as_str().unwrap().to_owned();
    assert!(node.get(&node.http, "/v1/me", &token(&first[600])).contains("Bob B."));
    assert!(node.get(&node.http, "/v1/devices", &token(&first[0])).contains("\"test\""));

    let mut again = workdir.command(&["user", "add-all", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    again.stdin.take().unwrap().write_all(b"bob\n").unwrap();
    let again = lines(&again.wait_with_output().unwrap());
    assert_eq!((&again[0]["id"], &again[0]["made"]), (&first[600]["id"], &Value::Bool(false)));
    assert!(again[0].get("access").is_none(), "tokens are issued only with --tokens");
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn only_the_command_that_creates_the_data_directory_reports_it() {
    let workdir = Workdir::new();
    let notice = format!("created a new data directory at {};", workdir.path("data").display());
    for (name, is_new) in [("ada", true), ("bob", false)] {
        let output = workdir.run(&["user", "add", name]);
        assert!(output.status.success(), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stderr).contains(&notice), is_new, "{output:?}");
    }
}

#[test]
fn add_all_reports_an_invalid_line_and_keeps_earlier_users() {
    let workdir = Workdir::new();
    workdir.json(&["user", "add", "zoe"]);
    std::fs::write(workdir.path("people"), "ada\nb@d\ncleo\n").unwrap();
    let error = workdir.error(&["user", "add-all", "people"]);
    assert!(error.contains("line 2") && error.contains("username may contain only"), "{error}");
    assert_eq!(workdir.json(&["user", "list"])["users"].as_array().unwrap().len(), 2);
    assert!(workdir.error(&["user", "add-all", "nowhere"]).starts_with("cannot read nowhere"));
}

#[test]
fn an_account_without_a_password_cannot_sign_in() {
    let workdir = Workdir::new();
    std::fs::write(workdir.path("people"), "ada\n").unwrap();
    workdir.run(&["user", "add-all", "people"]);
    let first = workdir.json(&["user", "add", "bob"]);
    assert_eq!(first["admin"], true, "an account without a password does not become the first administrator");
    let node = RunningNode::start(&workdir);
    for password in ["", "password", "ada"] {
        assert!(node.log_in("ada", password).contains("wrong_password"));
    }
}

#[test]
fn a_single_node_keeps_its_cluster_identity_across_restarts() {
    let workdir = Workdir::new();
    workdir.json(&["cluster", "init"]);
    assert!(workdir.error(&["cluster", "init"]).contains("already contains a cluster certificate authority"));
    let key = std::fs::read(workdir.path("data/cluster/authority.key")).unwrap();
    let mut version = 0;
    for _ in 0..2 {
        let running = RunningNode::start(&workdir);
        let status = workdir.json(&["cluster", "status"])["status"].take();
        let node = &status["nodes"][0];
        assert_eq!((&status["node"], &status["leader"], &status["slots"]), (&1.into(), &1.into(), &256.into()));
        assert_eq!((&node["status"], &node["votes"], &node["slots"]), (&"active".into(), &true.into(), &256.into()));
        assert!(status["version"].as_u64().unwrap() > version, "each restart registers a new incarnation");
        version = status["version"].as_u64().unwrap();
        let text = String::from_utf8(workdir.run(&["cluster", "status"]).stdout).unwrap();
        assert!(text.contains("leader") && text.contains("256 slots, 0 moving"), "{text}");
        assert!(workdir.error(&["cluster", "token"]).contains("uses the embedded store"));
        assert!(workdir.error(&["cluster", "drain", "1"]).contains("no other node"));
        assert!(workdir.error(&["cluster", "remove", "9"]).contains("node 9 does not exist"));
        drop(running);
    }
    assert_eq!(std::fs::read(workdir.path("data/cluster/authority.key")).unwrap(), key);
}

#[test]
fn a_failed_join_is_explained_in_one_line() {
    let workdir = Workdir::new();
    assert!(workdir.error(&["cluster", "status"]).contains("no node is running on"));
    let last = |output: Output| String::from_utf8(output.stderr).unwrap().lines().last().unwrap().to_owned();
    let join_error = |token: &str| {
        std::fs::write(workdir.path("token"), token).unwrap();
        let output = workdir.run(&["serve", "--join", "127.0.0.1:1", "--token-file", "token"]);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        last(output)
    };
    assert!(join_error("let me in").contains("invalid join token"));
    let token = format!("hubbub-join 127.0.0.1:1 {} {}\n", "00".repeat(32), "11".repeat(32));
    let message = join_error(&token);
    assert!(message.contains("this node uses the embedded store") && !message.contains("1111"), "{message}");
    assert!(!workdir.path("data/cluster").exists(), "the node can still create its own cluster");
    assert!(
        last(workdir.command(&["serve"]).env("HUBBUB_CLUSTER_JOIN", "127.0.0.1:1").output().unwrap()).contains("uses the embedded store")
    );
    assert!(workdir.error(&["serve", "--token-file", "nowhere"]).contains("--token-file: cannot read nowhere"));
    let listen = workdir.command(&["config", "check"]).env("HUBBUB_CLUSTER_LISTEN", "here").output().unwrap();
    assert!(last(listen).contains("is not an IP address and port"));
}

/// Returns the report of a ten-second load test, in the harness's format.
fn load_test_report(cpu_percent: f64) -> Vec<u8> {
    use loadtest::report::{Machine, Moment, Node, NodeMoment, Phase, RunReport, SecondLatency, Server};
    let beat = |count| SecondLatency { count, ..SecondLatency::default() };
    let moment = |second: u32| Moment {
        at_s: second.into(),
        actions: [("post".to_owned(), beat(500)), ("deliver".to_owned(), beat(5_000))].into(),
        connections: 100,
        nodes: vec![NodeMoment { cpu_percent, memory_bytes: 60 << 20 }],
        ..Moment::default()
    };
    let report = RunReport {
        machine: Machine { processors: 2, memory_bytes: 4 << 30, ..Machine::default() },
        server: Server { nodes: vec![Node { memory_bytes_before: 50 << 20, ..Node::default() }], ..Server::default() },
        phases: vec![Phase { to_s: 10.0, measured: true, ..Phase::default() }],
        timeline: (1..=10).map(moment).collect(),
        ..RunReport::default()
    };
    serde_json::to_vec(&report).unwrap()
}

#[test]
fn plan_uses_measurements_and_reports_when_there_are_none() {
    let workdir = Workdir::new();
    let workload = ["plan", "--users", "1000", "--rate", "500", "--online", "10"];
    assert!(workdir.error(&workload).contains("so there are no measurements"));
    let node = RunningNode::start(&workdir);
    assert!(workdir.error(&workload).starts_with("not enough data for an estimate: 0 messages"));
    std::fs::write(workdir.path("run.json"), load_test_report(50.0)).unwrap();
    std::fs::write(workdir.path("dearer.json"), load_test_report(90.0)).unwrap();
    let with_report = |more: &[&'static str]| [&workload[..], &["--run", "run.json"], more].concat();
    let planned = workdir.json(&with_report(&["--spare", "0"]));
    assert_eq!((&planned["nodes"]["likely"], &planned["reach"]), (&1.0.into(), &10.0.into()), "{planned}");
    let text = String::from_utf8(workdir.run(&with_report(&[])).stdout).unwrap();
    assert!(text.contains("the store has 0 messages") && text.contains("including 1 spare"), "{text}");
    assert!(!text.contains("lightweight transactions"), "{text}");
    let mut on_database = workdir.command(&with_report(&[]));
    on_database.env("HUBBUB_CQL_CONTACT_POINTS", "127.0.0.1:9042").env("HUBBUB_CLUSTER_SLOTS", "16");
    let text = String::from_utf8(on_database.output().unwrap().stdout).unwrap();
    assert!(text.contains("about 282 lightweight transactions, 2,798 writes and 950 reads"), "{text}");
    assert!(text.contains("takes up to 4,700 reads"), "{text}");
    workdir.json(&["plan", "--run", "run.json", "--check", "run.json"]);
    let inaccurate = workdir.run(&["plan", "--run", "run.json", "--check", "dearer.json"]);
    assert!(inaccurate.status.code() == Some(1) && String::from_utf8_lossy(&inaccurate.stdout).contains("-44 % off"), "{inaccurate:?}");
    assert_eq!(workdir.run(&["plan", "--users", "1000"]).status.code(), Some(2), "a message rate is required");
    assert_eq!(node.stop(), Some(0));
}
