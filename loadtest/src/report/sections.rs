//! Pure. The sections of a run's report that the text and the HTML page share.

use std::fmt::Display;

use super::conclusion::Conclusion;
use super::screen::{counted, grouped, ms};
use super::table::Table;
use super::{Integrity, Latency, Phase, RunReport, Threshold, slow_time};

/// A report's output format. Classes are those of the HTML page's style sheet.
pub trait Page {
    fn heading(&mut self, text: &str);
    fn paragraph(&mut self, class: &'static str, text: impl Display);
    /// Pairs of a name and a value.
    fn facts(&mut self, facts: &[(&str, String)]);
    fn table<R>(&mut self, table: &Table<R>);
}

pub fn environment(report: &RunReport, out: &mut impl Page) {
    let RunReport { machine, server, scenario, integrity, elapsed_s, .. } = report;
    let size = format!("{} in {}", counted(report.generator.connections, "connection"), counted(integrity.rooms, "room"));
    out.facts(&[
        ("scenario", format!("{} · {}", scenario.name, scenario.description)),
        ("run", format!("{} · {size} · seed {} · {elapsed_s:.0} s", report.id, scenario.seed)),
        ("node", format!("{} at {}", server.version.as_deref().unwrap_or("version unknown"), server.address)),
        ("machine", format!("{} × {}, {} GiB, {}", machine.processors, machine.model, machine.memory_bytes >> 30, machine.system)),
    ]);
    if !server.config.is_empty() {
        out.facts(&[("node configuration", server.config.join(" "))]);
    }
}

/// Describes the first `max` violations, and counts the others.
pub fn violations(integrity: &Integrity, max: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for violation in integrity.violations.iter().take(max) {
        let seq = violation.seq.map_or_else(String::new, |seq| format!(", seq {seq}"));
        lines.push(format!("{:?} in room {}{seq}: {}", violation.kind, violation.room, violation.description));
    }
    let unlisted = integrity.violations().saturating_sub(lines.len() as u64);
    lines.extend((unlisted > 0).then(|| format!("{} more violations are not listed", grouped(unlisted))));
    lines
}

/// What limits the meaning of the results.
pub fn notes(report: &RunReport, out: &mut impl Page) {
    if let Some(note) = slow_time::note(&report.metrics) {
        out.paragraph("note", note);
    }
    if !report.generator.certified {
        let reasons = report.generator.reasons.join("; ");
        let meaning = match report.integrity.unfinished {
            None => "latencies are upper bounds, but counts and integrity results are valid",
            Some(_) => "latencies include the harness's own delay",
        };
        out.paragraph("note", format!("Not certified: {meaning} ({reasons})."));
    }
    if Conclusion::of(report) == Conclusion::Unfinished {
        out.paragraph("note", "The counts are partial, and the latencies omit the deliveries that never arrived.");
    }
    if let Some(at_s) = report.stopped_s {
        out.paragraph("note", format!("The run was interrupted after {at_s:.0} s."));
    }
    let mut with_disconnects = report.timeline.iter().filter(|second| second.disconnects > 0).map(|second| second.at_s);
    if let Some(first_s) = with_disconnects.next() {
        let last_s = with_disconnects.next_back().unwrap_or(first_s);
        let count = counted(grouped(report.disconnects()), "unplanned disconnect");
        out.paragraph("note", format!("{count} between {:.0} and {last_s:.0} s.", first_s - 1.0));
    }
    if let late @ 1.. = report.integrity.uncompared {
        out.paragraph("note", format!("{late} events arrived too late to be compared across recipients."));
    }
}

pub(crate) fn diagnosis(report: &RunReport, out: &mut impl Page) {
    let findings = report.diagnosis.findings(report);
    if !findings.is_empty() {
        out.heading("What limits the run");
        findings.iter().for_each(|finding| out.paragraph("", finding));
        out.table(&report.diagnosis.table());
    }
}

pub fn thresholds(report: &RunReport, out: &mut impl Page) {
    if report.thresholds.is_empty() {
        return;
    }
    let result = |threshold: &Threshold| match threshold.met {
        _ if !report.judges_thresholds() => ("not judged", "word open"),
        None if !threshold.is_open() => ("not judged", "word open"),
        Some(true) => ("met", "word kept"),
        // Only a capacity search passes with such a threshold, which it measures over all steps.
        _ if Conclusion::of(report) == Conclusion::Passed => ("exceeded, which ends the search", "word"),
        _ if threshold.aborted_s.is_some() => ("MISSED, which stopped the run", "word missed"),
        Some(false) => ("MISSED", "word missed"),
        None => ("MISSED, possibly because the harness lagged", "word open"),
    };
    let table = Table::of(&report.thresholds)
        .text("metric", |it| it.title())
        .number("threshold", |it| it.bound)
        .number("measured", |it| it.found.unwrap_or(f64::NAN))
        .styled("", result);
    out.heading("Thresholds");
    out.table(&table);
}

pub fn latencies(report: &RunReport, out: &mut impl Page) {
    let at = |latency: &Option<Latency>, us: fn(&Latency) -> u64| latency.as_ref().map_or_else(|| "–".to_owned(), |it| ms(us(it)));
    let table = Table::of(&report.actions)
        .text("", |it| &it.name)
        .value("done", |it| grouped(it.done))
        .number("per second", |it| it.per_second)
        .value("p50", |it| at(&it.from_intended, |it| it.p50_us))
        .value("p90", |it| at(&it.from_intended, |it| it.p90_us))
        .value("p95", |it| it.from_intended.as_ref().and_then(Latency::p95_us).map_or_else(|| "–".to_owned(), ms))
        .value("p99", |it| at(&it.from_intended, |it| it.p99_us))
        .value("p99.9", |it| at(&it.from_intended, |it| it.p999_us))
        .value("max", |it| at(&it.from_intended, |it| it.max_us))
        .value("sent p99", |it| at(&it.from_actual, |it| it.p99_us))
        .value("refused", |it| grouped(it.refused))
        .value("retried", |it| grouped(it.deferred))
        .value("late", |it| grouped(it.late + it.unanswered()));
    out.heading(&format!("Latency in the measured {:.0} s of {:.0} s", report.measured_s(), report.duration_s()));
    out.table(&table);
    out.paragraph("soft", "Milliseconds from the intended send time, including retries; `sent p99` is from the actual send time.");
    out.paragraph("soft", "Late actions finished after the last phase or never. They are in the latencies, but not in the rate.");
    out.paragraph("soft", "Connect and resume cover the whole run.");
    let connections = |at_s: f64| report.timeline.iter().rfind(|moment| moment.at_s <= at_s).map_or(0, |moment| moment.connections);
    let latency = |phase: &Phase, name| phase.actions.iter().find(|it| it.name == name).and_then(|it| it.from_intended.clone());
    let mut phases = Table::of(&report.phases)
        .text("phase", |it| &it.name)
        .value("connections after 1 s", |it| grouped(connections(it.from_s + 1.0)))
        .value("at the end", |it| grouped(connections(it.to_s)))
        .value("unplanned disconnects", |it| grouped(it.disconnects))
        .value("delivery p99", |it| at(&latency(it, "deliver"), |it| it.p99_us));
    if report.action("viewer_deliver").is_some() {
        phases = phases.value("to viewers", |it| at(&latency(it, "viewer_deliver"), |it| it.p99_us));
    }
    out.table(&phases);
}

pub fn nodes(report: &RunReport, out: &mut impl Page) {
    out.heading("Nodes");
    if report.server.nodes.is_empty() {
        out.paragraph("soft", "No node was monitored. Pass --admin to measure a running deployment.");
    }
    let nodes = Table::of(&report.server.nodes)
        .text("", |it| &it.name)
        .number("CPU seconds", |it| it.cpu_us as f64 / 1e6)
        .number("µs per delivery", |it| it.cpu_us_per_delivery.unwrap_or(f64::NAN))
        .value("peak MiB", |it| grouped(it.memory_bytes_max >> 20));
    out.table(&nodes);
    let faults = Table::of(&report.faults)
        .text("fault", |it| format!("{} {}", it.name, it.detail))
        .value("at s", |it| format!("{:.2}", it.at_s))
        .value("recovered at s", |it| it.until_s.map_or_else(|| "–".to_owned(), |until_s| format!("{until_s:.2}")));
    out.table(&faults);
}

pub fn generator(report: &RunReport, out: &mut impl Page) {
    let generator = &report.generator;
    let Latency { p99_us, max_us, .. } = generator.lag.clone().unwrap_or_default();
    let workers = format!("{} with {}", counted(generator.workers, "worker"), counted(generator.connections, "connection"));
    out.heading("Load generator");
    out.facts(&[
        ("harness", format!("{workers}, the busiest at {:.0} % of a core", generator.cpu_percent)),
        ("lag", format!("p99 {} ms, max {} ms", ms(p99_us), ms(max_us))),
        ("latencies", if generator.certified { "certified" } else { "not certified" }.to_owned()),
    ]);
}

pub fn integrity(integrity: &Integrity, out: &mut impl Page) {
    let Integrity { submitted, acked, refused, unknown, due, delivered, paged, lost, duplicated, reordered, unauthorised, wrong, .. } =
        integrity;
    out.heading("Message integrity in the whole run, including warm-up and drain");
    out.facts(&[
        ("requests", format!("sent {submitted} · acknowledged {acked} · refused {refused} · unanswered {unknown}")),
        ("deliveries", format!("expected {due} · received {delivered} ({paged} from history)")),
        (
            "violations",
            format!("lost {lost} · duplicated {duplicated} · reordered {reordered} · unauthorised {unauthorised} · wrong {wrong}"),
        ),
        ("rooms", format!("{} of {} audited through the history API", integrity.rooms_audited, integrity.rooms)),
    ]);
    if let Some(history) = &integrity.history {
        out.facts(&[("history", history.clone())]);
    }
    if let Some(output) = &integrity.checker {
        out.paragraph("output", output.trim_end());
    }
}
