//! Divides `cargo test --workspace` into stages. Whatever no stage names belongs to `unit` or `system`, so a new test always runs.

use std::process::Command;

use anyhow::Result;
use serde_json::Value;

use super::suites::run_and_tally;
use super::tally::Tally;
use crate::run;

/// The test binaries that need neither the server nor the load harness.
pub const CORE: &[&str] = &["--test=schema", "--test=store", "--test=cluster", "--test=actors", "--test=features"];
pub const SYSTEM: &str = "--test=system";
const API: &str = "--test=api";

/// Modules of the `system` binary that have stages of their own.
pub const RELEASE: &[&str] = &["release::"];
pub const CLUSTER: &[&str] = &["cluster::", "access::cascade"];
pub const LOAD: &[&str] = &["bench::", "kill::", "replay::", "store_process::"];

pub fn core() -> Result<Tally> {
    run_and_tally(&mut timed_tests(CORE))
}

pub fn api() -> Result<Tally> {
    run_and_tally(&mut timed_tests(&[API]))
}

pub fn unit() -> Result<Tally> {
    let others = other_binaries(&run::metadata()?);
    let targets = ["--lib", "--bins"].into_iter().chain(others.iter().map(String::as_str));
    run_and_tally(&mut timed_tests(&Vec::from_iter(targets)))
}

/// A filter matches anywhere in a name, so a test belongs to the first group that matches it. No modules select what is left.
pub fn system(modules: &[&str]) -> Result<Tally> {
    let earlier = [RELEASE, LOAD, CLUSTER].into_iter().take_while(|group| *group != modules).flatten();
    run_and_tally(timed_tests(&[SYSTEM]).args(modules).args(earlier.flat_map(|module| ["--skip", module])))
}

pub fn service_tests(filters: &[&str]) -> Command {
    let mut tests = timed_tests(&["--test=services"]);
    tests.args(filters);
    tests
}

fn other_binaries(metadata: &Value) -> Vec<String> {
    let packages = metadata["packages"].as_array().into_iter().flatten();
    packages
        .flat_map(|package| package["targets"].as_array().into_iter().flatten())
        .filter(|target| target["kind"][0] == "test" && target["test"] == true)
        .filter_map(|target| Some(format!("--test={}", target["name"].as_str()?)))
        .filter(|flag| !CORE.contains(&flag.as_str()) && flag != SYSTEM && flag != API)
        .collect()
}

/// `cargo test` with the duration of each test. Further arguments go to the test binaries.
fn timed_tests(targets: &[&str]) -> Command {
    let mut tests = run::cargo();
    // `--report-time` is unstable. A runner enables it in the test binaries alone, without affecting the build.
    tests.args(["test", "--workspace", "--no-fail-fast", "--config", "target.'cfg(all())'.runner=['env', 'RUSTC_BOOTSTRAP=1']"]);
    tests.args(targets).args(["--", "-Zunstable-options", "--report-time"]);
    tests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binaries_without_a_stage_run_with_the_unit_tests() {
        let others = other_binaries(&run::metadata().unwrap());
        let has = |name: &str| others.contains(&format!("--test={name}"));
        assert!(has("isolated") && has("process") && has("cli"), "{others:?}");
        assert!(!has("services") && !has("system") && !has("actors"), "{others:?}");
    }
}
