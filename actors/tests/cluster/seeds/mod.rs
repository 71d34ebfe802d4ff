//! Users connect, read, post, write drafts and join and leave rooms, while links break, the store fails, slots move and nodes crash. Then
//! the faults stop and every client must converge on the true state.
//!
//! The seed fixes the actions but not the order of simultaneous tasks, so a failing seed may pass when repeated. `SIM_SEED=n` runs one
//! seed, and `SIM_SEEDS=n` runs `n` seeds, starting at `SIM_SEED`.

mod bug_detection;
mod client_state;
mod clients;
mod convergence;
mod edge;
mod faults;
mod run;
mod updates;
mod users;

use run::Run;

const SEEDS: u64 = 20;
const STEPS: usize = 160;

/// Each seed has a runtime of its own, which ends the tasks of its nodes. Errors: the mismatch, and the log of the run.
fn run_seed(seed: u64, prepare: impl FnOnce(&Run)) -> Result<(), (String, String)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("the runtime starts");
    runtime.block_on(async {
        let mut run = Run::new(seed).await;
        prepare(&run);
        let result = match run.run_steps(STEPS).await {
            Ok(()) => run.check_convergence().await,
            Err(error) => Err(error),
        };
        result.map_err(|error| (error, run.log.join("\n")))
    })
}

#[test]
fn all_clients_converge_after_random_faults() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let first = number("SIM_SEED");
    let count = number("SIM_SEEDS").unwrap_or(if first.is_some() { 1 } else { SEEDS });
    let mut failures = Vec::new();
    for seed in (first.unwrap_or(0)..).take(count as usize) {
        if let Err((error, log)) = run_seed(seed, |_| {}) {
            println!("{log}\nseed {seed}: {error}\n");
            failures.push(format!("seed {seed}: {error}"));
        }
    }
    assert!(failures.is_empty(), "{}\nagain: SIM_SEED=n cargo test --workspace --test actors cluster::seeds::all", failures.join("\n"));
}
