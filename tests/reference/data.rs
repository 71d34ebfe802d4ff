//! The fate of each table.

use schema::fate::Fate;
use schema::record::{Prefix, Table};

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
    let mut fates: Vec<_> = Table::ALL.iter().map(|table| (table.name().to_owned(), table.fate())).collect();
    fates.extend(Prefix::ALL.iter().map(|prefix| (format!("{}/{prefix:?}", prefix.table().name()), prefix.fate())));
    fates.sort_by_key(|(name, _)| name.clone());
    let rows = fates.into_iter().map(|(name, fate)| {
        assert!(!fate.holds_text || fate.erasure != Fate::Unrelated, "{name} holds text, so erasure applies");
        [
            format!("`{name}`"),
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
