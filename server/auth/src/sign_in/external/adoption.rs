//! Lets `jwt.issuer` take over the accounts that the server API created before it was set.
//!
//! Such an account has an identity with the empty issuer. Its first use under `jwt.issuer` adds that issuer's identity as its origin.
//! It keeps the other identity, so that it is still found if the setting is removed, but no later issuer can take it over.

use features::tenants::{issuer_in, split_issuer};
use schema::record::{ManagedAccount, User};
use schema::rest::LinkedIdentity;

use crate::{Error, SignIn};

impl SignIn {
    /// The identity that the same user had before `jwt.issuer` was set. `None` for any other issuer.
    pub(super) fn without_issuer(&self, identity: &LinkedIdentity) -> Option<LinkedIdentity> {
        let (tenant, issuer) = split_issuer(&identity.issuer);
        let is_default = !issuer.is_empty() && self.linking.default_issuer == issuer;
        is_default.then(|| LinkedIdentity { issuer: issuer_in(tenant, ""), subject: identity.subject.clone() })
    }

    /// Returns the account that now has the identity, if there is one to take over. The next call completes an interrupted one.
    pub(super) async fn adopt(&self, identity: &LinkedIdentity) -> Result<Option<User>, Error> {
        let Some(earlier) = self.without_issuer(identity) else { return Ok(None) };
        let Some(user) = self.identity_owner(&earlier).await? else { return Ok(None) };
        let origin = self.origin(&self.stored_identities(user.id).await?).await?;
        if origin.is_some_and(|origin| origin != earlier && origin != *identity) {
            return Ok(None);
        }
        let list_origin = |row: &mut ManagedAccount| {
            super::list(row, identity);
            row.origin = Some(identity.clone());
        };
        self.accounts.change_identities(user.id, list_origin).await?;
        let owner = self.claim_identity(identity, user.id).await?;
        self.accounts.user(owner).await
    }
}
