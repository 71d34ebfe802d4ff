//! Pure. Renders a report as a self-contained HTML page, without scripts, fonts or external images.

mod axis;
mod chart;
mod charts;
mod comparison;
mod markup;
pub(crate) mod scaling;
mod tiles;

use std::time::{Duration, UNIX_EPOCH};

pub(super) use markup::Markup;

use super::conclusion::Conclusion;
use super::screen::grouped;
use super::sections::{self, Page};
use super::{RunReport, summary};

pub use comparison::page as comparison;

pub fn page(report: &RunReport) -> String {
    let mut out = Markup::default();
    write_head(&mut out, &format!("{} · {} · Hubbub load run", Conclusion::of(report).title(), report.scenario.name));
    banner(report, &mut out);
    out.raw("<main>");
    if report.has_only_metrics() {
        tiles::write(report, &mut out);
        out.raw("</main></body></html>\n");
        return out.into_string();
    }
    if !report.integrity.violations.is_empty() {
        out.paragraph("offences", sections::violations(&report.integrity, usize::MAX).join("\n"));
    }
    sections::notes(report, &mut out);
    tiles::write(report, &mut out);
    sections::thresholds(report, &mut out);
    sections::diagnosis(report, &mut out);
    charts::diagnosis(report, &mut out);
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

fn banner(report: &RunReport, out: &mut Markup) {
    let conclusion = Conclusion::of(report);
    out.open("header", conclusion.class()).raw("<div>");
    if conclusion != Conclusion::Passed {
        out.element("h1", "", conclusion.title()).paragraph("", summary::failure_reason(report));
    } else if report.has_only_metrics() {
        out.element("h1", "", &report.mode);
    } else {
        out.element("h1", "", conclusion.title());
        out.paragraph("", format!("All {} expected deliveries arrived once and in order.", grouped(report.integrity.due)));
        out.paragraph("", summary::sentence(report));
    }
    out.paragraph("meta", meta(report));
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
