//! Reports account changes to webhooks and connected clients.

use features::webhooks::AccountChange;
use schema::UserId;

use super::{Auth, Error};

impl Auth {
    /// Must follow the write, because clients fetch the profile in response.
    pub(super) fn signal_profile(&self, user: UserId) {
        if let Some(host) = self.host() {
            features::people::changes::publish(host, user);
        }
    }

    /// Must precede the write, so that a crash between the two loses no event.
    pub(super) async fn announce(&self, user: UserId, change: AccountChange) -> Result<(), Error> {
        let Some(notices) = self.notices() else { return Ok(()) };
        Ok(Box::pin(notices.account(user, change)).await?)
    }
}
