//! Pure. Renders a report as a self-contained HTML page, without scripts, fonts or external images.

mod axis;
mod chart;
mod charts;
mod comparison;
mod markup;
mod sections;

use markup::Markup;

use super::diagnosis::Diagnosis;
use super::screen::grouped;
use super::{RunReport, Verdict, judge, summary};

pub use crate::compat::report::page;
pub use comparison::page as comparison;

pub(crate) fn page_with(report: &RunReport, diagnosis: &Diagnosis) -> String {
    let mut out = Markup::default();
    let colour = if report.verdict == Verdict::Green { "GREEN" } else { "RED" };
    write_head(&mut out, &format!("{colour}: {} · Hubbub load run", report.scenario.name));
    if report.has_only_figures() {
        let meta = format!("{} · {} · exit code {}", format_utc(report.started_ms), report.machine.model, report.exit_code);
        out.raw("<header><div>").element("h1", "", &report.mode).element("p", "meta", meta).raw("</div></header><main>");
        sections::tiles(report, &mut out);
        out.raw("</main></body></html>\n");
        return out.into_string();
    }
    banner(report, diagnosis, &mut out);
    out.raw("<main>");
    sections::violations(report, &mut out);
    sections::notes(report, &mut out);
    sections::tiles(report, &mut out);
    sections::thresholds(report, &mut out);
    sections::diagnosis(diagnosis, &mut out);
    charts::diagnosis(report, diagnosis, &mut out);
    sections::latencies(report, &mut out);
    charts::latencies(report, &mut out);
    charts::throughput(report, &mut out);
    sections::nodes(report, &mut out);
    charts::nodes(report, &mut out);
    sections::generator(report, &mut out);
    charts::generator(report, &mut out);
    sections::integrity(report, &mut out);
    sections::environment(report, &mut out);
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

fn banner(report: &RunReport, diagnosis: &Diagnosis, out: &mut Markup) {
    let integrity = &report.integrity;
    let missed = report.thresholds.iter().filter(|threshold| threshold.met == Some(false)).count();
    out.raw(if report.verdict == Verdict::Red { "<header class=\"red\"><div>" } else { "<header><div>" });
    match report.verdict {
        Verdict::Red if integrity.unfinished.is_some() => out.element("h1", "", "RED: verification did not finish"),
        Verdict::Red => out.element("h1", "", "RED: integrity check failed"),
        Verdict::Green if missed > 0 => out.element("h1", "", "GREEN, but a threshold was missed"),
        Verdict::Green => out.element("h1", "", "GREEN: nothing was lost"),
    };
    let message = match report.verdict {
        Verdict::Red if integrity.unfinished.is_some() => integrity.unfinished.clone().unwrap_or_default(),
        Verdict::Green => format!(
            "All {} expected deliveries arrived once and in order. {} requests were acknowledged.",
            grouped(integrity.due),
            grouped(integrity.acked)
        ),
        Verdict::Red => format!(
            "Lost {}, duplicated {}, reordered {}, unauthorised {}, other errors {}. Of {} expected deliveries, {} arrived.",
            integrity.lost,
            integrity.doubled,
            integrity.reordered,
            integrity.unauthorised,
            integrity.wrong,
            grouped(integrity.due),
            grouped(integrity.delivered)
        ),
    };
    out.element("p", "", message);
    if let (Verdict::Green, Some(throughput)) = (report.verdict, summary::throughput_with(report, diagnosis)) {
        out.element("p", "", format!("The node handled {throughput}."));
    }
    let version = report.server.version.as_deref().unwrap_or("version unknown");
    let meta = format!(
        "{} ({}) · {} · {} users in {} rooms · {} · {:.0} s · exit code {}",
        report.scenario.name,
        report.mode,
        version,
        integrity.receivers,
        integrity.rooms,
        format_utc(report.started_ms),
        report.elapsed_s,
        report.exit_code
    );
    out.element("p", "meta", meta);
    if report.exit_code == judge::NOT_CERTIFIED {
        out.element("p", "", "A latency threshold was missed, but the harness was too slow to attribute that to the server.");
    }
    out.raw("</div></header>\n");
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
