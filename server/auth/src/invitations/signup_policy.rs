//! Who may sign up, from `auth.signup` and the stored choice.
//!
//! In the stored `ServerSettings`, `signup_locked` means that only the configuration has asked for the restriction in `signup`.

use schema::record::Record;
use schema::rest::{ServerSettings, SignUpMode};
use serde::{Deserialize, Serialize};
use store::RecordsExt;

use super::Invitations;
use crate::Error;

/// The value of `auth.signup`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SignUpPolicy {
    /// The stored choice, or else `Invite`.
    #[default]
    Auto,
    /// An administrator's choice, or else open.
    Open,
    /// Sign-up requires an invitation code.
    Invite,
    Closed,
}

impl Invitations {
    /// The restriction in `auth.signup`, which administrators cannot change.
    pub fn locked_signup_mode(&self) -> Option<SignUpMode> {
        match self.signup {
            SignUpPolicy::Auto | SignUpPolicy::Open => None,
            SignUpPolicy::Invite => Some(SignUpMode::Invite),
            SignUpPolicy::Closed => Some(SignUpMode::Closed),
        }
    }

    /// Who may sign up now. It is not cached, so that a change holds on every node at once.
    pub async fn signup_mode(&self) -> Result<SignUpMode, Error> {
        if let Some(mode) = self.locked_signup_mode() {
            return Ok(mode);
        }
        let stored = self.stored_server_settings().await?;
        Ok(match self.signup {
            SignUpPolicy::Open => stored.signup.filter(|_| !stored.signup_locked).unwrap_or(SignUpMode::Open),
            _ => stored.signup.unwrap_or(SignUpMode::Invite),
        })
    }

    /// Stores a configured restriction, so that it outlasts its key. `open` is not stored, so that removing it restricts sign-up again.
    pub async fn store_signup_policy(&self) -> Result<(), Error> {
        let Some(mode) = self.locked_signup_mode() else { return Ok(()) };
        if self.stored_server_settings().await?.signup == Some(mode) {
            return Ok(());
        }
        let restrict = |stored: Option<ServerSettings>| {
            let stored = stored.unwrap_or_default();
            // If an administrator had restricted sign-up, a later `open` must still not open it.
            let is_copy = stored.signup_locked || matches!(stored.signup, None | Some(SignUpMode::Open));
            Ok(ServerSettings { signup: Some(mode), signup_locked: is_copy, ..stored })
        };
        self.env.update(ServerSettings::default().key(), restrict).await.map(drop)
    }

    async fn stored_server_settings(&self) -> Result<ServerSettings, Error> {
        let stored = self.env.records().fetch::<ServerSettings>(ServerSettings::default().key()).await?;
        Ok(stored.map(|(settings, _)| settings).unwrap_or_default())
    }
}
