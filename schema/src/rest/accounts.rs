//! Bodies for server information, profiles and user administration.

use serde::{Deserialize, Serialize};

use crate::UserId;

/// Who may create an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SignUpMode {
    Open,
    Invite,
    Closed,
}

/// Which users a search can find: all, or those who share a workspace with the caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DirectoryScope {
    #[default]
    All,
    Workspace,
}

request_bodies! {
    /// `PATCH /v1/admin/users/{user}`: omitted fields stay unchanged.
    UpdateUser {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        admin: Option<bool>,
        /// Disabling an account signs out all its devices.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        disabled: Option<bool>,
    }
    /// `POST /v1/auth/password/reset`
    ResetPassword { code: String, password: String }
}

response_bodies! {
    /// `GET /v1/server`
    ServerInfo {
        /// The server awaits its first administrator, who signs up with the code of the set-up link in its log.
        setup_required: bool,
        signup: SignUpMode,
        directory: DirectoryScope,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sso: Option<super::SingleSignOn>,
    }
    /// An account as administrators see it.
    AdminUser { id: UserId, name: String, display: String, admin: bool, disabled: bool, has_password: bool, has_totp: bool, created_at: u64 }
    /// A page of accounts, ordered by username.
    AdminUsers {
        users: Vec<AdminUser>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A single-use code for `POST /v1/auth/password/reset`. It cannot be retrieved later.
    PasswordResetCode { code: String, expires_at: u64 }
    /// The username to sign in with after a password reset.
    PasswordResetDone { name: String }
}
