//! The subcommands of `hubbub-bench`. Each returns an exit code that is defined in `report::judge`.

mod audience;
mod benchmark;
mod capacity;
mod chaos;
mod check;
mod cleanup;
mod compare;
mod components;
mod counts;
pub(crate) mod node;
pub(crate) mod output;
mod peers;
mod quick;
mod realistic;
mod record;
mod regression;
mod report;
mod run;
mod scale_out;
pub(crate) mod session;
mod slow_time;
mod user_limit;
mod user_memory;
mod worker;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Command, CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::elasticity;
use crate::process::runtime;
use crate::report::{headline, judge};
use crate::slow_time::Measurement;
use benchmark::{BenchmarkCommand, blocking, interruptible};

/// Load test Hubbub and verify every delivery. The default command is `quick`.
///
/// Exit codes: 0 if every acknowledged message reached its recipients once and in order, and every threshold was met; 1 if an integrity
/// check failed, or the run did not finish or has no result; 99 if a threshold was missed; 98 if a latency threshold was missed while the
/// harness itself was too slow.
#[derive(Parser)]
#[command(name = "hubbub-bench", version, about)]
pub struct Arguments {
    #[command(subcommand)]
    mode: Option<Mode>,
    /// Slow the clocks of the harness and of the nodes that it starts by this factor, a whole number from 1 to 100, so that each core acts
    /// as that many; requires Linux and a C compiler
    #[arg(long, global = true, default_value_t = 1, value_name = "FACTOR", value_parser = slow_time::parse_factor)]
    slow_time: u32,
}

#[derive(Subcommand)]
enum Mode {
    /// Run a one-minute test and print a summary; targets the `cargo xtask up` node unless --node or --start is given
    Quick(quick::Options),
    /// Run a scenario file or a built-in scenario; an unknown name lists them
    Run(run::Options),
    /// Find the most users (--find-users) or the highest message rate within a scenario's thresholds, and what gave way
    Capacity(capacity::Options),
    /// Run a mixed workload for hours and report memory and latency growth
    Soak(run::ScenarioOptions),
    /// Start a node or cluster, then kill, pause and restart nodes under load and check the recorded histories
    Chaos(chaos::Options),
    /// Drop 17,000 connections at once and measure how they resume
    Storm(run::ScenarioOptions),
    /// Measure memory per user with 68,000 users on four local nodes
    UserMemory(user_memory::Options),
    /// Disconnect every client for 2 s every 15 s while each posts two messages per second
    Jitter(run::ScenarioOptions),
    /// Remove the accounts and rooms that a killed or aborted run left on a server
    Cleanup(cleanup::Options),
    /// Regenerate the HTML report from a JSON report, or draw the chart of a `scale-out` report
    Report(report::Options),
    /// Compare two reports, or two sets of reports, for significant changes
    Compare(compare::Options),
    /// Convert a proxy access log into a scenario persona
    Record(record::Options),
    /// Check a recorded history (a JSON Lines file or a directory of them) against all consistency rules
    Check(check::Options),
    /// Benchmark a local node: durable posts per second, history pages, slow readers and memory per idle connection
    Components(BenchmarkCommand<crate::load::Options>),
    /// Benchmark realistic traffic with TLS, search, moderation, notifications and a webhook: users per core and the cost of each feature
    Realistic(BenchmarkCommand<realistic::Options>),
    /// Benchmark one open room with many viewers: latency, CPU, memory, bytes and socket writes, optionally compared with Centrifugo
    Audience(BenchmarkCommand<audience::Options>),
    /// Compare CPU per delivery with other servers; `cargo xtask bench --peers` installs them and runs this
    Peers(BenchmarkCommand<peers::Options>),
    /// Find the capacity of one core, optionally beside Centrifugo or another build, then offer up to four times as much
    Overload(BenchmarkCommand<crate::peers::overload::Options>),
    /// Add, remove and restart nodes under load: failed requests, pauses, reconnects, store reads, peer messages and connection spread
    Elasticity(BenchmarkCommand<elasticity::Options>),
    /// Load clusters of several sizes at once, with limited CPU per node, and compare the users that they hold
    ScaleOut(BenchmarkCommand<scale_out::Options>),
    /// Serve as the minimal durable server that `peers` compares with
    #[command(hide = true)]
    Floor {
        #[arg(long, value_name = "ADDRESS")]
        listen: SocketAddr,
        /// File to overwrite with the posts
        #[arg(long, value_name = "FILE")]
        log: PathBuf,
    },
    /// Count instructions, allocations, system calls, context switches, syncs and peer messages per post and per connection
    Counts(BenchmarkCommand<counts::Options>),
    /// Run the regression checks: idle memory, delivery cost relative to Bun, reconnect storm, unstable connections and counts
    Regression(regression::Options),
    /// Print the JSON Schema of scenarios or reports
    Schema {
        /// Document to describe
        #[arg(value_enum)]
        of: output::Document,
    },
    /// Generate load for a remote coordinator that was started with --join
    Worker(worker::Options),
}

