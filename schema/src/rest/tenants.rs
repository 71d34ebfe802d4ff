//! Request bodies for tenants.

use serde::{Deserialize, Serialize};

use super::ApiScope;
use crate::DeviceId;
use crate::content::Custom;

// It extends the released `CreateApiKey` without breaking its literals, and takes its name in the API documents.

/// `POST /v1/admin/api-keys`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "CreateApiKey"))]
#[serde(deny_unknown_fields)]
pub struct NewApiKey {
    #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 80)))]
    pub name: String,
    #[cfg_attr(feature = "generate", schemars(length(min = 1)))]
    pub scopes: Vec<ApiScope>,
    /// Limits the key to one workspace, given by its id or external id. Such a key cannot have the scopes `webhooks` and `bots`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workspace: Option<String>,
}

// It repeats the released `UpsertUser`, because a flattened struct cannot refuse unknown fields.

/// `POST /v1/server/users`: omitted fields keep their values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "UpsertUser"))]
#[serde(deny_unknown_fields)]
pub struct UserUpsert {
    /// The user's id in your system. It equals the `sub` claim of your JWTs.
    #[cfg_attr(feature = "generate", schemars(length(min = 1, max = 512)))]
    pub external_id: String,
    /// Defaults to `jwt.issuer`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// The preferred username of a new account. It is adjusted if it is invalid or taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub display: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custom: Option<Custom>,
    /// A disabled user is signed out and gets no tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disabled: Option<bool>,
    /// A bcrypt hash to import. It needs the `tokens` scope too, and never replaces a password that was set on this server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_hash: Option<String>,
    /// For a tenant's user. `false` keeps them out of its workspace, or removes them from it and its channels. A new user joins by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workspace_member: Option<bool>,
}

// It repeats the released `IssueToken` for the same reason.

/// A request for a user's or bot's tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema), schemars(rename = "IssueToken"))]
#[serde(deny_unknown_fields)]
pub struct TokenOptions {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<DeviceId>,
    /// Also return a refresh token. Each such call adds a signed-in device.
    #[serde(default)]
    pub refresh: bool,
    /// Keep the device's pushes on for this many days without a new token, if that is longer than `auth.refresh_days`. Not with `refresh`.
    #[cfg_attr(feature = "generate", schemars(range(min = 1, max = 730)))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub push_days: Option<u16>,
}
