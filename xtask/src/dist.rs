//! `cargo xtask dist`: builds the binaries of a published package, with profile-guided optimisation of the server.
//!
//! An instrumented server runs under the load harness, and the compiler then builds it again with the recorded branch counts.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::{doctor, run};

/// Arguments of `hubbub-bench`. The compiler treats code that none of them reaches as cold. The `overload` runs reach the code that
/// only a busy node takes, in small rooms, in large rooms and in a cluster.
const TRAINING: &[&str] = &[
    "realistic --users 3000 --seconds 15 --features --steps 0",
    "run product --start --duration 15s",
    "run town --start --users 1000 --duration 15s",
    "run soak --start --cluster --nodes 3 --duration 15s",
    "audience --viewers 1000 --likes --posters 100 --rate 10 --seconds 10",
    "overload --sides default --nodes 1 --connections 3000 --room-sizes 2,10 --capacity 5000 --seconds 2",
    "overload --sides default --nodes 1 --connections 3000 --room-sizes 100 --capacity 1000 --seconds 2",
    "overload --sides default --nodes 3 --connections 3000 --room-sizes 2,10 --capacity 2500 --seconds 2",
];

/// The harness's exit codes for missed latency thresholds, which an instrumented server is not expected to meet.
const THRESHOLD_EXIT_CODES: [i32; 2] = [98, 99];

pub fn run() -> Result<()> {
    // Node and npm build the embedded client, unless the variable selects a prebuilt one or none.
    let builds_client = std::env::var_os("HUBBUB_EMBED_WEB").is_none_or(|source| source.is_empty() || source == "build");
    doctor::require(&doctor::REQUIRED[..if builds_client { 5 } else { 3 }])?;
    let compiler = Compiler::find()?;
    let target = std::path::absolute(run::target_folder()?)?;
    let raw = target.join("profile/raw");
    let merged = target.join("profile/hubbub.profdata");

    println!("1/4 Building the load harness");
    // A separate build keeps the features of its dependencies out of the server.
    let built = run::inherit(run::cargo().args(["build", "--locked", "--profile=dist", "--package=hubbub-loadtest"]))?;
    ensure!(built, "cannot build the load harness");

    println!("2/4 Building an instrumented server");
    let server = compiler.build_server(&target, &format!("-Cprofile-generate={}", raw.display()))?;

    println!("3/4 Recording a profile");
    train(&target.join("dist/hubbub-bench"), &server, &raw)?;
    run::checked(Command::new(&compiler.profdata).args(["merge", "--output"]).args([&merged, &raw]))?;

    println!("4/4 Building the optimised server");
    let server = compiler.build_server(&target, &format!("-Cprofile-use={}", merged.display()))?;
    // Cargo may have left a hard link into its cache here, which copying onto it would overwrite.
    let copy = target.join("profile/hubbub");
    let published = target.join("dist/hubbub");
    fs::copy(server, &copy)?;
    fs::rename(copy, &published)?;
    println!("Built {} and hubbub-bench beside it", published.display());
    Ok(())
}

fn train(harness: &Path, server: &Path, raw: &Path) -> Result<()> {
    if raw.exists() {
        fs::remove_dir_all(raw)?;
    }
    for (number, arguments) in TRAINING.iter().enumerate() {
        let mut command = Command::new(harness);
        command.args(arguments.split(' ')).env("HUBBUB_BIN", server);
        // With `%m`, each process adds its counts to the same file.
        command.env("LLVM_PROFILE_FILE", raw.join(format!("{number}-%m.profraw")));
        let output = run::stream(&mut command)?;
        let is_complete = output.success || output.code.is_some_and(|code| THRESHOLD_EXIT_CODES.contains(&code));
        ensure!(is_complete, "`hubbub-bench {arguments}` failed");
        let recorded = fs::read_dir(raw).into_iter().flatten().flatten();
        let recorded = recorded.filter(|file| file.metadata().is_ok_and(|metadata| metadata.len() > 0));
        ensure!(recorded.count() > number, "the server wrote no profile during `hubbub-bench {arguments}`");
    }
    Ok(())
}

struct Compiler {
    host: String,
    profdata: PathBuf,
}

impl Compiler {
    /// Fails before the long builds if `llvm-profdata` is missing or cannot read this compiler's profiles.
    fn find() -> Result<Self> {
        let version = run::capture(Command::new("rustc").arg("-vV"))?;
        let host = version.lines().find_map(|line| line.strip_prefix("host: ")).context("`rustc -vV` names no host")?;
        let wanted = llvm_major(&version).context("`rustc -vV` names no LLVM version")?;
        let libraries = PathBuf::from(run::capture(Command::new("rustc").args(["--print", "target-libdir"]))?);
        let profdata = std::env::var_os("LLVM_PROFDATA").map_or_else(|| libraries.with_file_name("bin/llvm-profdata"), PathBuf::from);
        let found = run::capture(Command::new(&profdata).arg("--version")).unwrap_or_default();
        ensure!(
            llvm_major(&found) == Some(wanted),
            "{} is missing or is not of LLVM {wanted}: run `rustup component add llvm-tools`, or set LLVM_PROFDATA to that version",
            profdata.display()
        );
        Ok(Self { host: host.to_owned(), profdata })
    }

    /// Returns the binary's path. With `--target`, the flag does not apply to build scripts and macros.
    fn build_server(&self, target: &Path, flag: &str) -> Result<PathBuf> {
        let inherited = std::env::var("RUSTFLAGS").unwrap_or_default();
        let flags: Vec<_> = inherited.split_whitespace().chain([flag]).collect();
        let mut build = run::cargo();
        build.args(["build", "--locked", "--profile=dist", "--bin=hubbub", "--target", &self.host]);
        build.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
        ensure!(run::inherit(&mut build)?, "cannot build the server");
        Ok(target.join(&self.host).join("dist/hubbub"))
    }
}

/// Reads the major version of LLVM from the version text of `rustc` or of an LLVM tool.
fn llvm_major(text: &str) -> Option<u32> {
    let (_, version) = text.split_once("LLVM version")?;
    version.trim_start_matches([':', ' ']).split('.').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn llvm_version_is_read_from_the_compiler_and_from_tools() {
        assert_eq!(llvm_major("release: 1.95.0\nLLVM version: 22.1.2"), Some(22));
        assert_eq!(llvm_major("LLVM (http://llvm.org/):\n  LLVM version 22.1.2-rust-1.95.0-stable\n  Optimized build."), Some(22));
        assert_eq!(llvm_major("Debian LLVM version 14.0.6"), Some(14));
        assert_eq!(llvm_major(""), None);
    }
}
