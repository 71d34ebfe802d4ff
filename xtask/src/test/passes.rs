//! Remembers which stages have passed on which sources, for `--resume`.

use std::collections::BTreeMap;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::tally::Tally;
use crate::{repo, run};

/// The prefixes of the environment variables that change what tests do.
const VARIABLES: &[&str] =
    &["HUBBUB_", "E2EE_", "FUZZ_", "GOLDEN", "PROPTEST_", "SEED", "SIM_", "RUSTFLAGS", "CHROMIUM", "FIREFOX", "REDIS_"];

/// One file per stage, which holds the fingerprint of the sources on which the stage last passed.
pub struct Passes {
    repository: PathBuf,
    directory: PathBuf,
    /// Taken before the builds.
    fingerprint: String,
}

impl Passes {
    pub fn open(repository: &Path, directory: PathBuf) -> Result<Self> {
        fs::create_dir_all(&directory)?;
        Ok(Self { repository: repository.to_owned(), directory, fingerprint: fingerprint(repository)? })
    }

    pub fn contains(&self, stage: &str) -> bool {
        fs::read_to_string(self.file(stage)).is_ok_and(|recorded| recorded == self.fingerprint)
    }

    /// A stage has passed if nothing failed or was skipped, and the sources are still those from the start of the run.
    pub fn record(&self, stage: &str, tally: &Tally) -> Result<()> {
        let passed = tally.failed == 0 && tally.skipped.is_empty() && fingerprint(&self.repository)? == self.fingerprint;
        Ok(fs::write(self.file(stage), if passed { self.fingerprint.as_str() } else { "" })?)
    }

    fn file(&self, stage: &str) -> PathBuf {
        self.directory.join(stage.replace('/', "-"))
    }
}

/// Covers every file that git does not ignore, the toolchains, and `VARIABLES`.
fn fingerprint(repository: &Path) -> Result<String> {
    let mut hash = DefaultHasher::new();
    for path in repo::paths(repository)? {
        fs::read(repository.join(&path)).ok().hash(&mut hash);
        path.hash(&mut hash);
    }
    // The `install` stage tests the last commit.
    for command in [&["git", "rev-parse", "HEAD^{tree}"][..], &["rustc", "--version"], &["node", "--version"]] {
        run::capture(Command::new(command[0]).args(&command[1..]).current_dir(repository)).ok().hash(&mut hash);
    }
    for (name, value) in BTreeMap::from_iter(std::env::vars_os()) {
        if VARIABLES.iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            // The value may name a file, such as another server.
            fs::metadata(&value).and_then(|file| file.modified()).ok().hash(&mut hash);
            (name, value).hash(&mut hash);
        }
    }
    Ok(format!("{:016x}", hash.finish()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repository() -> tempfile::TempDir {
        let repository = tempfile::tempdir().unwrap();
        run::capture(Command::new("git").arg("init").current_dir(&repository)).unwrap();
        fs::write(repository.path().join(".gitignore"), "/target").unwrap();
        repository
    }

    fn open(repository: &tempfile::TempDir) -> Passes {
        Passes::open(repository.path(), repository.path().join("target")).unwrap()
    }

    #[test]
    fn a_pass_holds_until_any_file_changes() {
        let repository = repository();
        for content in [[0xff, 1], [0xff, 2]] {
            open(&repository).record("rust/core", &Tally::success()).unwrap();
            assert!(open(&repository).contains("rust/core"));
            assert!(!open(&repository).contains("rust/unit"));
            fs::write(repository.path().join("fixture.gz"), content).unwrap();
            assert!(!open(&repository).contains("rust/core"));
        }
    }

    #[test]
    fn a_failure_or_a_skip_withdraws_a_pass() {
        let repository = repository();
        let passes = open(&repository);
        for tally in [Tally::failure(), Tally::skip("no tool".to_owned())] {
            passes.record("api", &Tally::success()).unwrap();
            passes.record("api", &tally).unwrap();
            assert!(!passes.contains("api"));
        }
    }

    #[test]
    fn a_stage_whose_sources_changed_meanwhile_has_passed_on_neither_version() {
        let repository = repository();
        let passes = open(&repository);
        fs::write(repository.path().join("new.rs"), "").unwrap();
        passes.record("api", &Tally::success()).unwrap();
        assert!(!passes.contains("api"));
        assert!(!open(&repository).contains("api"));
    }
}
