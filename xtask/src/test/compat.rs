//! `cargo xtask compat`: upgrades a cluster from the previous release, which it builds from git history, once per machine.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use toml::{Table, Value};

use super::rust::service_tests;
use super::suites::run_and_tally;
use super::tally::Tally;
use super::{Options, cassandra};
use crate::output::print_line;
use crate::run;

/// The commit of 0.6.0.
const PREVIOUS_RELEASE: &str = "de634bc3";
/// Names a binary of that release, which saves building it.
const BINARY_VARIABLE: &str = "HUBBUB_RELEASED_BIN";
/// An unusual value gives the release's crates their own artifact hashes. Cargo would otherwise confuse equally named crates.
const CODEGEN_UNITS: i64 = 10;

pub fn run() -> Result<()> {
    super::run(&Options { only: vec!["compat".to_owned()], ..Options::default() })
}

pub(super) fn on_store_process() -> Result<Tally> {
    run_and_tally(&mut upgrade_tests("upgrade::on_the_store_process", &released_binary()?))
}

pub(super) fn on_cassandra() -> Result<Tally> {
    let binary = released_binary()?;
    cassandra::with_cluster(1, &["--quick-tables"], |_| upgrade_tests("upgrade::on_cassandra", &binary))
}

fn upgrade_tests(filter: &str, binary: &Path) -> Command {
    let mut tests = service_tests(&[filter, "--nocapture", "--test-threads=1"]);
    tests.env(BINARY_VARIABLE, binary);
    tests
}

fn released_binary() -> Result<PathBuf> {
    if let Some(binary) = std::env::var_os(BINARY_VARIABLE) {
        return Ok(std::path::absolute(binary)?);
    }
    let releases = run::cache_folder()?.join("releases");
    std::fs::create_dir_all(&releases)?;
    // Another checkout may be building the same release.
    let lock = std::fs::File::create(releases.join("lock"))?;
    lock.lock()?;
    let tree = releases.join(PREVIOUS_RELEASE);
    let stamp = tree.join("built");
    if !stamp.exists() {
        build_release(&tree)?;
        std::fs::write(stamp, "")?;
    }
    Ok(tree.join("target/debug/hubbub"))
}

fn build_release(tree: &Path) -> Result<()> {
    print_line(&format!("building release {PREVIOUS_RELEASE} (first run only)"));
    std::fs::create_dir_all(tree)?;
    run::capture(Command::new("git").args(["archive", PREVIOUS_RELEASE, "--output"]).arg(tree.join("source.tar")))
        .with_context(|| format!("cannot read commit {PREVIOUS_RELEASE}; in a shallow clone, run `git fetch --unshallow`"))?;
    run::capture(Command::new("tar").args(["-xf", "source.tar"]).current_dir(tree))?;
    // The current build directory, profile and feature set (hence `--examples`) let Cargo reuse compiled dependencies.
    use_current_profile(&tree.join("Cargo.toml"))?;
    let mut build = run::cargo();
    build.current_dir(tree).env("CARGO_TARGET_DIR", tree.join("target")).env("CARGO_BUILD_BUILD_DIR", run::target_folder()?);
    run::checked(build.args(["build", "--locked", "--workspace", "--bin", "hubbub", "--examples"]))
}

fn use_current_profile(manifest: &Path) -> Result<()> {
    let read = |path: &Path| anyhow::Ok(std::fs::read_to_string(path)?.parse::<Table>()?);
    let mut released = read(manifest)?;
    let mut profile = read(Path::new("Cargo.toml"))?["profile"].clone();
    let packages = profile["dev"]["package"].as_table_mut().context("`profile.dev.package` is not a table")?;
    let members = released["workspace"]["members"].as_array().into_iter().flatten().filter_map(|path| path.as_str()?.rsplit('/').next());
    for name in members.filter(|name| *name != "xtask").map(|name| format!("hubbub-{name}")).chain(["hubbub".to_owned()]) {
        let settings = [("codegen-units", Value::from(CODEGEN_UNITS)), ("incremental", false.into()), ("debug", false.into())];
        packages.insert(name, Table::from_iter(settings.map(|(key, value)| (key.to_owned(), value))).into());
    }
    released.insert("profile".to_owned(), profile);
    Ok(std::fs::write(manifest, toml::to_string(&released)?)?)
}
