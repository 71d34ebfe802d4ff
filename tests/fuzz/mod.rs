//! Fuzzes every decoder of external or on-disk bytes. No decoder may panic, and accepted input must satisfy the target's properties.
//!
//! `cargo xtask fuzz` runs the same targets and mutations with coverage guidance. These tests need no tools and are repeatable from a seed:
//! set `FUZZ_SEED=1 FUZZ_CASES=100000`, or `FUZZ_SECONDS=60`.
//!
//! Inputs that once broke a decoder are stored in `found/TARGET/` and always run first.

mod mutate;
mod targets;
mod tree;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::{Duration, Instant};

use mutate::{Rng, mutate};
use targets::Target;

const CASES: u64 = 4_000;
const SEED: u64 = 0x6875_6262_7562;

fn from_environment(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{name} must be a number")))
}

fn target(name: &str) -> &'static Target {
    targets::ALL.iter().find(|target| target.name == name).unwrap_or_else(|| panic!("there is no target {name}"))
}

fn run_input(target: &Target, input: &[u8], describe: impl FnOnce() -> String) {
    if catch_unwind(AssertUnwindSafe(|| (target.feed)(input))).is_err() {
        let saved = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("fuzz-{}", target.name));
        std::fs::write(&saved, input).expect("the input is saved");
        panic!("{}: {} failed on {} (saved as {})", target.name, describe(), input.escape_ascii(), saved.display());
    }
}

/// Runs the regression inputs, then the unmodified seeds, then mutations of the seeds until the budget is spent.
fn fuzz(name: &str) {
    let target = target(name);
    for entry in std::fs::read_dir(Path::new("tests/fuzz/found").join(name)).into_iter().flatten() {
        let file = entry.expect("the directory is readable").path();
        run_input(target, &std::fs::read(&file).expect("the file is readable"), || file.display().to_string());
    }
    let seeds = (target.seeds)();
    assert!(!seeds.is_empty(), "a target needs at least one seed");
    for (number, seed) in seeds.iter().enumerate() {
        run_input(target, seed, || format!("seed {number}"));
    }
    let seed = from_environment("FUZZ_SEED").unwrap_or(SEED);
    let seconds = from_environment("FUZZ_SECONDS").map(Duration::from_secs);
    let cases = from_environment("FUZZ_CASES").unwrap_or(if seconds.is_some() { u64::MAX } else { CASES });
    let (started, mut rng) = (Instant::now(), Rng(seed));
    for case in 0..cases {
        if case % 64 == 0 && seconds.is_some_and(|seconds| started.elapsed() >= seconds) {
            break;
        }
        let input = mutate(&mut rng, target.format, &seeds[..]);
        run_input(target, &input, || format!("case {case} of FUZZ_SEED={seed}"));
    }
}

macro_rules! tests {
    ($($name:ident)*) => {
        $(#[test] fn $name() { fuzz(stringify!($name)); })*
        #[test]
        fn every_target_has_its_test() {
            let tested = [$(stringify!($name)),*];
            assert_eq!(targets::ALL.iter().map(|target| target.name).collect::<Vec<_>>(), tested);
        }
    };
}

tests! {
    client_json client_msgpack server_json server_msgpack any_json any_msgpack
    block event record peer rest mention markdown search_query document_update image location
    frames handshake fallback http_request token folder_path folder_ignore
    import_export import_markup incoming_webhook slack_blocks script_webhook model_stream config order
    store_row store_log journal_log backup history access_log
    link remote wish question
}
