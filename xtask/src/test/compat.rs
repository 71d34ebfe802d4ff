//! `cargo xtask compat`: tests this build against every release, which it builds from git history, once per machine.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use toml::{Table, Value};

use super::rust::service_tests;
use super::stages::STAGES;
use super::suites::{e2e_suite, run_and_tally};
use super::tally::Tally;
use super::{Options, build, cassandra};
use crate::output::print_line;
use crate::{client, run};

struct Release {
    version: &'static str,
    commit: &'static str,
    feature_level: u16,
    /// Unique to the release, to give its crates their own artifact hashes. Cargo would otherwise confuse equally named crates.
    codegen_units: i64,
}

const RELEASES: &[Release] = &[
    Release { version: "0.1", commit: "f27fe53", feature_level: 0, codegen_units: 15 },
    Release { version: "0.2", commit: "a2615025", feature_level: 1, codegen_units: 14 },
    Release { version: "0.3", commit: "c6a075ac", feature_level: 2, codegen_units: 13 },
    Release { version: "0.4", commit: "21e59790", feature_level: 2, codegen_units: 12 },
    Release { version: "0.5", commit: "d0518bf8", feature_level: 3, codegen_units: 11 },
];

pub fn run() -> Result<()> {
    let only = STAGES.iter().map(|stage| stage.name.to_owned()).filter(|name| name.starts_with("compat-")).collect();
    super::run(&Options { only, ..Options::default() })
}

pub(super) fn clients(version: &str) -> Result<Tally> {
    let node = build::server()?;
    // The tests wait for the node to serve its first page.
    client::build()?;
    with_release(version, |release, tree| {
        let mut sdk = e2e_suite("compat")?;
        sdk.env("HUBBUB_BIN", &node).env("HUBBUB_RELEASED_SDK", tree.join("web/sdk"));
        let mut tally = run_and_tally(sdk.env("HUBBUB_RELEASED_LEVEL", release.feature_level.to_string()))?;
        let output = run::target_folder()?.join("compat").join(release.commit);
        recreate(&output)?;
        let mut harness = Command::new(tree.join("target/debug/hubbub-bench"));
        harness.args(["run", "quick", "--start", "--users", "50", "--history", "history", "--server"]).arg(&node).current_dir(output);
        tally.add(Tally::of(run::stream(&mut harness)?.success));
        Ok(tally)
    })
}

pub(super) fn upgrade_on_store_process(version: &str) -> Result<Tally> {
    with_release(version, |release, tree| run_and_tally(&mut upgrade_test("upgrade::on_the_store_process", release, tree)))
}

pub(super) fn upgrade_on_cassandra(version: &str) -> Result<Tally> {
    with_release(version, |release, tree| {
        cassandra::with_cluster(1, &["--quick-tables"], |_| upgrade_test("upgrade::on_cassandra", release, tree))
    })
}

fn upgrade_test(name: &str, release: &Release, tree: &Path) -> Command {
    let mut test = service_tests(&[name, "--nocapture"]);
    test.env("HUBBUB_RELEASED_BIN", tree.join("target/debug/hubbub")).env("HUBBUB_RELEASED_LEVEL", release.feature_level.to_string());
    test
}

/// `test` receives the release's built source tree.
fn with_release(version: &str, test: impl Fn(&Release, &Path) -> Result<Tally>) -> Result<Tally> {
    let release = RELEASES.iter().find(|release| release.version == version).context("unknown release")?;
    test(release, &release.built_tree()?)
}

impl Release {
    fn built_tree(&self) -> Result<PathBuf> {
        let commit = self.commit;
        let releases = run::cache_folder()?.join("releases");
        std::fs::create_dir_all(&releases)?;
        let tree = releases.join(commit);
        let stamp = tree.join("built");
        // Another checkout may be building the same release.
        let lock = std::fs::File::create(releases.join("lock"))?;
        if !stamp.exists() {
            lock.lock()?;
        }
        if stamp.exists() {
            return Ok(tree);
        }
        print_line(&format!("building release {commit} (first run only)"));
        recreate(&tree)?;
        run::capture(Command::new("git").args(["archive", commit, "--output"]).arg(tree.join("source.tar")))
            .with_context(|| format!("cannot read commit {commit}; in a shallow clone, run `git fetch --unshallow`"))?;
        run::capture(Command::new("tar").args(["-xf", "source.tar"]).current_dir(&tree))?;
        run::checked(Command::new("npm").args(["ci", "--workspace=sdk"]).current_dir(tree.join("web")))?;
        // The current build directory, profile and feature set (hence `--examples`) let Cargo reuse compiled dependencies.
        self.use_current_profile(&tree.join("Cargo.toml"))?;
        let mut build = run::cargo();
        build.current_dir(&tree).env("CARGO_TARGET_DIR", tree.join("target")).env("CARGO_BUILD_BUILD_DIR", run::target_folder()?);
        run::checked(build.args(["build", "--locked", "--workspace", "--bin", "hubbub", "--bin", "hubbub-bench", "--examples"]))?;
        std::fs::write(stamp, "")?;
        Ok(tree)
    }

    fn use_current_profile(&self, manifest: &Path) -> Result<()> {
        let read = |path: &Path| anyhow::Ok(std::fs::read_to_string(path)?.parse::<Table>()?);
        let mut released = read(manifest)?;
        let mut profile = read(Path::new("Cargo.toml"))?["profile"].clone();
        let packages = profile["dev"]["package"].as_table_mut().context("`profile.dev.package` is not a table")?;
        let members =
            released["workspace"]["members"].as_array().into_iter().flatten().filter_map(|path| path.as_str()?.rsplit('/').next());
        for name in members.filter(|name| *name != "xtask").map(|name| format!("hubbub-{name}")).chain(["hubbub".to_owned()]) {
            let settings = [("codegen-units", Value::from(self.codegen_units)), ("incremental", false.into()), ("debug", false.into())];
            packages.insert(name, Table::from_iter(settings.map(|(key, value)| (key.to_owned(), value))).into());
        }
        released.insert("profile".to_owned(), profile);
        Ok(std::fs::write(manifest, toml::to_string(&released)?)?)
    }
}

fn recreate(directory: &Path) -> Result<()> {
    if directory.exists() {
        std::fs::remove_dir_all(directory)?;
    }
    Ok(std::fs::create_dir_all(directory)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_release_has_its_stages() {
        for Release { version, .. } in RELEASES {
            for suite in ["clients", "store", "cql"] {
                let name = format!("compat-{suite}/{version}");
                assert!(STAGES.iter().any(|stage| stage.name == name), "add {name} to stages.rs");
            }
        }
    }
}
