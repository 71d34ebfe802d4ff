//! Starts a login with a refresh token, for a user whom the caller has authenticated.

use schema::UserId;
use schema::future::boxed;
use schema::record::Grant;
use uuid::Uuid;

use super::Tokens;
use crate::{Delegation, Error, Identity, Origin, SignedIn};

impl Tokens {
    /// Starts a login without a password check, after a sign-up or for the CLI.
    pub async fn start_login(&self, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        self.start_login_by(Delegation::NONE, user, origin).await
    }

    /// Like `start_login`, for a session with limited rights.
    pub async fn start_login_by(&self, delegation: Delegation, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        boxed(async move { self.start_granted_login(self.accounts.new_grant(user, delegation).await?, user, origin, false).await }).await
    }

    pub(crate) async fn start_granted_login(
        &self,
        grant: Grant,
        user: UserId,
        origin: Origin,
        from_provider: bool,
    ) -> Result<SignedIn, Error> {
        let identity = Identity { user, login: schema::LoginId(Uuid::now_v7()), device: origin.device };
        let signed_in = self.create_login(identity, &origin, grant, from_provider).await?;
        // Checked afterwards, because a concurrent disabling of the account may have missed this login.
        if let Err(error) = self.accounts.check_enabled(user).await {
            self.end_login(user, identity.login).await?;
            return Err(error);
        }
        Ok(signed_in)
    }
}
