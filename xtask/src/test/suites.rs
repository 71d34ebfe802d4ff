//! The test stages that consist of a few commands. `stages.rs` lists all stages.

use std::process::Command;

use anyhow::{Context, Result};

use super::tally::{self, Tally, WHOLE_STAGE};
use super::{build, cassandra, slowest, venv};
use crate::{client, doctor, run};

/// The exit code of a test that lacks root, loop devices or network namespaces.
const EXIT_SKIPPED: i32 = 77;
/// API files spend part of their time waiting for the server's timers, so two of them leave two cores partly idle.
const API_WORKERS: [&str; 2] = ["--fileParallelism", "--maxWorkers=3"];
/// A browser file keeps about one core busy.
const BROWSER_WORKERS: [&str; 2] = ["--fileParallelism", "--maxWorkers=2"];

/// Leaves the kills of offline commands to `rust/load`, because 200 of each take over 15 minutes.
pub fn kills() -> Result<Tally> {
    // The test reports each kill. With its output captured, a slow machine would reach the runner's limit on silence.
    let arguments = ["test", "--workspace", "--test", "system", "--", "kill::", "--skip", "kill::commands::", "--no-capture"];
    run_and_tally(run::cargo().args(arguments).env("HUBBUB_KILLS", "200"))
}

pub fn power() -> Result<Tally> {
    run_and_tally(Command::new("python3").arg("store/tests/power_cut.py").env("CARGO_TARGET_DIR", run::target_folder()?))
}

pub fn net(group: &str) -> Result<Tally> {
    run_and_tally(&mut net_cases(group))
}

pub fn net_on_cassandra() -> Result<Tally> {
    cassandra::with_cluster(1, &["--quick-tables"], |_| net_cases("service"))
}

fn net_cases(group: &str) -> Command {
    let mut tests = run::cargo();
    tests.args(["test", "--workspace", "--test", "net", "--", group]).env_remove("HUBBUB_CQL").env_remove("HUBBUB_BIN");
    tests
}

pub fn production() -> Result<Tally> {
    // The test has no route to a Maven repository.
    crate::cassandra::fetch_jars()?;
    let node = build::server()?;
    // Linux appends "(deleted)" to the name once a build has replaced the file.
    let xtask = std::env::current_exe()?.with_file_name("xtask");
    run_and_tally(Command::new("python3").arg("tests/deploy/production_test.py").env("HUBBUB_BIN", node).env("XTASK_BIN", xtask))
}

pub fn compose() -> Result<Tally> {
    containers(&["tests/deploy/containers_compose_test.py"])
}

/// Runs the chart's tests whose names contain `filter`.
pub fn chart(filter: &str) -> Result<Tally> {
    containers(&["tests/deploy/containers_chart_test.py", "-k", filter])
}

fn containers(args: &[&str]) -> Result<Tally> {
    // The tests have no route to a Maven repository.
    crate::cassandra::fetch_jars()?;
    run_and_tally(Command::new("python3").args(args).env("HUBBUB_BIN", build::server()?))
}

pub fn web_unit() -> Result<Tally> {
    run_and_tally(run::npm("web").args(["run", "test"]))
}

pub fn web_types() -> Result<Tally> {
    let types = run::checked(run::npm("web").args(["run", "check"]));
    let budget = run::checked(Command::new("node").arg("app/build/budget.mjs").current_dir("web"));
    Ok(Tally::of(types.and(budget).is_ok()))
}

pub fn docs(name: &str) -> Result<Tally> {
    run_and_tally(Command::new("node").arg("--test").arg(format!("tests/docs/{name}.test.mjs")).env("HUBBUB_BIN", build::server_path()?))
}

/// Which files of a Vitest directory to run.
#[derive(Clone, Copy)]
pub enum Files {
    Every,
    Only(&'static [&'static str]),
    /// One shard, such as `1/2`, of all but the named files.
    Except(&'static [&'static str], &'static str),
}

impl Files {
    fn arguments(self, directory: &str) -> Vec<String> {
        match self {
            Self::Every => Vec::new(),
            Self::Only(names) => names.iter().map(|name| format!("{directory}/{name}.test.ts")).collect(),
            Self::Except(names, shard) => {
                names.iter().map(|name| format!("--exclude=**/{name}.test.ts")).chain([format!("--shard={shard}")]).collect()
            }
        }
    }
}

/// `part` is `quick`, `cluster` or `rest`. Clusters run one at a time.
pub fn api(part: &str, files: Files) -> Result<Tally> {
    let mut tests = e2e_suite("api")?;
    tests.args(files.arguments("api")).args(["--mode", part]).env("HUBBUB_BIN", build::server_path()?);
    if part != "cluster" {
        tests.args(API_WORKERS);
    }
    let output = run::stream(&mut tests)?;
    let mut tally = tally_of(&output);
    // Vitest also counts the tests of the other parts as skipped. Only a real skip has this line.
    tally.skipped.truncate(output.lines.iter().filter(|line| line.contains("SKIP (")).count());
    Ok(tally)
}

