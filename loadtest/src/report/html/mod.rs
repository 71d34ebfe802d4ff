//! Pure. Renders a report as a self-contained HTML page, without scripts, fonts or external images.

mod axis;
mod chart;
mod charts;
mod comparison;
mod markup;
mod tiles;

use std::time::{Duration, UNIX_EPOCH};

use markup::Markup;

use super::diagnosis::Diagnosis;
use super::screen::grouped;
use super::sections::{self, Page};
use super::{RunReport, Verdict, judge, summary};

pub use crate::compat::report::page;
pub use comparison::page as comparison;

pub(crate) fn page_with(report: &RunReport, diagnosis: &Diagnosis) -> String {
    let mut out = Markup::default();
    write_head(&mut out, &format!("{} · {} · Hubbub load run", title(report), report.scenario.name));
    if report.has_only_figures() {
        out.raw("<header><div>").element("h1", "", &report.mode).element("p", "meta", meta(report)).raw("</div></header><main>");
        tiles::write(report, &mut out);
        out.raw("</main></body></html>\n");
        return out.into_string();
    }
    banner(report, diagnosis, &mut out);
    out.raw("<main>");
    if !report.integrity.offences.is_empty() {
        out.paragraph("offences", sections::violations(&report.integrity, usize::MAX).join("\n"));
    }
    sections::notes(report, &mut out);
    tiles::write(report, &mut out);
    sections::thresholds(report, &mut out);
    sections::diagnosis(diagnosis, &mut out);
    charts::diagnosis(report, diagnosis, &mut out);
    sections::latencies(report, &mut out);
    charts::latencies(report, &mut out);
    charts::throughput(report, &mut out);
    sections::nodes(report, &mut out);
    charts::nodes(report, &mut out);
    sections::generator(report, &mut out);
    out.paragraph("soft", format!("Criterion: {}.", report.generator.rule));
    charts::generator(report, &mut out);
    sections::integrity(&report.integrity, &mut out);
    out.heading("Environment");
    sections::environment(report, &mut out);
    out.raw("<details><summary>Full scenario</summary>").element("pre", "", report.scenario.toml.trim_end()).raw("</details>");
    out.paragraph("soft", "Generated from run.json; regenerate with `hubbub-bench report`.");
    out.raw("</main></body></html>\n");
    out.into_string()
}

fn write_head(out: &mut Markup, title: &str) {
    out.raw("<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\">\n");
    // The policy blocks all scripts and external resources, even if escaping has a bug.
    out.raw("<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n");
    out.raw("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n");
    out.element("title", "", title).raw("\n<style>").raw(include_str!("style.css")).raw("</style></head><body>\n");
}

fn title(report: &RunReport) -> &'static str {
    match report.verdict {
        Verdict::Red if report.integrity.unfinished.is_some() => "RED: verification did not finish",
        Verdict::Red => "RED: integrity check failed",
        Verdict::Green if report.is_cut_short() => "NO RESULT: the run was interrupted",
        Verdict::Green if report.thresholds.iter().any(|threshold| threshold.met == Some(false)) => "GREEN, but a threshold was missed",
        Verdict::Green => "GREEN: nothing was lost",
    }
}

fn banner(report: &RunReport, diagnosis: &Diagnosis, out: &mut Markup) {
    let is_green = report.verdict == Verdict::Green && !report.is_cut_short();
    out.open("header", if is_green { "" } else { "red" }).raw("<div>").element("h1", "", title(report));
    if is_green {
        out.paragraph("", format!("All {} expected deliveries arrived once and in order.", grouped(report.integrity.due)));
    }
    out.paragraph("", summary::sentence_with(report, diagnosis));
    out.paragraph("meta", meta(report));
    if report.exit_code == judge::NOT_CERTIFIED {
        out.element("p", "", "A latency threshold was missed, but the harness was too slow to attribute that to the server.");
    }
    out.raw("</div></header>\n");
}

fn meta(report: &RunReport) -> String {
    let RunReport { scenario, mode, machine, elapsed_s, exit_code, .. } = report;
    format!("{} ({mode}) · {} · {elapsed_s:.0} s · {} · exit code {exit_code}", scenario.name, format_utc(report.started_ms), machine.model)
}

/// Formats Unix milliseconds as a date and time. The format cannot express a damaged report's date after the year 9999.
fn format_utc(ms: u64) -> String {
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(ms.min(253_402_300_799_000)))
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
