//! The libFuzzer entry point: one binary for all targets, selected by `FUZZ_TARGET`. The targets and their properties are defined in
//! `tests/fuzz`, which runs them without coverage guidance.

#![no_main]

#[path = "../../tests/fuzz/mutate.rs"]
mod mutate;
#[allow(dead_code)]
#[path = "../../tests/support"]
mod support {
    pub mod auth;
    pub mod router;
}
#[path = "../../tests/fuzz/targets/mod.rs"]
mod targets;
#[path = "../../tests/fuzz/tree.rs"]
mod tree;

use std::sync::LazyLock;

use libfuzzer_sys::{fuzz_mutator, fuzz_target, fuzzer_mutate};
use mutate::{Rng, mutate};
use targets::Target;

static CHOSEN: LazyLock<&'static Target> = LazyLock::new(|| {
    let name = std::env::var("FUZZ_TARGET").unwrap_or_default();
    targets::ALL.iter().find(|target| target.name == name).unwrap_or_else(|| {
        // `FUZZ_TARGET=list` prints the names of all targets.
        targets::ALL.iter().for_each(|target| println!("{}", target.name));
        std::process::exit(if name == "list" { 0 } else { 2 })
    })
});
static SEEDS: LazyLock<Vec<Vec<u8>>> = LazyLock::new(|| (CHOSEN.seeds)());

/// Writes the seeds into libFuzzer's initial corpus.
fn write_seed_corpus() {
    // The target's one-time set-up (a store, keys) runs now, so that it does not count against the first input's 10 s timeout.
    SEEDS.first().into_iter().for_each(|seed| (CHOSEN.feed)(seed));
    let Some(folder) = std::env::var_os("FUZZ_CORPUS") else { return };
    for (number, seed) in SEEDS.iter().enumerate() {
        let file = std::path::Path::new(&folder).join(format!("seed-{number}"));
        std::fs::write(file, seed).expect("a seed is written");
    }
}

fuzz_target!(init: write_seed_corpus(), |input: &[u8]| (CHOSEN.feed)(input));

// Half of the mutations are libFuzzer's own, and half are structure-aware.
fuzz_mutator!(|data: &mut [u8], size: usize, max_size: usize, seed: u32| {
    let mut rng = Rng(seed.into());
    if rng.below(2) == 0 {
        return fuzzer_mutate(data, size, max_size);
    }
    let mut parents = vec![data[..size].to_vec()];
    parents.extend((0..3).map(|_| rng.choose::<Vec<u8>>(&SEEDS).clone()));
    let mut mutated = mutate(&mut rng, CHOSEN.format, &parents);
    mutated.truncate(max_size);
    data[..mutated.len()].copy_from_slice(&mutated);
    mutated.len()
});
