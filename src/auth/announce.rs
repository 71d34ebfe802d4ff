//! Reports account changes to webhooks.

use features::webhooks::{AccountChange, Notices};
use schema::UserId;

use super::{Auth, Error};

impl Auth {
    /// Only the first call has an effect.
    pub fn announce_to(&self, notices: Notices) {
        let _ = self.0.notices.set(notices);
    }

    /// Must precede the write, so that a crash between the two loses no event.
    pub(super) async fn announce(&self, user: UserId, change: AccountChange) -> Result<(), Error> {
        let Some(notices) = self.0.notices.get() else { return Ok(()) };
        Ok(Box::pin(notices.account(user, change)).await?)
    }
}
