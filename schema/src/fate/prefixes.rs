//! The fate of each kind of record that shares a table.

use super::Fate::{IdsRemain, Removed, Unrelated};
use super::TableFate;
use super::tables::ids;
use crate::record::Prefix;

impl Prefix {
    pub const fn fate(self) -> TableFate {
        match self {
            Self::TenantState => ids([Unrelated, IdsRemain, Unrelated], None, "One per workspace"),
            Self::AccountRecovery => ids([Removed, Unrelated, Unrelated], Some("sign_in.json"), "One per user, with 20 changes"),
            Self::ViewerSettings => ids([Unrelated, Removed, Unrelated], None, "One per change of a room's access"),
            Self::SharedCursor => ids([Unrelated, IdsRemain, Unrelated], None, "One per room and set of feed consumers"),
            Self::FeedHandover => ids([Unrelated, IdsRemain, Unrelated], None, "One per slot"),
            Self::PushClaim => ids([Removed, Unrelated, Unrelated], None, "One per push subscription"),
            Self::PushBackfill => ids([Unrelated, Unrelated, Unrelated], None, "One per installation"),
        }
    }
}
