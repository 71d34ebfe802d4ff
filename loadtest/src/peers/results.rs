//! The results of all workloads, as tables and as JSON.

use std::fmt;

use clap::ValueEnum;
use serde::Serialize;

use super::connect::ConnectRow;
use super::cost::{Both, Comparison};
use super::open_loop::OpenLoopRow;
use super::{Report, Workload};
use crate::report::Figure;
use crate::report::file::Benchmark;

#[derive(Debug, Serialize)]
pub struct Results {
    /// The machine, the `large-rooms` rows and the peers that could not be measured.
    #[serde(flatten)]
    pub report: Report,
    pub(super) open_loop: Vec<OpenLoopRow>,
    pub(super) connect: Vec<ConnectRow>,
}

impl Results {
    pub(crate) fn is_empty(&self) -> bool {
        self.report.rows.is_empty() && self.open_loop.is_empty() && self.connect.is_empty()
    }
}

impl Benchmark for Results {
    fn figures(&self) -> Vec<Figure> {
        let large = self.report.rows.iter().map(|it| (format!("large-rooms at {}", it.under_way), &*it.peer, it.ours_cpu_us, it.ratio));
        let open_loop = self.open_loop.iter().map(|it| (it.workload.to_string(), it.peer, it.cpu.cpu_us.ours, it.cpu.ratio));
        let connect = self.connect.iter().map(|it| ("connect".to_owned(), it.peer, it.cpu.cpu_us.ours, it.cpu.ratio));
        let figures = large.chain(open_loop).chain(connect).flat_map(|(name, peer, cpu_us, ratio)| {
            [Figure::cost(format!("{name}: CPU beside {peer}"), cpu_us, "µs"), Figure::cost(format!("{name}: ratio to {peer}"), ratio, "×")]
        });
        figures.collect()
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.report)?;
        for workload in Workload::value_variants() {
            self.open_loop_table(f, *workload)?;
        }
        self.connect_table(f)?;
        if !(self.open_loop.is_empty() && self.connect.is_empty()) {
            writeln!(f, "\nPairs are Hubbub | peer. Background is the share of CPU time used while the other server was loaded.")?;
        }
        Ok(())
    }
}

impl Results {
    fn open_loop_table(&self, f: &mut fmt::Formatter<'_>, workload: Workload) -> fmt::Result {
        let mut rows = self.open_loop.iter().filter(|row| row.workload == workload).peekable();
        let Some(OpenLoopRow { layout, posts_per_second, .. }) = rows.peek() else { return Ok(()) };
        writeln!(f, "\n{workload}: {} rooms of {}, {posts_per_second} posts/s, open loop; CPU per delivery", layout.rooms, layout.members)?;
        header(f, &["switches/post", "p50 ms", "p99 ms", "send delay p99"])?;
        for row in rows {
            let ms = |us: Both<u64>| pair(us.map(|us| *us as f64 / 1000.0), 2);
            let more =
                [pair(row.context_switches_per_post, 2), ms(row.delivery_p50_us), ms(row.delivery_p99_us), ms(row.send_delay_p99_us)];
            cpu_row(f, &format!("{} {}", row.peer, row.version), &row.cpu, &more)?;
        }
        Ok(())
    }

    fn connect_table(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(ConnectRow { layout, .. }) = self.connect.first() else { return Ok(()) };
        writeln!(f, "\nconnect: {} users in rooms of {}; CPU per first connection", layout.connections(), layout.members)?;
        header(f, &["then idle, µs", "idle bytes"])?;
        for row in &self.connect {
            let more = [pair(row.idle_period_cpu_us, 1), pair(row.idle_resident_bytes, 0)];
            cpu_row(f, &format!("{} {}", row.peer, row.version), &row.cpu, &more)?;
        }
        Ok(())
    }
}

fn header(f: &mut fmt::Formatter<'_>, more: &[&str]) -> fmt::Result {
    line(f, "against", ["CPU µs", "ratio", "median (range)", "background %"], more)
}

fn cpu_row(f: &mut fmt::Formatter<'_>, peer: &str, cpu: &Comparison, more: &[String]) -> fmt::Result {
    let range = format!("{:.2} ({:.2}–{:.2})", cpu.ratio_median, cpu.ratio_min, cpu.ratio_max);
    let background = cpu.total.map(|cost| 100.0 * cost.background_cpu_us as f64 / cost.cpu_us.max(1) as f64);
    line(f, peer, [&pair(cpu.cpu_us, 1), &format!("{:.2}×", cpu.ratio), &range, &pair(background, 0)], more)
}

fn line(f: &mut fmt::Formatter<'_>, peer: &str, [cpu, ratio, range, background]: [&str; 4], more: &[impl fmt::Display]) -> fmt::Result {
    write!(f, "{peer:22} {cpu:>14} {ratio:>6} {range:>17} {background:>13}")?;
    more.iter().try_for_each(|cell| write!(f, " {cell:>15}"))?;
    writeln!(f)
}

fn pair(values: Both<f64>, decimals: usize) -> String {
    format!("{:.decimals$} | {:.decimals$}", values.ours, values.theirs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_fields_stay_at_the_top_level_of_the_json() {
        let json = serde_json::to_value(Results { report: Report::new(2), open_loop: Vec::new(), connect: Vec::new() }).unwrap();
        for field in ["machine", "changed", "rows", "missing", "open_loop", "connect"] {
            assert!(json.get(field).is_some(), "{field}");
        }
    }
}
