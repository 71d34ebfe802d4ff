//! The grants of what a session leaves behind, and the point before which those grants are suspended.

use serde::{Deserialize, Serialize};

use super::{Grant, Key, ManagedAccount, Prefix, Record, ScheduledRow, Table};
use crate::UserId;
use crate::id::ScheduledId;
use crate::rest::{CredentialChange, LinkedIdentity};

/// A row of its own, so that an older node cannot lift a suspension by rewriting another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AccountRecovery {
    pub user: UserId,
    /// The security epoch that began with the last operator's reset or disabling, or 0.
    pub epoch: u64,
    /// The grant of the verified address.
    pub email: Option<Grant>,
    /// The grant of the latest data export.
    pub export: Option<Grant>,
    /// Newest first.
    pub changes: Vec<CredentialChange>,
}

impl AccountRecovery {
    pub fn key_of(user: UserId) -> Key {
        Prefix::AccountRecovery.key(user.as_bytes(), &[])
    }

    /// An item without a grant is valid until the first reset. A grant that names no account is never suspended.
    pub fn suspends(&self, grant: Option<Grant>) -> bool {
        grant.map_or(self.epoch > 0, |grant| grant.account.is_some_and(|basis| basis.epoch < self.epoch))
    }
}

impl Record for AccountRecovery {
    const TABLE: Table = Prefix::AccountRecovery.table();
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

impl ManagedAccount {
    pub fn grant(&self, identity: &LinkedIdentity) -> Option<Grant> {
        self.grants.iter().find(|(linked, _)| linked == identity).map(|(_, grant)| *grant)
    }
}

impl ScheduledRow {
    /// The failure of a suspended message.
    pub const SUSPENDED: &str = "this message was scheduled before your account was reset or disabled; send or schedule it again";

    pub fn grant(&self, id: ScheduledId) -> Option<Grant> {
        self.grants.iter().find(|(message, _)| *message == id).map(|(_, grant)| *grant)
    }

    pub fn set_grant(&mut self, id: ScheduledId, grant: Option<Grant>) {
        self.grants.retain(|(message, _)| *message != id);
        self.grants.extend(grant.map(|grant| (id, grant)));
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Basis, Ceiling, Issuer};
    use super::*;

    #[test]
    fn a_reset_suspends_earlier_and_missing_grants() {
        let user = UserId::default();
        let grant = |epoch: Option<u64>| {
            let account = epoch.map(|epoch| Basis { user, epoch });
            Some(Grant { account, issuer: Issuer::Server, ceiling: Ceiling::Full, proved_at: 0 })
        };
        let grants = [None, grant(Some(4)), grant(Some(5)), grant(None)];
        let suspended = |epoch| grants.map(|grant| AccountRecovery { epoch, ..AccountRecovery::default() }.suspends(grant));
        assert_eq!(suspended(0), [false; 4]);
        assert_eq!(suspended(5), [true, true, false, false]);
    }
}
