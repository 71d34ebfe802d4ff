//! Pure. Renders a comparison as text or HTML.

use std::fmt;

use super::{Change, Comparison, METHOD, Row};
use crate::report::sections::Page;
use crate::report::table::Table;

impl Comparison {
    pub(crate) fn count(&self, change: Change) -> usize {
        self.rows.iter().filter(|row| row.change == change).count()
    }

    pub(crate) fn write(&self, out: &mut impl Page) {
        self.caveats.iter().for_each(|caveat| out.paragraph("note", format!("Warning: {caveat}")));
        let side = |name: &str, runs: usize| if runs == 1 { name.to_owned() } else { format!("{name}, {runs} runs") };
        let class = |change: Change| match change {
            Change::Better => "better",
            Change::Worse => "worse",
            Change::None | Change::Unknown => "soft",
        };
        let table = Table::of(&self.rows)
            .text("", |row| format!("{} {}", row.name, row.unit))
            .number(&side("first", self.runs.0), |row| row.first)
            .number(&side("second", self.runs.1), |row| row.second)
            .value("change", change)
            .value("95 % interval", interval)
            .styled("", |row| (row.change.text(), class(row.change)));
        out.table(&table);
        self.newly_missed.iter().for_each(|threshold| out.paragraph("note", format!("Newly missed: {}.", threshold.describe())));
        let counts = [Change::Better, Change::Worse, Change::None, Change::Unknown].map(|it| format!("{} {}", self.count(it), it.text()));
        out.heading(&counts.join(" · "));
        out.paragraph("soft", METHOD);
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::new();
        self.write(&mut text);
        f.write_str(&text)
    }
}

fn change(row: &Row) -> String {
    let percent = row.change_percent();
    if percent.is_finite() { format!("{percent:+.1} %") } else { "new".to_owned() }
}

pub fn interval(row: &Row) -> String {
    row.interval.map_or_else(|| "–".to_owned(), |it| format!("{:+.1} to {:+.1} %", it.low, it.high))
}
