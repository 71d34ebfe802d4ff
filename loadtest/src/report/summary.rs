//! Pure. The short form of a report: one sentence and the key numbers, on one screen of 80 columns. `screen` renders the full form.

use std::fmt::Write;

use super::conclusion::Conclusion;
use super::culprit::Culprit;
use super::screen::{counted, grouped, ms};
use super::table::Table;
use super::{Integrity, RunReport, sections, slow_time};

const LINE_WIDTH: usize = 80;
/// The number of violations that the summary lists.
const VIOLATIONS_MAX: usize = 3;

pub(crate) fn summary(report: &RunReport) -> String {
    let mut text = wrap(&sentence(report));
    text.extend(slow_time::note(&report.metrics).map(|note| wrap(&note)));
    text.extend(report.diagnosis.warnings.iter().map(|warning| wrap(&format!("Warning: {warning}."))));
    writeln!(text).ok();
    write_details(report, &mut text).ok();
    text
}

/// Returns the conclusion and its reason or, for a passing run, the throughput, the latency and whether the node reached its limit.
pub(crate) fn sentence(report: &RunReport) -> String {
    let conclusion = Conclusion::of(report);
    match (conclusion, throughput(report)) {
        (Conclusion::Passed, Some(throughput)) => format!("GREEN: integrity checks passed at {throughput}."),
        (Conclusion::Passed, None) if report.scenario.only_holds_connections => {
            let held = grouped(report.timeline.iter().map(|second| second.connections).max().unwrap_or(0));
            format!("GREEN: {held} connections were held, with {}.", counted(report.disconnects(), "unplanned disconnect"))
        }
        (Conclusion::Passed, None) => "GREEN: integrity checks passed; nothing was posted during measurement.".to_owned(),
        _ => format!("{}: {}.", conclusion.title(), failure_reason(report)),
    }
}

/// Why the exit code is not 0.
pub(super) fn failure_reason(report: &RunReport) -> String {
    let integrity = &report.integrity;
    let problems = problems(integrity);
    match (Conclusion::of(report), &integrity.unfinished) {
        (_, Some(reason)) => problems.map_or_else(|| reason.clone(), |problems| format!("{reason}; until then, {problems}")),
        (Conclusion::ThresholdMissed | Conclusion::NotCertified, None) => missed_thresholds(report),
        (Conclusion::NoResult, None) => match report.stopped_s {
            Some(at_s) => format!("the run was interrupted after {at_s:.0} s"),
            None => format!("`{}` measured none of its results; the run may have been too short", report.mode),
        },
        (_, None) => problems.unwrap_or_else(|| match integrity.rooms.saturating_sub(integrity.rooms_audited) {
            0 => "the history checker found a violation".to_owned(),
            rooms => format!("{} of {} rooms could not be audited", grouped(rooms), grouped(integrity.rooms)),
        }),
    }
}

fn missed_thresholds(report: &RunReport) -> String {
    let missed: Vec<_> = report.thresholds.iter().filter(|threshold| threshold.is_missed()).cloned().collect();
    // Benchmarks and searches have limits of their own.
    if missed.is_empty() {
        format!("a result of `{}` is outside its limit", report.mode)
    } else {
        report.explain(&missed, &report.measured())
    }
}

/// Describes throughput, latency and whether the node reached its limit. Returns `None` if nothing was posted during measurement.
pub(crate) fn throughput(report: &RunReport) -> Option<String> {
    let post = report.action("post")?;
    let deliver = report.action("deliver")?;
    let latency = deliver.from_intended.as_ref()?;
    let limit = Culprit::of_load(report).map_or_else(|| "this is the offered load, not the node's limit".to_owned(), |it| it.to_string());
    // Latencies include harness lag, so in an uncertified run they are an upper bound.
    let lag_note = if report.generator.certified { "" } else { " at worst (includes harness lag)" };
    let posts = rate(post.per_second);
    let deliveries = rate(deliver.per_second);
    let p99 = ms(latency.p99_us);
    let viewers = viewer_throughput(report, lag_note).unwrap_or_default();
    Some(format!("{posts} messages and {deliveries} deliveries per second, delivery p99 {p99} ms{lag_note}{viewers}; {limit}"))
}

