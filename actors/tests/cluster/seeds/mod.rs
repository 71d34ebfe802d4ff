//! Users connect, disconnect, read and post while links break, slots move and nodes crash. Then the faults stop and every client must
//! converge on the true state.
//!
//! The seed fixes the actions but not the order of simultaneous tasks, so a failing seed may pass when repeated. `SIM_SEED=n` runs one
//! seed, and `SIM_SEEDS=n` runs `n` seeds.

mod client_state;
mod clients;
mod convergence;
mod edge;
mod faults;
mod run;
mod users;

use run::Run;

const SEEDS: u64 = 20;
const STEPS: usize = 120;

#[tokio::test(start_paused = true)]
async fn all_clients_converge_after_random_faults() {
    let number = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let seeds = number("SIM_SEED").map_or(0..number("SIM_SEEDS").unwrap_or(SEEDS), |seed| seed..seed + 1);
    for seed in seeds {
        let mut run = Run::new(seed).await;
        let result = match run.run_steps(STEPS).await {
            Ok(()) => run.check_convergence().await,
            Err(error) => Err(error),
        };
        if let Err(error) = result {
            panic!(
                "seed {seed}: {error}\n{}\nagain: SIM_SEED={seed} cargo test --workspace --test actors cluster::seeds",
                run.log.join("\n")
            );
        }
    }
}
