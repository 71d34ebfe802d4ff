//! Tests `cargo xtask up`, the README's first command: it starts, prints the logins, stops on Ctrl-C, keeps its data, deletes it on
//! request, and explains what prevents a start.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use schema::event::{RoomKind, RoomSettings};
use schema::id::{DeviceId, RoomId};
use schema::rest::{Committed, CreateRoom, PostMessage, SignUp, Tokens};
use uuid::Uuid;

use super::build;
use super::tally::Tally;
use super::task::{READY_LINE, TaskProcess, signal};
use crate::up::node;
use crate::up::rest::{Api, Request};
use crate::up::talk;
use crate::{ports, run};

/// The expected behaviour and the function that checks it.
type Step = (&'static str, fn(&Fixture) -> Result<()>);

pub const STEPS: &[Step] = &[
    ("demo users can log in after the first start", first_start),
    ("a restart keeps the data, and a port conflict is reported", second_start),
    ("a store process opens the same data, and its crash is reported", store_process),
    ("a node crash is reported", node_crash),
    ("a three-node cluster survives the loss of one node", three_nodes),
    ("the cluster restarts", cluster_restart),
    ("a removed node is replaced at the next start", node_replacement),
    ("a single node refuses the data of a cluster", single_node_on_cluster_data),
    ("--fresh deletes the data", fresh_start),
];
pub const CASSANDRA_STEPS: &[Step] = &[("demo users on Cassandra survive a restart", on_cassandra)];

/// The server binary, data directory and first port that the steps share.
pub struct Fixture {
    node: PathBuf,
    home: PathBuf,
    port: u16,
}

impl Fixture {
    fn address(&self) -> String {
        self.address_of(1)
    }
    fn address_of(&self, node: u16) -> String {
        format!("http://127.0.0.1:{}", self.port + (node - 1))
    }
}

/// Runs the steps with the server that the tests built. They depend on each other, so the first failure ends the stage.
pub fn run_stage(directory: &str, steps: &[Step]) -> Result<Tally> {
    let node = build::server()?;
    let home = std::path::absolute(run::target_folder()?.join(directory))?;
    if home.exists() {
        std::fs::remove_dir_all(&home)?;
    }
    let fixture = Fixture { node, home, port: free_ports()? };
    let mut tally = Tally::default();
    for (behaviour, step) in steps {
        step(&fixture).with_context(|| format!("failed: {behaviour}"))?;
        crate::output::print_line(&format!("ok: {behaviour}"));
        tally.add(Tally::success());
    }
    Ok(tally)
}

/// Returns the first of three consecutive free ports.
pub fn free_ports() -> Result<u16> {
    let candidates = (30_000..32_000).step_by(3);
    let start = usize::from(ports::free()? % 600);
    candidates.skip(start).find(|port| (*port..port + 3).all(ports::is_free)).context("cannot find three consecutive free ports")
}

/// A running `cargo xtask up` and an API client for its first node.
struct Up {
    task: TaskProcess,
    api: Api,
}

impl Up {
    fn spawn(fixture: &Fixture, extra_args: &[&str]) -> Result<Self> {
        let port = fixture.port.to_string();
        let home = fixture.home.as_os_str();
        let node = fixture.node.as_os_str();
        let arguments = ["up", "--port", &port, "--home"].map(OsStr::new).into_iter().chain([home, OsStr::new("--node"), node]);
        let task = TaskProcess::start(arguments.chain(extra_args.iter().map(OsStr::new)))?;
        Ok(Self { task, api: Api::new(fixture.address()) })
    }

    fn start(fixture: &Fixture, extra_args: &[&str]) -> Result<Self> {
        let mut up = Self::spawn(fixture, extra_args)?;
        let output = up.read_until(READY_LINE)?;
        ensure!(output.iter().any(|line| line.contains(&fixture.address())), "the address is not printed: {output:?}");
        ensure!(output.iter().any(|line| line.contains(talk::PASSWORD)), "the login is not printed: {output:?}");
        Ok(up)
    }

    fn read_until(&mut self, expected: &str) -> Result<Vec<String>> {
        self.task.read_until(expected)
    }
    fn wait(self) -> Result<(bool, String)> {
        self.task.wait()
    }
    fn ctrl_c(self) -> Result<()> {
        self.task.ctrl_c()
    }

    fn log_in(&self, name: &str) -> Result<Tokens> {
        self.api.log_in(name)
    }

    /// Posts as `name` in the given room, or in a new one.
    fn post(&self, name: &str, text: &str, room: Option<RoomId>) -> Result<RoomId> {
        let token = &self.log_in(name)?.access;
        let request = |path: String| Request { method: "POST", path, token, key: Some(Uuid::now_v7()) };
        let room = match room {
            Some(room) => room,
            None => {
                let room = Some(RoomId(Uuid::now_v7()));
                let kind = RoomKind::Group;
                let members = Vec::new();
                let settings = RoomSettings { name: text.into(), ..RoomSettings::default() };
                let created: Committed = self.api.call(&request("/v1/rooms".into()), &CreateRoom { room, kind, settings, members })?;
                created.room
            }
        };
        let body = PostMessage { text: text.into(), reply: None, after: None, attachments: Vec::new(), thread: None, custom: None };
        let _: Committed = self.api.call(&request(format!("/v1/rooms/{room}/messages")), &body)?;
        Ok(room)
    }
}

fn first_start(fixture: &Fixture) -> Result<()> {
    let up = Up::start(fixture, &[])?;
    for user in talk::roster()?.people {
        up.log_in(&user.name)?;
    }
    let request = Request { method: "POST", path: "/v1/auth/signup".into(), token: "", key: None };
    let name = "guest".into();
    let password = talk::PASSWORD.into();
    let device = DeviceId(Uuid::now_v7());
    let _: Tokens =
        up.api.call(&request, &SignUp { name, display: String::new(), password, device, label: String::new(), invite: None })?;
    up.ctrl_c()
}

fn second_start(fixture: &Fixture) -> Result<()> {
    let up = Up::start(fixture, &[])?;
    up.log_in("guest").context("a signed-up user was lost in the restart")?;
    let (success, output) = Up::spawn(fixture, &["--fresh"])?.wait()?;
    ensure!(!success && output.contains(&format!("port {} is taken", fixture.port)), "a concurrent start printed: {output}");
    up.log_in("guest").context("the concurrent start deleted the data")?;
    up.ctrl_c()
}

/// The next step opens the same data without a store process.
fn store_process(fixture: &Fixture) -> Result<()> {
    let up = Up::start(fixture, &["--store", "remote"])?;
    up.log_in("guest").context("the store process lacks the existing data")?;
    up.ctrl_c()?;
    let up = Up::start(fixture, &["--store", "remote"])?;
    let store = std::fs::read_to_string(fixture.home.join("data/store/lock"))?;
    signal(store.trim().parse().context("the lock file contains no PID")?, Signal::KILL)?;
    let (success, output) = up.wait()?;
    ensure!(!success && output.contains("the store process exited unexpectedly"), "unexpected output: {output}");
    Ok(())
}

fn node_crash(fixture: &Fixture) -> Result<()> {
    let up = Up::start(fixture, &[])?;
    up.log_in("guest").context("the embedded store lacks the store process's data")?;
    let node = std::fs::read_to_string(fixture.home.join("data/store/lock"))?;
    signal(node.trim().parse().context("the lock file contains no PID")?, Signal::KILL)?;
    let (success, output) = up.wait()?;
    ensure!(!success && output.contains("the node exited unexpectedly"), "unexpected output: {output}");
    Ok(())
}

/// Posts through every node, kills one, and posts through the remaining two.
fn three_nodes(fixture: &Fixture) -> Result<()> {
    let mut up = Up::spawn(fixture, &["--nodes", "3"])?;
    let output = up.read_until(READY_LINE)?;
    let mut rooms = Vec::new();
    for node in 1..=3 {
        ensure!(
            output.iter().any(|line| line.contains(&fixture.address_of(node))),
            "the address of node {node} is not printed: {output:?}"
        );
        ensure!(node::is_serving(fixture.port + (node - 1)), "node {node} does not serve the web client");
        up.api = Api::new(fixture.address_of(node));
        rooms.push(up.post("guest", &format!("made by node {node}"), None)?);
    }
    let kill = output.iter().find_map(|line| line.strip_prefix("kill -9 ")?.split(' ').next()).context("no kill command is printed")?;
    signal(kill.parse()?, Signal::KILL)?;
    let third = member_ids(&output).pop().context("the third node's ID is not printed")?;
    up.read_until(&format!("node {third} ended"))?;
    for node in 1..=2 {
        up.api = Api::new(fixture.address_of(node));
        for room in &rooms {
            up.post("guest", "still here", Some(*room)).with_context(|| format!("node {node} without node 3"))?;
        }
    }
    up.ctrl_c()
}

/// The previous step left the third node behind.
fn cluster_restart(fixture: &Fixture) -> Result<()> {
    let mut up = Up::start(fixture, &["--nodes", "3"])?;
    for node in 1..=3 {
        up.api = Api::new(fixture.address_of(node));
        up.log_in("guest").with_context(|| format!("node {node}"))?;
    }
    up.ctrl_c()
}

fn node_replacement(fixture: &Fixture) -> Result<()> {
    let mut up = Up::spawn(fixture, &["--nodes", "3"])?;
    let output = up.read_until(READY_LINE)?;
    let second = member_ids(&output).get(1).copied().context("the second node's ID is not printed")?;
    let run_cluster_command = |args: &[&str]| {
        let data = fixture.home.join("node-1/data");
        Command::new(&fixture.node).arg("cluster").args(args).arg(second.to_string()).env("HUBBUB_NODE_DATA_DIR", data).output()
    };
    let drained = run_cluster_command(&["drain"])?;
    ensure!(drained.status.success(), "{}", String::from_utf8_lossy(&drained.stderr));
    // The removal is refused while the node has slots.
    while !run_cluster_command(&["remove"])?.status.success() {
        std::thread::sleep(std::time::Duration::from_millis(100)); // poll
    }
    up.read_until(&format!("node {second} ended"))?;
    up.ctrl_c()?;
    let mut up = Up::spawn(fixture, &["--nodes", "3"])?;
    let output = up.read_until(READY_LINE)?;
    let members = member_ids(&output);
    ensure!(members.len() == 3 && !members.contains(&second), "the members are {members:?}, and {second} was removed");
    for node in 1..=3 {
        up.api = Api::new(fixture.address_of(node));
        up.log_in("guest").with_context(|| format!("the node at {}", fixture.address_of(node)))?;
    }
    up.ctrl_c()
}

/// Returns the cluster's IDs of the nodes, in start order.
fn member_ids(output: &[String]) -> Vec<u64> {
    let line = output.iter().find_map(|line| line.strip_prefix("Cluster members: "));
    let names = line.into_iter().flat_map(|line| line.split(", ")).filter_map(|name| name.strip_prefix("node "));
    names.filter_map(|number| number.parse().ok()).collect()
}

fn single_node_on_cluster_data(fixture: &Fixture) -> Result<()> {
    let (success, output) = Up::spawn(fixture, &[])?.wait()?;
    ensure!(!success && output.contains("`--nodes 3` or more"), "unexpected output: {output}");
    Ok(())
}

fn fresh_start(fixture: &Fixture) -> Result<()> {
    let up = Up::start(fixture, &["--fresh"])?;
    ensure!(up.log_in("guest").is_err(), "a user can still log in after --fresh");
    up.ctrl_c()
}

fn on_cassandra(fixture: &Fixture) -> Result<()> {
    for _ in 0..2 {
        let up = Up::start(fixture, &["--store", "cassandra"])?;
        for user in talk::roster()?.people {
            up.log_in(&user.name)?;
        }
        up.ctrl_c()?;
    }
    Ok(())
}
