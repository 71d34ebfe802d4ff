//! Installs the last commit as a user would, and tests the result in a browser.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::suites::{browser_suite, run_and_tally};
use super::tally::Tally;
use crate::run;

pub fn run() -> Result<Tally> {
    // Outside the checkout, whose path may have spaces, which jemalloc refuses without our Cargo configuration.
    let binary = install_head(run::cargo, &std::env::current_dir()?, &run::cache_folder()?.join("install"))?;
    run_and_tally(browser_suite("installed")?.env("HUBBUB_BIN", binary))
}

/// Installs the last commit of `repository` under `root`, and returns the path of the binary.
fn install_head(cargo: impl Fn() -> Command, repository: &Path, root: &Path) -> Result<PathBuf> {
    let target = root.join("target");
    let url = format!("file://{}", repository.display());
    let head = run::capture(Command::new("git").args(["rev-parse", "HEAD"]).current_dir(repository))?;
    let stamp = root.join("commit");
    // Cargo ignores modification times in its git checkouts, so it would reuse the libraries of an earlier commit.
    if !fs::read_to_string(&stamp).is_ok_and(|commit| commit == head) {
        run::checked(cargo().args(["clean", "--release", "--workspace"]).current_dir(repository).env("CARGO_TARGET_DIR", &target))?;
        fs::create_dir_all(root)?;
        fs::write(stamp, &head)?;
    }
    let mut install = cargo();
    install.args(["install", "--locked", "--force", "--git", &url, "--rev", &head, "hubbub", "--root"]).arg(root);
    // `cargo install --git` does not read this checkout's `.cargo/config.toml`, which has set the last four for this process.
    for variable in ["HUBBUB_EMBED_WEB", "CFLAGS", "MAKEFLAGS", "CONFIG_SITE", "JEMALLOC_SYS_WITH_MALLOC_CONF"] {
        install.env_remove(variable);
    }
    run::checked(install.env("CARGO_TARGET_DIR", target))?;
    Ok(root.join("bin/hubbub"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MANIFEST: &str = r#"
        [workspace]
        [package]
        name = "hubbub"
        edition = "2024"
        [dependencies]
        library = { path = "library" }
    "#;

    #[test]
    fn an_install_rebuilds_after_a_commit_and_only_then() {
        let temp = tempfile::tempdir().unwrap();
        let repository = temp.path().join("repository");
        let write = |path: &str, text: &str| {
            let path = repository.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let git = |arguments: &[&str]| {
            let mut git = Command::new("git");
            git.args(["-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]);
            run::capture(git.args(arguments).current_dir(&repository)).unwrap();
        };
        let cargo = || {
            let mut cargo = run::cargo();
            cargo.env("CARGO_HOME", temp.path().join("cargo"));
            cargo
        };
        let install = || install_head(cargo, &repository, &temp.path().join("install")).unwrap();
        let commit_and_install = |text: &str| {
            write("library/src/lib.rs", &format!("pub const TEXT: &str = {text:?};"));
            git(&["add", "."]);
            git(&["commit", "-m", text]);
            run::capture(&mut Command::new(install())).unwrap()
        };
        write("Cargo.toml", MANIFEST);
        write("src/main.rs", r#"fn main() { print!("{}", library::TEXT) }"#);
        write("library/Cargo.toml", "[package]\nname = \"library\"\nedition = \"2024\"");
        git(&["init"]);

        assert_eq!(commit_and_install("first"), "first");
        assert_eq!(commit_and_install("second"), "second");
        let built_at = |binary: PathBuf| binary.metadata().unwrap().modified().unwrap();
        let before = built_at(temp.path().join("install/bin/hubbub"));
        assert_eq!(built_at(install()), before);
    }
}
