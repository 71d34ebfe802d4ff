//! The results of the `large-rooms` workload, as a table and as JSON: the median, minimum and maximum of the ratios of paired rounds.

use std::fmt;

use serde::Serialize;

use super::cost::Both;
use crate::measure::Samples;
use crate::process;
use crate::report::table::{Table, number};

/// One round of one server.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Sample {
    pub deliveries: u64,
    pub seconds: f64,
    pub server_cpu_us: u64,
    /// CPU time of the load generator.
    pub own_cpu_us: u64,
}

impl Sample {
    fn cpu_us(&self) -> f64 {
        self.server_cpu_us as f64 / self.deliveries.max(1) as f64
    }
    fn generator_us(&self) -> f64 {
        self.own_cpu_us as f64 / self.deliveries.max(1) as f64
    }
    fn per_second(&self) -> f64 {
        self.deliveries as f64 / self.seconds
    }
}

#[derive(Clone, Copy, Debug, Serialize)]
pub struct Pair {
    pub ours: Sample,
    pub theirs: Sample,
}

impl Pair {
    fn ratio(&self) -> f64 {
        self.ours.cpu_us() / self.theirs.cpu_us().max(f64::MIN_POSITIVE)
    }
}

#[derive(Debug, Serialize)]
pub struct Row {
    pub peer: String,
    pub version: String,
    /// The peer's persistence guarantee for a delivered message.
    #[serde(rename = "keeps")]
    pub durability: &'static str,
    /// Posts in flight per room.
    #[serde(rename = "under_way")]
    pub in_flight: usize,
    /// Hubbub's CPU time per delivery divided by the peer's: the median, minimum and maximum over all pairs.
    pub ratio: f64,
    #[serde(rename = "ratio_least")]
    pub ratio_min: f64,
    #[serde(rename = "ratio_greatest")]
    pub ratio_max: f64,
    pub ours_cpu_us: f64,
    pub theirs_cpu_us: f64,
    pub pairs: Vec<Pair>,
}

impl Row {
    pub fn new(peer: &str, version: &str, persistence: &'static str, in_flight: usize, pairs: Vec<Pair>) -> Self {
        let ratios: Samples = pairs.iter().map(Pair::ratio).collect();
        Self {
            peer: peer.to_owned(),
            version: version.to_owned(),
            durability: persistence,
            in_flight,
            ratio: ratios.median(),
            ratio_min: ratios.at(0.0),
            ratio_max: ratios.at(1.0),
            ours_cpu_us: Samples::from_iter(pairs.iter().map(|pair| pair.ours.cpu_us())).median(),
            theirs_cpu_us: Samples::from_iter(pairs.iter().map(|pair| pair.theirs.cpu_us())).median(),
            pairs,
        }
    }

    fn median(&self, value_of: impl Fn(&Pair) -> f64) -> f64 {
        Samples::from_iter(self.pairs.iter().map(value_of)).median()
    }

    fn medians(&self, value_of: fn(&Sample) -> f64) -> Both<f64> {
        Both { ours: self.median(|pair| value_of(&pair.ours)), theirs: self.median(|pair| value_of(&pair.theirs)) }
    }

    fn is_generator_bound(&self) -> bool {
        let relative_cpu = self.medians(|sample| sample.generator_us() / sample.cpu_us());
        relative_cpu.ours.max(relative_cpu.theirs) > 1.0
    }
}

#[derive(Debug, Serialize)]
pub struct Report {
    pub machine: String,
    /// Hubbub's config overrides, as `section.key=value`.
    pub changed: Vec<String>,
    pub rows: Vec<Row>,
    /// The peers that could not be measured, each with the reason.
    pub missing: Vec<(String, String)>,
}

impl Report {
    pub fn new(processors: usize) -> Self {
        let placement = if processors > 1 { "servers on the first, harness on the last" } else { "shared, so results are noisy" };
        let machine = format!("{processors} cores ({placement}), {}", crate::run::machine().system);
        let changed = process::describe_keys(&process::benchmark_keys());
        Self { machine, changed, rows: Vec::new(), missing: Vec::new() }
    }
}

impl fmt::Display for Both<f64> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} | {}", number(self.ours), number(self.theirs))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.machine)?;
        writeln!(f, "Posts of {} bytes; Hubbub configuration: {}", crate::counting::text::TEXT_BYTES, self.changed.join(", "))?;
        writeln!(f, "Hubbub persists everything, synced to disk before ack and delivery, with resume and history from any position")?;
        writeln!(f, "Pairs of values are Hubbub | peer")?;
        self.missing.iter().try_for_each(|(name, reason)| writeln!(f, "{name} not measured: {reason}"))?;
        if self.rows.is_empty() {
            return Ok(());
        }
        let table = Table::of(&self.rows)
            .text("against", |row| format!("{} {}", row.peer, row.version))
            .value("in flight", |row| row.in_flight)
            .value("CPU µs", |row| row.medians(Sample::cpu_us))
            .value("ratio (range)", |row| format!("{:.2}× ({:.2}–{:.2})", row.ratio, row.ratio_min, row.ratio_max))
            .value("generator µs", |row| row.medians(Sample::generator_us))
            .value("deliveries/s", |row| row.medians(Sample::per_second))
            .text("limited by", |row| if row.is_generator_bound() { "generator" } else { "servers" })
            .text("persistence", |row| row.durability);
        writeln!(f, "\nlarge-rooms: {} rooms of {}, closed loop; CPU per delivery", super::ROOMS, super::MEMBERS)?;
        writeln!(f, "{table}Where the generator used more CPU than a server, that server was measured below full load.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair(hubbub_cpu_us: u64, peer_cpu_us: u64) -> Pair {
        let sample = |cpu| Sample { deliveries: 100, seconds: 1.0, server_cpu_us: cpu, own_cpu_us: 50 };
        Pair { ours: sample(hubbub_cpu_us), theirs: sample(peer_cpu_us) }
    }

    #[test]
    fn ratio_is_the_median_of_paired_rounds() {
        let row = Row::new("bun", "1", "nothing", 4, vec![pair(100, 100), pair(900, 300), pair(120, 100)]);
        assert_eq!((row.ratio, row.ratio_min, row.ratio_max), (1.2, 1.0, 3.0));
        assert_eq!(Row::new("bun", "1", "nothing", 4, vec![pair(100, 100), pair(300, 100)]).ratio, 2.0);
    }

    #[test]
    fn report_lists_peers_that_were_not_measured() {
        let mut report = Report::new(2);
        report.missing.push(("bun".into(), "npm is missing".into()));
        assert!(report.to_string().contains("bun not measured: npm is missing"));
    }
}
