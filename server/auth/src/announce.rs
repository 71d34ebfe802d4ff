//! Reports account changes to webhooks and connected clients.

use features::webhooks::{AccountChange, Notices};
use schema::UserId;

use super::{Auth, Error};

impl Auth {
    /// Only the first call has an effect.
    pub fn announce_to(&self, notices: Notices) {
        let _ = self.0.notices.set(notices);
    }

    /// Only the first call has an effect.
    pub fn signal_through(&self, host: features::Host) {
        let _ = self.0.host.set(host);
    }

    /// Must follow the write, because clients fetch the profile in response.
    pub(super) fn signal_profile(&self, user: UserId) {
        if let Some(host) = self.0.host.get() {
            features::people::changes::publish(host, user);
        }
    }

    /// Must precede the write, so that a crash between the two loses no event.
    pub(super) async fn announce(&self, user: UserId, change: AccountChange) -> Result<(), Error> {
        let Some(notices) = self.0.notices.get() else { return Ok(()) };
        Ok(Box::pin(notices.account(user, change)).await?)
    }
}
