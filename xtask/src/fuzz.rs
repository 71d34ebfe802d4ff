//! `cargo xtask fuzz`: coverage-guided fuzzing of every decoder. Builds the separate `fuzz/` workspace with coverage counters and runs
//! libFuzzer on each target in turn. The corpus stays in the target directory for the next run. The targets are in `tests/fuzz`, where
//! ordinary test runs exercise them too.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

use crate::{doctor, run};

/// Instruments every edge and comparison, using passes of the stable compiler.
const FLAGS: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares";
/// A message has at most 64 KiB, and some decoders read slightly more before they reject it.
const INPUT_BYTES_MAX: u32 = 70_000;
const MEMORY_MB_MAX: u32 = 2_048;
const INPUT_TIMEOUT_SECONDS: u32 = 10;
/// Lines of libFuzzer's output to print after a failure.
const LINES_SHOWN: usize = 40;

#[derive(clap::Args)]
pub struct Options {
    /// Only these targets (see --list)
    targets: Vec<String>,
    /// Duration per target
    #[arg(long, default_value_t = 60)]
    seconds: u32,
    /// Run only this input, to reproduce a failure
    #[arg(long, value_name = "FILE")]
    input: Option<PathBuf>,
    /// List the targets and exit
    #[arg(long)]
    list: bool,
}

pub fn run(options: &Options) -> Result<()> {
    doctor::require(&doctor::REQUIRED[..3])?;
    doctor::require(doctor::FOR_FUZZ)?;
    let work_dir = std::path::absolute(run::target_folder()?.join("fuzz"))?;
    let program = build(&work_dir)?;
    let all = run::capture(Command::new(&program).env("FUZZ_TARGET", "list"))?;
    if options.list {
        println!("{all}");
        return Ok(());
    }
    for name in &options.targets {
        ensure!(all.lines().any(|known| known == name), "unknown target `{name}`; see `cargo xtask fuzz --list`");
    }
    let wanted = |name: &&str| options.targets.is_empty() || options.targets.iter().any(|wanted| wanted == name);
    let names: Vec<&str> = all.lines().filter(wanted).collect();
    if let Some(input) = &options.input {
        ensure!(names.len() == 1, "--input requires exactly one target");
        let passed = run::inherit(Command::new(&program).env("FUZZ_TARGET", names[0]).arg(input))?;
        ensure!(passed, "{} fails on {}", names[0], input.display());
        return Ok(());
    }
    let mut failed = Vec::new();
    for name in names {
        if !fuzz_target(&program, &work_dir, name, options.seconds)? {
            failed.push(name);
        }
    }
    if !failed.is_empty() {
        bail!("failed: {}", failed.join(", "));
    }
    Ok(())
}

fn build(work_dir: &Path) -> Result<PathBuf> {
    let host = run::capture(Command::new("rustc").arg("-vV"))?;
    let host = host.lines().find_map(|line| line.strip_prefix("host: ")).context("`rustc -vV` printed no host")?.to_owned();
    // Use the product's dependency versions. Cargo adds those that only fuzzing needs.
    std::fs::copy("Cargo.lock", "fuzz/Cargo.lock")?;
    let mut build = run::cargo();
    // With an explicit target, macros and build scripts are compiled without the counters.
    build.args(["build", "--release", "--manifest-path", "fuzz/Cargo.toml", "--target", &host]).arg("--target-dir").arg(work_dir);
    ensure!(run::inherit(build.env("RUSTFLAGS", FLAGS).env("HUBBUB_EMBED_WEB", "none"))?, "cannot build the fuzz targets");
    Ok(work_dir.join(host).join("release/hubbub-fuzz"))
}

/// Fuzzes one target and returns whether it passed. Prints the failing input otherwise.
fn fuzz_target(program: &Path, work_dir: &Path, name: &str, seconds: u32) -> Result<bool> {
    let corpus = work_dir.join("corpus").join(name);
    let artifacts = work_dir.join("found");
    std::fs::create_dir_all(&corpus)?;
    std::fs::create_dir_all(&artifacts)?;
    let mut fuzzer = Command::new(program);
    fuzzer.env("FUZZ_TARGET", name).env("FUZZ_CORPUS", &corpus).arg(&corpus);
    fuzzer.args([format!("-max_total_time={seconds}"), format!("-max_len={INPUT_BYTES_MAX}"), format!("-rss_limit_mb={MEMORY_MB_MAX}")]);
    fuzzer.args([format!("-timeout={INPUT_TIMEOUT_SECONDS}"), format!("-artifact_prefix={}/{name}-", artifacts.display())]);
    fuzzer.arg("-print_final_stats=1").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let output = fuzzer.spawn().and_then(std::process::Child::wait_with_output).context("cannot start the fuzzer")?;
    let log = String::from_utf8_lossy(&output.stderr);
    let lines: Vec<&str> = log.lines().collect();
    if output.status.success() {
        println!("{name:<16} {}", summary(&lines));
        return Ok(true);
    }
    println!("{name:<16} FAILED\n{}", lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n"));
    if let Some(file) = lines.iter().find_map(|line| line.split("Test unit written to ").nth(1)) {
        println!("Reproduce it with `cargo xtask fuzz {name} --input {file}`; after the fix, keep that file in tests/fuzz/found/{name}/.");
    }
    Ok(false)
}

/// Extracts the numbers of inputs and covered edges from libFuzzer's final lines.
fn summary(lines: &[&str]) -> String {
    let inputs = lines.iter().find_map(|line| line.strip_prefix("stat::number_of_executed_units:")).unwrap_or("?").trim();
    let edges = lines.iter().rev().find_map(|line| line.split(" cov: ").nth(1)?.split(' ').next()).unwrap_or("?");
    format!("{inputs} inputs, {edges} edges reached, nothing found")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_reports_inputs_and_edges() {
        let log = [
            "#2 INITED cov: 12 ft: 13 corp: 1/1b exec/s: 0 rss: 30Mb",
            "#99 NEW    cov: 40 ft: 60 corp: 2/9b",
            "Done 99 runs",
            "stat::number_of_executed_units: 99",
        ];
        assert_eq!(summary(&log), "99 inputs, 40 edges reached, nothing found");
    }
}
