//! `cargo xtask`: the entry point for the repository's development tasks.
//!
//! Each task is one module. Tasks build, start, check or document Hubbub; the product needs none of this code to run.

use clap::{Parser, Subcommand};

mod bench;
mod cassandra;
mod check;
mod child;
mod client;
mod dist;
mod doctor;
mod fuzz;
mod r#gen;
mod licences;
mod linters;
mod monitoring;
mod output;
mod ports;
mod process_tree;
mod redis;
mod repo;
mod run;
mod test;
mod tidy;
mod up;

#[derive(Parser)]
#[command(name = "cargo xtask", about = "Development tasks for Hubbub", arg_required_else_help = true)]
struct Cli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Build and start a local demo; Ctrl-C stops it
    Up(up::Options),
    /// Run the checks and tests (see --quick, --all and --list)
    Test(test::Options),
    /// Upgrade a cluster from the previous release under load
    Compat,
    /// Run formatters, linters and repository checks without changing files
    Check,
    /// Regenerate files, apply lint fixes and format the code
    Fix,
    /// Check repository rules: imports, pure cores, file lengths and generated files
    Tidy,
    /// Generate API documents, TypeScript types, references, dashboards and alerts
    Gen(r#gen::Options),
    /// Measure the throughput, CPU time and memory of one node
    Bench(bench::Options),
    /// Build the binaries of a published package, with profile-guided optimisation
    Dist,
    /// Start a local Cassandra; Ctrl-C stops it
    Cassandra(cassandra::Options),
    /// Run coverage-guided fuzzing of every decoder
    Fuzz(fuzz::Options),
    /// List missing tools and how to install them
    Doctor,
}

fn main() -> std::process::ExitCode {
    let outcome = repo::enter().and_then(|()| match Cli::parse().task {
        Task::Up(options) => up::run(&options),
        Task::Test(options) => test::run(&options),
        Task::Compat => test::compat::run(),
        Task::Check => check::check(),
        Task::Fix => check::fix(),
        Task::Tidy => tidy::run(),
        Task::Gen(options) => r#gen::run_task(&options),
        Task::Bench(options) => bench::run(&options),
        Task::Dist => dist::run(),
        Task::Cassandra(options) => cassandra::run(&options),
        Task::Fuzz(options) => fuzz::run(&options),
        Task::Doctor => doctor::run(),
    });
    match outcome {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("\n{error:#}");
            std::process::ExitCode::FAILURE
        }
    }
}
