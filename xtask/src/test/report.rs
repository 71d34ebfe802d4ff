//! The summary that ends a test run.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::stages::Stage;
use super::tally::{Tally, WHOLE_STAGE};

/// The result of one stage.
pub struct Row {
    pub name: &'static str,
    pub tally: Tally,
    pub elapsed: Duration,
    /// `None` where it cannot be measured.
    pub cpu: Option<Duration>,
}

pub fn print_slowest(rows: &[Row], count: usize) {
    let mut tests: Vec<_> = rows.iter().flat_map(|row| row.tally.durations.iter().map(|(took, test)| (*took, row.name, test))).collect();
    tests.sort_by_key(|(took, ..)| Reverse(*took));
    tests.truncate(count);
    if !tests.is_empty() {
        println!("\nslowest tests");
    }
    for (took, stage, test) in tests {
        println!("{:>7.1}s  {stage:<18} {test}", took.as_secs_f64());
    }
}

pub fn print_table(rows: &[Row], elapsed: Duration) {
    let times = |took: Duration, cpu: Option<Duration>| {
        let cpu = cpu.map_or("-".to_owned(), |cpu| format!("{:.1}s", cpu.as_secs_f64()));
        format!("{:>8.1}s {cpu:>9}", took.as_secs_f64())
    };
    println!("\n{:<18} {:>7} {:>7} {:>8} {:>9} {:>9}", "stage", "passed", "failed", "skipped", "time", "CPU time");
    for row in rows {
        let Tally { passed, failed, skipped, .. } = &row.tally;
        println!("{:<18} {:>7} {:>7} {:>8} {}", row.name, passed, failed, skipped.len(), times(row.elapsed, row.cpu));
    }
    println!("{:<43} {}", "elapsed", times(elapsed, rows.iter().map(|row| row.cpu).sum()));
    for Row { name, tally, .. } in rows {
        for skip in count_reasons(&tally.skipped) {
            println!("skipped in {name}: {skip} Rerun with `cargo xtask test --only {name}`.");
        }
        tally.failures.iter().for_each(|failure| println!("failed in {name}: {failure}"));
    }
}

pub fn print_resumed(stages: &[&Stage]) {
    if !stages.is_empty() {
        let names: Vec<_> = stages.iter().map(|stage| stage.name).collect();
        println!("\nstages that passed earlier on the same sources, and are not counted here: {} ({})", names.len(), names.join(", "));
    }
}

pub fn print_omitted(stages: &[&Stage]) {
    if !stages.is_empty() {
        println!("\nnot run (--list names the stages)");
    }
    for group in stages.chunk_by(|a, b| a.tier == b.tier) {
        let tier = group[0].tier;
        println!("cargo xtask test {:<10} {:>2} more: {}", tier.flag(), group.len(), tier.adds());
    }
}

/// Returns each distinct reason once, with its number of tests.
pub fn count_reasons(reasons: &[String]) -> Vec<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for reason in reasons {
        *counts.entry(reason).or_default() += 1;
    }
    let describe = |(reason, count): (&String, usize)| match count {
        _ if reason.starts_with(WHOLE_STAGE) => reason.clone(),
        1 => format!("1 test. {reason}"),
        _ => format!("{count} tests. {reason}"),
    };
    counts.into_iter().map(describe).collect()
}
