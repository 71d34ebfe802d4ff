//! Pure. Renders a comparison as an HTML page.

use super::markup::Markup;
use super::{format_utc, write_head};
use crate::report::compare::{Change, Comparison};
use crate::report::conclusion::Conclusion;
use crate::report::sections::Page;
use crate::report::table::Table;
use crate::report::{RunReport, judge};

/// If the comparison has a limit or failed, `exit_code` decides the colour.
pub fn page(comparison: &Comparison, first: &[RunReport], second: &[RunReport], exit_code: Option<u8>) -> String {
    let mut out = Markup::default();
    write_head(&mut out, "Hubbub load test comparison");
    let worse = comparison.count(Change::Worse);
    let results = |count: usize| if count == 1 { "1 result is".to_owned() } else { format!("{count} results are") };
    let title = match (worse, comparison.count(Change::Better)) {
        _ if exit_code == Some(judge::RED) => Conclusion::NoResult.title().to_owned(),
        (0, _) if !comparison.newly_missed.is_empty() => Conclusion::ThresholdMissed.title().to_owned(),
        (0, 0) => "No significant difference".to_owned(),
        (0, better) => format!("{} better, none is worse", results(better)),
        (worse, better) => format!("{} worse, {better} better", results(worse)),
    };
    let is_red = exit_code.map_or(worse + comparison.newly_missed.len() > 0, |code| code != judge::GREEN);
    out.open("header", if is_red { "red" } else { "" }).raw("<div>").element("h1", "", title).raw("</div></header><main>");
    comparison.write(&mut out);
    for (side, runs) in [("First", first), ("Second", second)] {
        let table = Table::of(runs)
            .text("run", |run| &run.id)
            .text("scenario", |run| &run.scenario.name)
            .text("started", |run| format_utc(run.started_ms))
            .text("result", |run| Conclusion::of(run).title())
            .text("version", |run| run.server.version.as_deref().unwrap_or("unknown"))
            .text("system", |run| &run.machine.system);
        out.heading(side);
        out.table(&table);
    }
    out.raw("</main></body></html>\n");
    out.into_string()
}
