//! Bodies for account recovery: what an account's sessions have left behind, and changes to its credentials.

use serde::{Deserialize, Serialize};

use super::ApiKey;

/// A kind of item that an operator's password reset, or disabling the account, suspends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum CredentialKind {
    Identity,
    Email,
    ScheduledMessage,
    Export,
}

/// A change of which the account's owner is notified. `password_set` is a reset by an operator, and `password_reset` one by e-mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum CredentialChangeKind {
    PasswordChanged,
    PasswordReset,
    PasswordSet,
    EmailChanged,
    EmailRemoved,
    IdentityLinked,
    IdentityUnlinked,
    TotpEnabled,
    TotpDisabled,
    RecoveryCodesRenewed,
    ApiKeyCreated,
    CredentialConfirmed,
}

response_bodies! {
    /// A linked identity, the verified address, a waiting scheduled message or a finished export.
    AccountCredential {
        id: String,
        kind: CredentialKind,
        /// The identity's subject, the address or the start of the message. Empty for an export, and for another user's message.
        label: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        issuer: Option<String>,
        /// When the message is due or the export expires, in Unix milliseconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<u64>,
        /// Whether it has no effect until it is confirmed.
        suspended: bool,
    }
    /// `at` is Unix time in milliseconds.
    CredentialChange { kind: CredentialChangeKind, at: u64 }
    /// `GET /v1/me/credentials`
    AccountCredentials {
        credentials: Vec<AccountCredential>,
        /// The active API keys that the user created. They are never suspended, and only administrators see them.
        api_keys: Vec<ApiKey>,
        /// The last 20 changes, newest first.
        changes: Vec<CredentialChange>,
        /// False if the account's own issuer does not permit other identities; see `auth.linking_issuers`.
        can_link: bool,
    }
}
