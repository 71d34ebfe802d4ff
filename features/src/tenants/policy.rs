//! What the users of each issuer may do.

use std::collections::HashMap;

use schema::UserId;
use schema::error::{Reason, RequestError};
use schema::record::ManagedAccount;
use serde::{Deserialize, Serialize};
use store::RecordsExt;

use super::{Tenants, split_issuer};

/// Whom a user may contact and look up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Contacts {
    /// Like `All`, but an unlisted account must share a room or workspace with the user already. Otherwise a new room would reveal its profile.
    #[default]
    Auto,
    All,
    /// Users who share a workspace.
    Workspace,
}

/// Whom a search finds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Directory {
    /// Like `All`, but an unlisted account finds, and is found by, only those who share a room or workspace with it.
    #[default]
    Auto,
    All,
    /// Users who share a workspace.
    Workspace,
}

/// What an issuer can deny its users.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Permission {
    CreateRooms,
    Invite,
    SearchDirectory,
    EditProfile,
    DeleteAccount,
}

impl Permission {
    pub(super) fn refusal(self) -> RequestError {
        let action = match self {
            Self::CreateRooms => "creating rooms",
            Self::Invite => "inviting users",
            Self::SearchDirectory => "searching for users",
            Self::EditProfile => "editing your profile",
            Self::DeleteAccount => "deleting your account",
        };
        RequestError::forbidden(Reason::NotPermitted, format!("{}: {action}", Reason::NotPermitted.message()))
    }
}

#[derive(Clone, Debug, Default)]
pub struct Policy {
    pub contacts: Contacts,
    /// By issuer.
    pub denied: HashMap<String, Vec<Permission>>,
    /// For all other issuers, which the server API can name freely.
    pub denied_by_default: Vec<Permission>,
}

impl Policy {
    fn denies(&self, stored_issuer: &str, permission: Permission) -> bool {
        self.denied.get(split_issuer(stored_issuer).1).unwrap_or(&self.denied_by_default).contains(&permission)
    }

    pub(super) fn ever_denies(&self, permission: Permission) -> bool {
        self.denied_by_default.contains(&permission) || self.denied.values().any(|denied| denied.contains(&permission))
    }
}

impl Tenants {
    /// An account with several identities needs the permission from the issuer of each. One without any has all permissions.
    pub async fn permits(&self, user: UserId, permission: Permission) -> Result<bool, RequestError> {
        Ok(!self.is_denied(user, permission).await?)
    }

    pub(super) async fn is_denied(&self, user: UserId, permission: Permission) -> Result<bool, store::Error> {
        if !self.policy.ever_denies(permission) {
            return Ok(false);
        }
        let account = self.host.records().fetch::<ManagedAccount>(ManagedAccount::key_of(user)).await?;
        Ok(account.iter().flat_map(|(account, _)| &account.identities).any(|identity| self.policy.denies(&identity.issuer, permission)))
    }

    /// Errors: `Forbidden`.
    pub async fn require(&self, user: UserId, permission: Permission) -> Result<(), RequestError> {
        if self.permits(user, permission).await? { Ok(()) } else { Err(permission.refusal()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tenants::{issuer_in, room_id_in};

    #[test]
    fn an_unlisted_issuer_gets_the_default_and_a_tenant_gets_its_issuers_rules() {
        let denied = HashMap::from([("staff".to_owned(), vec![Permission::DeleteAccount])]);
        let policy = Policy { denied, denied_by_default: vec![Permission::Invite], ..Policy::default() };
        let in_tenant = issuer_in(Some(room_id_in(None, "a")), "staff");
        assert!(policy.denies("invented", Permission::Invite) && !policy.denies("staff", Permission::Invite));
        assert!(policy.denies(&in_tenant, Permission::DeleteAccount) && !policy.denies(&in_tenant, Permission::Invite));
        assert!(policy.ever_denies(Permission::DeleteAccount) && !policy.ever_denies(Permission::EditProfile));
    }
}
