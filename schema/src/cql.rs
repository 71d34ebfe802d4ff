//! The Cassandra and ScyllaDB schema, as forward-only migrations. `store` executes them.

use crate::record::{Mode, Table};

/// One file in `schema/cql`. A released migration never changes; a later change needs a new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Migration {
    pub number: u32,
    pub name: &'static str,
    pub text: &'static str,
}

/// In order, numbered from 1 without gaps.
pub const MIGRATIONS: &[Migration] = &[
    Migration { number: 1, name: "journal", text: include_str!("../cql/001_journal.cql") },
    Migration { number: 2, name: "records", text: include_str!("../cql/002_records.cql") },
    Migration { number: 3, name: "active_users", text: include_str!("../cql/003_active_users.cql") },
    Migration { number: 4, name: "removals", text: include_str!("../cql/004_removals.cql") },
];

const STATEMENT_PREFIXES: [&str; 2] = ["CREATE TABLE IF NOT EXISTS ", "ALTER TABLE "];

impl Migration {
    /// Returns the statements without comments, with each table name mapped by `qualify`. Every statement must start with `CREATE TABLE IF
    /// NOT EXISTS` or `ALTER TABLE`, and no literal may contain a semicolon or start a line with two dashes.
    pub fn statements(&self, qualify: impl Fn(&str) -> String) -> impl Iterator<Item = String> {
        let code: Vec<_> = self.text.lines().filter(|line| !line.starts_with("--")).collect();
        let statements: Vec<_> = code.join("\n").split(';').map(|statement| statement.trim().to_owned()).collect();
        statements.into_iter().filter(|statement| !statement.is_empty()).map(move |statement| {
            let verb = STATEMENT_PREFIXES.iter().find(|prefix| statement.starts_with(**prefix)).expect("CREATE TABLE or ALTER TABLE");
            let (table, rest) = statement[verb.len()..].split_once(' ').expect("a table has columns");
            format!("{verb}{} {rest}", qualify(table))
        })
    }
}

/// Tables that are created without a numbered migration. Nodes that do not know one of them ignore it, so they can still restart.
pub fn additive_tables() -> impl Iterator<Item = Table> {
    Table::ALL.iter().copied().filter(|table| *table > Table::Removals)
}

/// The statement that creates an additive table under its qualified name.
pub fn create_table(table: Table, name: &str) -> String {
    let version = if table.mode() == Mode::Conditional { "version bigint, " } else { "" };
    format!(
        "CREATE TABLE IF NOT EXISTS {name} (partition_key blob, sort_key blob, value blob, {version}PRIMARY KEY (partition_key, sort_key))"
    )
}

/// Converts a table's name to snake case: `RoomHeads` becomes `room_heads`.
pub fn table_name(table: Table) -> String {
    let mut name = String::new();
    for (at, letter) in table.name().char_indices() {
        if letter.is_uppercase() && at > 0 {
            name.push('_');
        }
        name.extend(letter.to_lowercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_record_table_is_created_with_its_modes_columns() {
        let mut statements: Vec<String> = MIGRATIONS.iter().flat_map(|migration| migration.statements(str::to_owned)).collect();
        statements.extend(additive_tables().map(|table| create_table(table, &table_name(table))));
        for table in Table::ALL {
            let prefix = format!("CREATE TABLE IF NOT EXISTS {} (", table_name(*table));
            let matching: Vec<_> = statements.iter().filter(|statement| statement.starts_with(&prefix)).collect();
            assert_eq!(matching.len(), 1, "{prefix}");
            assert_eq!(matching[0].contains("version bigint"), table.mode() == Mode::Conditional, "{prefix}");
        }
    }

    #[test]
    fn migrations_are_numbered_without_a_gap() {
        let numbers: Vec<u32> = MIGRATIONS.iter().map(|migration| migration.number).collect();
        assert_eq!(numbers, (1..=MIGRATIONS.len() as u32).collect::<Vec<_>>());
    }
}
