//! Renders the full report as plain text.

use std::fmt::Display;

use super::conclusion::Conclusion;
use super::sections::{self, Page};
use super::table::Table;
use super::{HeadlineMetric, RunReport, summary};

const VIOLATIONS_MAX: usize = 8;

/// Formats microseconds as milliseconds, with fewer decimals for larger values.
pub fn ms(us: u64) -> String {
    let ms = us as f64 / 1000.0;
    match us {
        0..=9_999 => format!("{ms:.2}"),
        10_000..=99_999 => format!("{ms:.1}"),
        _ => format!("{ms:.0}"),
    }
}

/// Formats a number with thousands separators, as in 1,234,567.
pub(crate) fn grouped(value: u64) -> String {
    let digits = value.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a count with its noun, as in `1 node` and `2 nodes`.
pub(crate) fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

pub fn screen(report: &RunReport) -> String {
    let metrics = HeadlineMetric::table(&report.metrics);
    let has_passed = Conclusion::of(report) == Conclusion::Passed;
    if report.has_only_metrics() {
        return if has_passed { metrics.to_string() } else { format!("{metrics}{}\n", summary::sentence(report)) };
    }
    let mut out = String::new();
    sections::environment(report, &mut out);
    sections::latencies(report, &mut out);
    sections::nodes(report, &mut out);
    sections::diagnosis(report, &mut out);
    sections::generator(report, &mut out);
    sections::integrity(&report.integrity, &mut out);
    sections::violations(&report.integrity, VIOLATIONS_MAX).iter().for_each(|violation| out.paragraph("", violation));
    sections::thresholds(report, &mut out);
    out.heading("Result");
    out.table(&metrics);
    sections::notes(report, &mut out);
    if has_passed {
        out.paragraph("", "GREEN: every acknowledged message was delivered once and in order");
    } else {
        out.paragraph("", summary::sentence(report));
    }
    out
}

impl Page for String {
    fn heading(&mut self, text: &str) {
        self.push_str(&format!("\n{text}\n"));
    }

    fn paragraph(&mut self, _class: &'static str, text: impl Display) {
        self.push_str(&format!("{text}\n"));
    }

    fn facts(&mut self, facts: &[(&str, String)]) {
        self.extend(facts.iter().map(|(name, value)| format!("{name}: {value}\n")));
    }

    fn table<R>(&mut self, table: &Table<R>) {
        self.push_str(&table.to_string());
    }
}
