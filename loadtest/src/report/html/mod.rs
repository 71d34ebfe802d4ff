//! Pure. Renders a report as a self-contained HTML page, without scripts, fonts or external images.

mod axis;
mod chart;
mod charts;
mod comparison;
mod markup;
mod tiles;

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
    violations(report, &mut out);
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

fn violations(report: &RunReport, out: &mut Markup) {
    let violations = sections::violations(&report.integrity, usize::MAX);
    if violations.is_empty() {
        return;
    }
    out.open("section", "offences").element("h3", "", "Violations").raw("<ul>");
    for violation in violations {
        out.element("li", "", violation);
    }
    out.raw("</ul>").close("section");
}

/// Formats Unix milliseconds as UTC, using civil-from-days (H. Hinnant, "chrono-Compatible Low-Level Date Algorithms").
fn format_utc(ms: u64) -> String {
    let (days, seconds) = ((ms / 86_400_000) as i64, ms / 1000 % 86_400);
    let shifted = days + 719_468;
    let era = shifted.div_euclid(146_097);
    let day_of_era = shifted.rem_euclid(146_097);
    let year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = year_of_era + era * 400 + i64::from(month <= 2);
    format!("{year}-{month:02}-{day:02} {:02}:{:02} UTC", seconds / 3600, seconds / 60 % 60)
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
