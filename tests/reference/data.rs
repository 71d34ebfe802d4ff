//! The fate of each table.

use schema::fate::Fate;
use schema::record::Table;

use super::{check, table};

const INTRODUCTION: &str = "# Stored data

What becomes of each table's rows when an account is [deleted](../use/privacy.md), a room is deleted, or messages
[expire](../operate/retention.md). An empty cell means that the rows do not belong to an account, a room or a message. \"Keeps\" means
that all other text is removed. \"Text\" marks tables that can hold what a user, moderator or application wrote.

";

fn describe(fate: Fate) -> String {
    match fate {
        Fate::Unrelated => String::new(),
        Fate::Removed => "Removed".into(),
        Fate::IdsRemain => "Ids remain".into(),
        Fate::Keeps(what) => format!("Keeps {what}"),
    }
}

#[test]
fn the_page_is_current() {
    let mut tables = Table::ALL.to_vec();
    tables.sort_by_key(|table| table.name());
    let rows = tables.into_iter().map(|table| {
        let fate = table.fate();
        assert!(!fate.holds_text || fate.erasure != Fate::Unrelated, "{} holds text, so erasure applies", table.name());
        [
            format!("`{}`", table.name()),
            if fate.holds_text { "Yes" } else { "" }.to_owned(),
            describe(fate.erasure),
            describe(fate.room_deletion),
            describe(fate.retention),
            fate.export.map(|entry| format!("`{entry}`")).unwrap_or_default(),
            fate.limit.to_owned(),
        ]
    });
    check(
        "data.md",
        &format!("{INTRODUCTION}{}", table(["Table", "Text", "Erasure", "Room deletion", "Retention", "Export", "Limit"], rows)),
    );
}
