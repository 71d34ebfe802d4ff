//! The results of all workloads, as tables and as JSON.

use std::fmt;

use clap::ValueEnum;
use serde::Serialize;

use super::closed_loop::ClosedLoopRow;
use super::connect::ConnectRow;
use super::cost::{Both, Comparison};
use super::open_loop::OpenLoopRow;
use super::{MEMBERS, ROOMS, Workload};
use crate::counting::text::TEXT_BYTES;
use crate::process;
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::table::Table;

#[derive(Debug, Serialize)]
pub struct Results {
    pub machine: String,
    /// Hubbub's config overrides, as `section.key=value`.
    pub changed: Vec<String>,
    /// The peers that could not be measured, each with the reason.
    pub missing: Vec<(String, String)>,
    /// Nodes on each side.
    pub(super) nodes: usize,
    /// The factor on the open-loop rates.
    pub(super) load: f64,
    pub(super) open_loop: Vec<OpenLoopRow>,
    pub(crate) closed_loop: Vec<ClosedLoopRow>,
    pub(super) connect: Vec<ConnectRow>,
}

impl Benchmark for Results {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let large = self.closed_loop.iter().map(|it| (format!("large-rooms at {}", it.in_flight), it.peer, &it.cpu));
        let open_loop = self.open_loop.iter().map(|it| (it.workload.to_string(), it.peer, &it.cpu));
        let connect = self.connect.iter().map(|it| ("connect".to_owned(), it.peer, &it.cpu));
        let metrics = large.chain(open_loop).chain(connect).flat_map(|(name, peer, cpu)| {
            [
                HeadlineMetric::cost(format!("{name}: CPU beside {peer}"), cpu.cpu_us.ours, "µs"),
                HeadlineMetric::cost(format!("{name}: ratio to {peer}"), cpu.ratio, "×"),
            ]
        });
        metrics.collect()
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Nodes per side: {}; open-loop load: {}×", self.nodes, self.load)?;
        if self.nodes > 1 {
            writeln!(f, "Each side is charged for all its processes, including Hubbub's store process and Redis")?;
        }
        writeln!(f, "{}", self.machine)?;
        writeln!(f, "Posts of {TEXT_BYTES} bytes; Hubbub configuration: {}", self.changed.join(", "))?;
        writeln!(f, "Hubbub persists everything, synced to disk before ack and delivery, with resume and history from any position")?;
        writeln!(f, "Pairs of values are Hubbub | peer. Background is the share of CPU time used while the other server was loaded")?;
        self.missing.iter().try_for_each(|(name, reason)| writeln!(f, "{name} not measured: {reason}"))?;
        for workload in Workload::value_variants() {
            self.open_loop_table(f, *workload)?;
        }
        self.closed_loop_table(f)?;
        self.connect_table(f)
    }
}

impl Results {
    pub(super) fn new(processors: usize) -> Self {
        let placement = if processors > 1 { "servers on the first, harness on the last" } else { "shared, so results are noisy" };
        Self {
            machine: format!("{processors} cores ({placement}), {}", crate::run::machine().system),
            changed: process::describe_keys(&process::benchmark_keys()),
            missing: Vec::new(),
            nodes: 1,
            load: 1.0,
            open_loop: Vec::new(),
            closed_loop: Vec::new(),
            connect: Vec::new(),
        }
    }

    fn closed_loop_table(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.closed_loop.is_empty() {
            return Ok(());
        }
        writeln!(f, "\nlarge-rooms: {ROOMS} rooms of {MEMBERS}, closed loop; CPU per delivery")?;
        let table = Table::of(&self.closed_loop)
            .text("against", |row| format!("{} {}", row.peer, row.version))
            .value("in flight", |row| row.in_flight);
        let table = with_cpu(table, |row| &row.cpu)
            .value("generator µs", |row| row.generator_cpu_us)
            .value("deliveries/s", |row| row.deliveries_per_second)
            .text("limited by", |row| if row.is_generator_bound() { "generator" } else { "servers" })
            .text("persistence", |row| row.persistence);
        writeln!(f, "{table}Where the generator used more CPU than a server, that server was measured below full load.")
    }

    fn open_loop_table(&self, f: &mut fmt::Formatter<'_>, workload: Workload) -> fmt::Result {
        let rows = || self.open_loop.iter().filter(|row| row.workload == workload);
        let Some(OpenLoopRow { layout, posts_per_second, .. }) = rows().next() else { return Ok(()) };
        writeln!(f, "\n{workload}: {} rooms of {}, {posts_per_second} posts/s, open loop; CPU per delivery", layout.rooms, layout.members)?;
        let ms = |us: Both<u64>| us.map(|us| *us as f64 / 1000.0);
        let table = Table::of(rows()).text("against", |row| format!("{} {}", row.peer, row.version));
        let table = with_cpu(table, |row| &row.cpu)
            .value("switches/post", |row| row.context_switches_per_post)
            .value("p50 ms", |row| ms(row.delivery_p50_us))
            .value("p99 ms", |row| ms(row.delivery_p99_us))
            .value("send delay p99", |row| ms(row.send_delay_p99_us));
        write!(f, "{table}")
    }

    fn connect_table(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(ConnectRow { layout, .. }) = self.connect.first() else { return Ok(()) };
        writeln!(f, "\nconnect: {} users in rooms of {}; CPU per first connection", layout.connections(), layout.members)?;
        let table = Table::of(&self.connect).text("against", |row| format!("{} {}", row.peer, row.version));
        let table = with_cpu(table, |row| &row.cpu)
            .value("then idle, µs", |row| row.idle_period_cpu_us)
            .value("idle bytes", |row| row.idle_resident_bytes);
        write!(f, "{table}")
    }
}

fn with_cpu<R>(table: Table<&R>, cpu: fn(&R) -> &Comparison) -> Table<&R> {
    table
        .value("CPU µs", |row| cpu(row).cpu_us)
        .value("ratio", |row| format!("{:.2}×", cpu(row).ratio))
        .value("median (range)", |row| format!("{:.2} ({:.2}–{:.2})", cpu(row).ratio_median, cpu(row).ratio_min, cpu(row).ratio_max))
        .value("background %", |row| cpu(row).total.map(|cost| (100 * cost.background_cpu_us / cost.cpu_us.max(1)) as f64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn results() -> Results {
        Results { nodes: 3, load: 0.25, ..Results::new(2) }
    }

    #[test]
    fn both_reports_name_the_nodes_and_the_load() {
        let json = serde_json::to_value(results()).unwrap();
        assert!(json["nodes"] == 3 && json["load"] == 0.25, "{json}");
        assert!(results().to_string().starts_with("Nodes per side: 3; open-loop load: 0.25×\n"));
    }

    #[test]
    fn peers_that_were_not_measured_are_listed() {
        let results = Results { missing: vec![("bun".into(), "npm is missing".into())], ..results() };
        assert!(results.to_string().contains("bun not measured: npm is missing"));
    }
}