pub fn browser(files: Files) -> Result<Tally> {
    run_and_tally(browser_suite("tests")?.args(files.arguments("tests")).args(BROWSER_WORKERS).env("HUBBUB_BIN", build::server_path()?))
}

/// Needs no server, so it can run beside the server's build. The other tests in `clients` reuse the packages.
pub fn sdk_packages(files: Files) -> Result<Tally> {
    run_and_tally(e2e_suite("clients")?.args(files.arguments("clients")))
}

pub fn sdks(files: Files) -> Result<Tally> {
    run_and_tally(e2e_suite("clients")?.args(files.arguments("clients")).env("HUBBUB_BIN", build::server_path()?))
}

pub fn clients(files: Files) -> Result<Tally> {
    run_and_tally(browser_suite("clients")?.args(files.arguments("clients")).env("HUBBUB_BIN", build::server_path()?))
}

pub fn deploy() -> Result<Tally> {
    let node = build::server()?;
    let python = venv::python("tests/deploy/requirements.txt")?;
    let mut tally = run_and_tally(browser_suite("deploy")?.env("HUBBUB_BIN", &node))?;
    for name in [
        "machine",
        "nginx",
        "backup",
        "chart",
        "chart_settings",
        "chart_load",
        "chart_monitoring",
        "chart_operations",
        "chart_dependency",
        "release",
    ] {
        let script = format!("tests/deploy/{name}_test.py");
        tally.add(run_and_tally(Command::new(&python).arg(script).env("HUBBUB_BIN", &node))?);
    }
    Ok(tally)
}

pub fn independent_clients() -> Result<Tally> {
    client::install_in("tests/foreign")?;
    let node = build::server()?;
    let python = venv::python("tests/foreign/requirements.txt")?;
    let mut tally = run_and_tally(Command::new(&python).arg("tests/foreign/state_hash_test.py"))?;
    for script in ["tests/foreign/python_test.py", "tests/foreign/routes_test.py", "tests/foreign/protocol_test.py"] {
        tally.add(run_and_tally(Command::new(&python).arg(script).env("HUBBUB_BIN", &node))?);
    }
    let echo = node.with_file_name("examples").join("echo");
    tally.add(run_and_tally(Command::new(&python).arg("tests/foreign/rfc6455_test.py").env("HUBBUB_ECHO", &echo))?);
    tally.add(run_and_tally(
        Command::new("node").args(["--test", "tests/foreign/golden.test.mjs", "tests/foreign/ws.test.mjs"]).env("HUBBUB_BIN", &node),
    )?);
    Ok(tally)
}

/// The checks of CPU ratios and instructions need optimised builds, so `cargo xtask bench --regression` runs those.
pub fn regression_checks() -> Result<Tally> {
    let node = build::server()?;
    let bench = |arguments: &[&str]| {
        let mut command = Command::new(node.with_file_name("hubbub-bench"));
        command.args(arguments).env("HUBBUB_BIN", &node);
        command
    };
    let mut tally = run_and_tally(&mut bench(&["regression", "--only", "idle", "--only", "jitter", "--only", "counts"]))?;
    tally.add(run_and_tally(&mut bench(&["audience", "--check"]))?);
    let mut writes = bench(&["realistic", "--users", "1000", "--steps", "0", "--writes-max", "4", "--features"]);
    tally.add(Tally::of(run::inherit(&mut writes)?));
    let mut elasticity = bench(&["elasticity", "--users", "600", "--rate", "10", "--duration", "10s"]);
    tally.add(Tally::of(run::inherit(&mut elasticity)?));
    Ok(tally)
}

/// Runs the tests in one directory of `web/e2e`.
fn e2e_suite(directory: &str) -> Result<Command> {
    client::install()?;
    let mut tests = run::npm("web/e2e");
    tests.args(["exec", "--", "vitest", "run", "--dir", directory]);
    Ok(tests)
}

pub fn browser_suite(directory: &str) -> Result<Command> {
    let mut tests = e2e_suite(directory)?;
    tests.env("CHROMIUM", doctor::chromium().context("Chromium is missing")?);
    Ok(tests)
}

pub fn run_and_tally(command: &mut Command) -> Result<Tally> {
    let output = run::stream(command)?;
    if output.code == Some(EXIT_SKIPPED) {
        return Ok(Tally::skip(format!("{WHOLE_STAGE}It needs root on Linux, with loop devices and network namespaces; see its output.")));
    }
    Ok(tally_of(&output))
}

fn tally_of(output: &run::Output) -> Tally {
    Tally { durations: slowest::read(&output.lines), ..tally::read(&output.lines, output.success) }
}
