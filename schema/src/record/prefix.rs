//! The kinds of record that share a [`Table`] with others, so that they need no CQL migration. Each has a prefix of the partition key.

use super::{Key, Table};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prefix {
    TenantState,
    AccountRecovery,
    ViewerSettings,
    SharedCursor,
    FeedHandover,
    PushClaim,
    PushBackfill,
}

impl Prefix {
    pub const ALL: &[Self] = &[
        Self::TenantState,
        Self::AccountRecovery,
        Self::ViewerSettings,
        Self::SharedCursor,
        Self::FeedHandover,
        Self::PushClaim,
        Self::PushBackfill,
    ];

    /// No other partition key of the table may start with these bytes.
    const fn location(self) -> (Table, &'static [u8]) {
        match self {
            Self::TenantState => (Table::Tenants, b"state"),
            Self::AccountRecovery => (Table::ManagedAccounts, b"recovery"),
            Self::ViewerSettings => (Table::Rooms, b"viewer settings"),
            // The other keys of these two tables start with a slot number, whose first byte is below any letter.
            Self::SharedCursor => (Table::FeedCursors, b"shared"),
            Self::FeedHandover => (Table::Watermarks, b"feed"),
            Self::PushClaim => (Table::NotifyState, b"push claim"),
            Self::PushBackfill => (Table::NotifyState, b"push backfill"),
        }
    }

    pub const fn table(self) -> Table {
        self.location().0
    }

    pub fn key(self, partition: &[u8], sort: &[u8]) -> Key {
        let (table, prefix) = self.location();
        Key::new(table, &[prefix, partition], &[sort])
    }
}
