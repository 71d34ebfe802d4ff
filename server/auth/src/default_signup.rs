//! Sign-up while neither `auth.signup` nor an administrator has chosen a policy.
//!
//! Sign-up is then open. However, an API key or an issuer skips the first-run setup that would have restricted it, so a new installation
//! that is set up in this way admits only requests from the node's own machine. The facts are stored, and so hold on every node.

use features::platform::rows;
use schema::future::boxed;
use schema::record::Record;
use schema::rest::SignUpMode;
use store::{Expect, Records};

use super::policy::marker;
use super::{Auth, Error};

/// Absent from installations that a release before 0.4.0 created. They keep open sign-up.
const NEW_INSTALLATION: &str = "!new-installation";
const LOCAL_ONLY: &str = "!local-signup";

const REFUSED: Error = Error::Forbidden(
    "sign-up is open only to direct requests from the server's own machine; its operator can set `auth.signup` to change this",
);

/// Must run before the first signing key is stored, because an installation that has one counts as existing.
pub(super) async fn mark_new_installation(records: &dyn Records) -> Result<(), Error> {
    let marker = marker(NEW_INSTALLATION);
    match rows::put(records, marker.key(), marker.encode_row(), Expect::Absent).await {
        // A node must start on a full disk too. Its operator then gets the warning of an existing installation.
        Ok(_) | Err(store::Error::ReadOnly(_)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

impl Auth {
    /// Limits the default to local requests, if the installation is new and its setup has not ended.
    #[doc(hidden)]
    pub async fn restrict_default_signup(&self) -> Result<(), Error> {
        boxed(async move {
            if self.has_marker(NEW_INSTALLATION).await? && self.is_setup_pending().await? {
                self.set_marker(LOCAL_ONLY).await?;
            }
            Ok(())
        })
        .await
    }

    /// Whether sign-up is closed to all but direct requests from the node's machine.
    #[doc(hidden)]
    pub async fn is_signup_local_only(&self) -> Result<bool, Error> {
        Ok(self.is_signup_unset() && self.has_marker(LOCAL_ONLY).await? && self.stored_signup_mode().await?.is_none())
    }

    /// The policy for a request, which `is_local` if it came directly from the node's machine.
    #[doc(hidden)]
    pub async fn signup_mode_for(&self, is_local: bool) -> Result<SignUpMode, Error> {
        if !is_local && self.is_signup_local_only().await? {
            return Ok(SignUpMode::Closed);
        }
        self.signup_mode().await
    }

    /// Must precede `sign_up` and `sign_up_by_link`, which cannot tell a local client from a local proxy. Errors: `Forbidden`.
    #[doc(hidden)]
    pub async fn check_signup_source(&self, is_local: bool) -> Result<(), Error> {
        self.check_passwords_allowed()?;
        if !is_local && self.is_signup_local_only().await? {
            return Err(REFUSED);
        }
        Ok(())
    }

    /// Whether anyone can sign up beside an application's users, although nobody chose that.
    #[doc(hidden)]
    pub async fn is_signup_open_by_default(&self) -> Result<bool, Error> {
        if !self.is_signup_unset() || self.check_passwords_allowed().is_err() || !self.is_setup_closed().await? {
            return Ok(false);
        }
        Ok(!self.has_marker(LOCAL_ONLY).await? && self.stored_signup_mode().await?.is_none())
    }
}
