//! Reports account changes to webhooks and connected clients.

use features::webhooks::AccountChange;
use schema::UserId;

use super::Accounts;
use crate::Error;

impl Accounts {
    /// Must follow the write, because clients fetch the profile in response.
    pub(crate) fn signal_profile(&self, user: UserId) {
        features::people::changes::publish(&self.env.host, user);
    }

    /// Must precede the write, so that a crash between the two loses no event.
    pub(crate) async fn announce(&self, user: UserId, change: AccountChange) -> Result<(), Error> {
        Ok(Box::pin(self.notices.account(user, change)).await?)
    }
}
