//! The released ways to send an e-mail with a link. The product passes the caller's rights, and queues the e-mail for retries.

use schema::record::{Ceiling, User};

use crate::Error;
use crate::notify::Notifier;
use crate::platform::credentials;

impl Notifier {
    /// The current address stays in use until the new one is verified.
    pub async fn send_verification(&self, user: &User, address: &str) -> Result<(), Error> {
        self.send_verification_on(credentials::basis(self.host.records(), user.id).await?, Ceiling::Full, user, address).await
    }

    /// Makes one attempt.
    pub async fn send_password_reset(&self, user: &User, address: &str, code: &str) -> Result<(), Error> {
        self.mailer()?.send(address, &self.reset_letter(user, code)).await
    }

    /// Makes one attempt. `workspace` is the name of the link's workspace, or `None` for a sign-up invitation.
    pub async fn send_invitation(&self, by: &User, address: &str, workspace: Option<&str>, code: &str) -> Result<(), Error> {
        self.mailer()?.send(address, &self.invitation_letter(by, workspace, code)).await
    }
}
