//! Pure. Renders a comparison as an HTML page.

use super::markup::Markup;
use super::{format_utc, write_head};
use crate::report::RunReport;
use crate::report::compare::{Change, Comparison};
use crate::report::sections::Page;
use crate::report::table::Table;

pub fn page(comparison: &Comparison, first: &[RunReport], second: &[RunReport]) -> String {
    let mut out = Markup::default();
    write_head(&mut out, "Hubbub load test comparison");
    let worse = comparison.count(Change::Worse);
    let title = match (worse, comparison.count(Change::Better)) {
        (0, 0) => "No significant difference".to_owned(),
        (0, better) => format!("{better} results are better, none is worse"),
        (worse, better) => format!("{worse} results are worse, {better} are better"),
    };
    out.open("header", if worse > 0 { "red" } else { "" }).raw("<div>").element("h1", "", title).raw("</div></header><main>");
    comparison.write(&mut out);
    for (side, runs) in [("First", first), ("Second", second)] {
        let table = Table::of(runs)
            .text("run", |run| &run.id)
            .text("scenario", |run| &run.scenario.name)
            .text("started", |run| format_utc(run.started_ms))
            .text("verdict", |run| format!("{:?}", run.verdict))
            .text("version", |run| run.server.version.as_deref().unwrap_or("unknown"))
            .text("system", |run| &run.machine.system);
        out.heading(side);
        out.table(&table);
    }
    out.raw("</main></body></html>\n");
    out.into_string()
}
