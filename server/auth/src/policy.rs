//! Installation-wide sign-in rules: whether passwords are accepted, and whether the first sign-up becomes the administrator.

use schema::record::Username;
use schema::rest::SingleSignOn;
use schema::{ErrorCode, UserId};

use super::{Auth, Error};

/// A marker among the username claims. It is not a valid username.
const SETUP_CLOSED: &str = "!setup-closed";

/// The configured alternatives to password sign-in.
#[derive(Clone, Debug, Default)]
pub struct SignInPolicy {
    pub has_jwt_issuer: bool,
    pub sso: Option<SingleSignOn>,
}

impl Auth {
    /// Must be called at most once, before the node serves requests.
    pub fn set_policy(&self, policy: SignInPolicy) {
        let _ = self.0.policy.set(policy);
    }

    pub fn sso(&self) -> Option<&SingleSignOn> {
        self.0.policy.get()?.sso.as_ref()
    }

    pub(super) fn check_passwords_allowed(&self) -> Result<(), Error> {
        if self.sso().is_some_and(|sso| sso.only) {
            return Err(Error::Forbidden("password sign-in is disabled; use single sign-on"));
        }
        Ok(())
    }

    /// Permanently stops the first sign-up from becoming the administrator.
    pub async fn close_setup(&self) -> Result<(), Error> {
        let marker = |_: Option<Username>| Ok(Username { name: SETUP_CLOSED.to_owned(), user: UserId::default() });
        self.update(Username::key_of(SETUP_CLOSED), marker).await.map(drop)
    }

    pub(super) async fn is_setup_closed(&self) -> Result<bool, Error> {
        let has_issuer = self.0.policy.get().is_some_and(|policy| policy.has_jwt_issuer || policy.sso.is_some());
        Ok(has_issuer || self.records().get(Username::key_of(SETUP_CLOSED)).await?.is_some())
    }

    pub(super) fn require_upgrade(&self) -> Result<(), Error> {
        if self.is_upgraded() {
            return Ok(());
        }
        Err(Error::Refused(ErrorCode::Unavailable, "this feature becomes available once every node of the cluster is upgraded".into()))
    }
}