fn viewer_throughput(report: &RunReport, lag_note: &str) -> Option<String> {
    let deliver = report.action("viewer_deliver")?;
    let p99 = ms(deliver.from_intended.as_ref()?.p99_us);
    Some(format!("; {} deliveries per second to viewers, p99 {p99} ms{lag_note}", rate(deliver.per_second)))
}

/// Lists the violations and what is unanswered or missing, if anything is.
fn problems(integrity: &Integrity) -> Option<String> {
    let kinds = [
        (integrity.lost, "lost"),
        (integrity.duplicated, "duplicated"),
        (integrity.reordered, "out of order"),
        (integrity.unauthorised, "delivered to unauthorised users"),
        (integrity.wrong, "other errors"),
        (integrity.unknown, "unanswered"),
        (integrity.due.saturating_sub(integrity.delivered), "expected deliveries missing"),
    ];
    let parts: Vec<_> = kinds.iter().filter(|(count, _)| *count > 0).map(|(count, label)| format!("{} {label}", grouped(*count))).collect();
    (!parts.is_empty()).then(|| parts.join(", "))
}

fn write_details(report: &RunReport, out: &mut String) -> std::fmt::Result {
    let integrity = &report.integrity;
    out.extend(sections::violations(integrity, VIOLATIONS_MAX).iter().map(|violation| wrap(violation)));
    out.push_str(&latencies(report));
    let total_s = report.duration_s();
    let due = format!("{}{}", if integrity.unfinished.is_some() { "at least " } else { "" }, grouped(integrity.due));
    writeln!(out, "\nOver {total_s:.0} s, {due} deliveries were expected and {} arrived.", grouped(integrity.delivered))?;
    if let Some(resumed) = report.action("resume").and_then(|resume| resume.from_intended.as_ref()) {
        let median = resumed.p50_us as f64 / 1e6;
        let max = resumed.max_us as f64 / 1e6;
        writeln!(out, "{} connections resumed: median {median:.2} s, max {max:.2} s.", grouped(resumed.count))?;
    }
    if let (Some(node), true) = (report.server.nodes.first(), report.server.nodes.len() == 1) {
        let percent = node.cpu_us as f64 / 1e4 / total_s.max(1.0);
        writeln!(out, "The node used {percent:.0} % of one core and at most {} MiB of memory.", node.memory_bytes_max >> 20)?;
    }
    if let Some(at_s) = report.stopped_s {
        writeln!(out, "The run was interrupted after {at_s:.0} s.")?;
    }
    writeln!(out, "\nFind the maximum load:  hubbub-bench capacity --start --find-users")
}

fn latencies(report: &RunReport) -> String {
    let actions = [("post", "messages acknowledged"), ("deliver", "deliveries"), ("viewer_deliver", "deliveries to viewers")];
    let rows = actions.into_iter().filter_map(|(name, label)| {
        let action = report.action(name)?;
        Some((label, action.per_second, action.from_intended.as_ref()?))
    });
    Table::of(rows)
        .text(&format!("measured for {:.0} s", report.measured_s()), |(label, ..)| label)
        .value("per second", |(_, per_second, _)| rate(per_second))
        .value("p50 ms", |(.., latency)| ms(latency.p50_us))
        .value("p99 ms", |(.., latency)| ms(latency.p99_us))
        .value("max ms", |(.., latency)| ms(latency.max_us))
        .to_string()
}

fn rate(per_second: f64) -> String {
    if per_second < 10.0 { format!("{per_second:.1}") } else { grouped(per_second.round() as u64) }
}

/// Wraps `text` at word boundaries to `LINE_WIDTH` columns.
fn wrap(text: &str) -> String {
    let mut out = String::new();
    let mut width = 0;
    for word in text.split_whitespace() {
        let word_width = word.chars().count();
        if width > 0 && width + 1 + word_width > LINE_WIDTH {
            out.push('\n');
            width = 0;
        } else if width > 0 {
            out.push(' ');
            width += 1;
        }
        out.push_str(word);
        width += word_width;
    }
    out.push('\n');
    out
}

#[cfg(test)]
#[path = "summary_tests.rs"]
mod tests;
