//! What the commands that benchmark Hubbub itself share: the report, the exit code and interruption.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};
use tokio::signal::unix::{SignalKind, signal};

use super::output;
use crate::report::file::Benchmark;
use crate::report::judge;
use crate::{process, slow_time};

#[derive(Clone, Debug, clap::Args)]
pub struct BenchmarkCommand<O: clap::Args> {
    #[command(flatten)]
    pub options: O,
    /// Also write the results to this JSON file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

impl<O: clap::Args> BenchmarkCommand<O> {
    /// Checks the report file, runs `measure`, writes its results and returns the exit code. With the results, `measure` returns a
    /// description of each limit that they exceed.
    pub fn run<R: Benchmark + Display>(&self, mode: &str, measure: impl FnOnce(&O) -> Result<(R, Vec<String>)>) -> Result<u8> {
        self.json.iter().try_for_each(|file| output::check_writable(file))?;
        let started_us = crate::run::unix_us();
        let (results, exceeded) = measure(&self.options)?;
        output::print(&results.to_string());
        let conditions = slow_time::all_metrics();
        if let Some(note) = crate::report::slow_time::note(&conditions) {
            output::print(&format!("{note}\n"));
        }
        exceeded.iter().for_each(|limit| eprintln!("{limit}"));
        let exit_code = match results.metrics().iter().any(|metric| metric.value.is_finite()) {
            _ if !exceeded.is_empty() => judge::THRESHOLD_MISSED,
            true => judge::GREEN,
            false => judge::RED,
        };
        if let Some(file) = &self.json {
            let mut report = results.to_report(mode, started_us, exit_code);
            if let Some(metrics) = report["figures"].as_array_mut() {
                metrics.extend(conditions.iter().map(|metric| serde_json::json!(metric)));
            }
            output::write_json(file, &report)?;
        }
        ensure!(exit_code != judge::RED, "the benchmark measured nothing");
        Ok(exit_code)
    }
}

/// Runs `work`, and fails on SIGINT or SIGTERM. Dropping the work stops its servers and removes their data. A benchmark that blocks its
/// thread uses `blocking` instead.
pub(crate) fn interruptible<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    process::runtime()?.block_on(async {
        let signalled = handle_signals()?;
        tokio::select! {
            biased;
            reason = signalled => bail!(reason),
            result = work => result,
        }
    })
}

/// Runs `work`, which blocks its thread. On SIGINT or SIGTERM, kills its servers and exits: the signal would not reach them.
#[expect(clippy::disallowed_methods, reason = "the main thread is blocked, and cannot return an exit code")]
pub fn blocking(work: impl FnOnce() -> Result<u8>) -> Result<u8> {
    let runtime = process::runtime()?;
    let guard = runtime.enter();
    let signalled = handle_signals()?;
    drop(guard);
    std::thread::spawn(move || {
        let reason = runtime.block_on(signalled);
        crate::peers::server::kill_all().ok();
        // Unlike `eprintln!`, this does not panic if the reader of a pipe was interrupted too.
        writeln!(io::stderr(), "hubbub-bench: {reason}").ok();
        std::process::exit(judge::RED.into());
    });
    work()
}

/// Installs the handlers at once. The future returns the reason for stopping.
fn handle_signals() -> Result<impl Future<Output = &'static str>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => "interrupted",
            _ = terminate.recv() => "terminated",
        }
    })
}

/// Pins this process to the last core and returns the first, for the servers. With one core it pins nothing.
pub(crate) fn pin_generator() -> Result<Option<usize>> {
    let [server_core, .., generator_core] = process::allowed_cpus()?[..] else { return Ok(None) };
    process::pin(&[generator_core]).context("cannot pin the generator to one core")?;
    Ok(Some(server_core))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::{Measurement, Report};
    use crate::report::RunReport;

    #[derive(clap::Args)]
    struct NoOptions {}

    #[test]
    fn the_exit_code_follows_the_results_and_an_interrupted_run_keeps_the_earlier_file() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("results.json");
        let command = BenchmarkCommand { options: NoOptions {}, json: Some(file.clone()) };
        let written_code = || RunReport::parse(&std::fs::read(&file).unwrap()).unwrap().exit_code;
        let run = |value: f64, exceeded: Vec<String>| {
            let metrics = vec![Measurement::new("delivery", value, "CPU µs", String::new())];
            command.run("test", |_| Ok((Report { machine: String::new(), changed: Vec::new(), metrics }, exceeded))).ok()
        };
        assert_eq!((run(f64::NAN, Vec::new()), written_code()), (None, judge::RED));
        assert_eq!((run(1.0, vec!["too slow".to_owned()]), written_code()), (Some(99), 99));
        assert_eq!((run(1.0, Vec::new()), written_code()), (Some(0), 0));
        assert!(command.run::<Report>("test", |_| bail!("interrupted")).is_err());
        assert_eq!((written_code(), std::fs::read_dir(folder.path()).unwrap().count()), (0, 1));
    }
}