/// The commands that measure Hubbub itself rather than a deployment.
const BENCHMARKS: [&str; 10] =
    ["realistic", "audience", "components", "user-memory", "elasticity", "scale-out", "overload", "peers", "counts", "regression"];

/// Clap has one heading for all subcommands, so the benchmarks are hidden there and listed under their own.
fn command() -> Command {
    let mut command = Arguments::command().subcommand_help_heading("Commands for operators");
    let mut list = "Benchmarks of Hubbub itself, which start their own servers:".to_owned();
    for name in BENCHMARKS {
        command = command.mut_subcommand(name, |benchmark| {
            list.extend(benchmark.get_about().map(|about| format!("\n  {name:12} {about}")));
            benchmark.hide(true)
        });
    }
    command.after_help(list)
}

pub fn main() -> ExitCode {
    match parse_arguments().and_then(dispatch) {
        Ok(code) => code.into(),
        Err(error) => {
            eprintln!("hubbub-bench: {error:#}");
            judge::RED.into()
        }
    }
}

fn parse_arguments() -> Result<Arguments> {
    let matches = command().get_matches();
    // The benchmarks pin processes to cores, read `/proc` and connect from many loopback addresses.
    if !cfg!(target_os = "linux")
        && let Some(name) = matches.subcommand_name().filter(|name| BENCHMARKS.contains(name))
    {
        anyhow::bail!("the benchmark `{name}` requires Linux; on this system, use `quick`, `run` or `capacity`");
    }
    let arguments = Arguments::from_arg_matches(&matches)?;
    if arguments.slow_time > 1 {
        slow_time::check(&matches)?;
        crate::slow_time::enter(arguments.slow_time)?;
        eprintln!("slow time: each second lasts up to {} real seconds, and results are in virtual seconds and cores", arguments.slow_time);
    }
    Ok(arguments)
}

impl Mode {
    /// Whether the command also measures outside a scenario's phases, so that slow time cannot hurry through its set-up.
    fn measures_throughout(&self) -> bool {
        use Mode::*;
        matches!(self, Components(_) | Realistic(_) | Audience(_) | Peers(_) | Overload(_) | Elasticity(_) | Counts(_) | Regression(_))
    }
}

fn dispatch(arguments: Arguments) -> Result<u8> {
    let mode = arguments.mode.unwrap_or_else(|| Mode::Quick(quick::Options::parse_from(["quick"])));
    let _measurement = mode.measures_throughout().then(Measurement::start);
    match mode {
        Mode::Quick(options) => runtime()?.block_on(quick::quick(&options)),
        Mode::Run(options) => runtime()?.block_on(run::run(&options)),
        Mode::Capacity(options) => runtime()?.block_on(capacity::capacity(&options)),
        Mode::Soak(options) => runtime()?.block_on(options.execute("soak", headline::soak)),
        Mode::Chaos(options) => runtime()?.block_on(chaos::chaos(&options)),
        Mode::Storm(options) => runtime()?.block_on(options.execute("storm", headline::storm)),
        Mode::UserMemory(options) => runtime()?.block_on(user_memory::user_memory(&options)),
        Mode::Jitter(options) => runtime()?.block_on(options.execute("jitter", headline::jitter)),
        Mode::Cleanup(options) => runtime()?.block_on(cleanup::cleanup(&options)),
        Mode::Report(options) => report::report(&options),
        Mode::Compare(options) => compare::compare_reports(&options),
        Mode::Record(options) => record::record(&options),
        Mode::Check(options) => check::check(&options),
        Mode::Components(command) => blocking(|| command.run("components", components::measure)),
        Mode::Realistic(command) => realistic::realistic(&command),
        Mode::Audience(command) => audience::audience(&command),
        Mode::Peers(command) => blocking(|| command.run("peers", peers::measure)),
        Mode::Overload(command) => blocking(|| command.run("overload", peers::overload)),
        Mode::Elasticity(command) => command.run("elasticity", |options| interruptible(elasticity::run(options))),
        Mode::ScaleOut(command) => command.run("scale-out", |options| interruptible(scale_out::measure(options))),
        Mode::Floor { listen, log } => crate::peers::floor::serve(listen, &log).map(|()| judge::GREEN),
        Mode::Counts(command) => blocking(|| command.run("counts", counts::measure)),
        Mode::Regression(options) => blocking(|| regression::regression(&options)),
        Mode::Schema { of } => {
            output::print(&format!("{}\n", output::schema(of)));
            Ok(judge::GREEN)
        }
        Mode::Worker(options) => runtime()?.block_on(worker::worker(&options)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_definitions_are_valid() {
        command().debug_assert();
    }
}
