//! Pure. The tiles at the top of the HTML report: the subcommand's headline results and the main latencies and rates.

use super::markup::Markup;
use crate::report::screen::{counted, grouped, ms};
use crate::report::table::number;
use crate::report::{HeadlineMetric, RunReport};

pub fn write(report: &RunReport, out: &mut Markup) {
    out.open("div", "tiles");
    for HeadlineMetric { name, value, unit, detail, .. } in &report.metrics {
        tile(out, "tile", name, &number(*value), unit, detail);
    }
    for (action, name) in [("deliver", "Delivery"), ("viewer_deliver", "Delivery to viewers"), ("post", "Acknowledgement")] {
        let Some(latency) = report.action(action).and_then(|it| it.from_intended.as_ref()) else { continue };
        let detail = format!("p50 {} ms, p99.9 {} ms, max {} ms", ms(latency.p50_us), ms(latency.p999_us), ms(latency.max_us));
        tile(out, "tile", &format!("{name}, p99"), &ms(latency.p99_us), "ms", &detail);
    }
    for (action, name) in [("deliver", "Deliveries"), ("viewer_deliver", "Deliveries to viewers"), ("post", "Posts")] {
        let Some(stats) = report.action(action) else { continue };
        let refused = match (stats.refused, stats.deferred) {
            (0, 0) => String::new(),
            (refused, deferred) => format!(", {refused} refused, {deferred} retried"),
        };
        let detail = format!("{} in the measured {:.0} s{refused}", grouped(stats.done), report.measured_s());
        tile(out, "tile", name, &grouped(stats.per_second.round() as u64), "per second", &detail);
    }
    let integrity = &report.integrity;
    let lost = integrity.due.saturating_sub(integrity.delivered);
    if !report.has_only_metrics() {
        let (value, detail) = match integrity.unfinished {
            Some(_) => ("unknown".to_owned(), format!("{} arrived", grouped(integrity.delivered))),
            None => (grouped(lost), format!("of {} in the whole run", grouped(integrity.due))),
        };
        tile(out, if lost > 0 { "tile missed" } else { "tile" }, "Missing deliveries", &value, "", &detail);
    }
    if integrity.unknown > 0 {
        tile(out, "tile missed", "Unanswered requests", &grouped(integrity.unknown), "", "in the whole run");
    }
    if report.disconnects() > 0 {
        tile(out, "tile missed", "Unplanned disconnects", &grouped(report.disconnects()), "", "in the whole run");
    }
    let usage = report.usage();
    if let Some(per_delivery) = usage.cpu_us_per_delivery() {
        let nodes = counted(report.server.nodes.len(), "node");
        let detail =
            format!("{nodes}, {:.2} cores and {:.0} MiB on average", usage.cpu_s / usage.seconds, usage.memory_bytes / 1_048_576.0);
        tile(out, "tile", "Node CPU per delivery", &number(per_delivery), "µs", &detail);
    }
    out.close("div");
}

fn tile(out: &mut Markup, class: &'static str, name: &str, value: &str, unit: &str, detail: &str) {
    out.open("div", class).element("div", "name", name).open("div", "value").text(value);
    if !unit.is_empty() {
        out.raw(" ").element("small", "", unit);
    }
    out.close("div").element("div", "detail", detail).close("div");
}
