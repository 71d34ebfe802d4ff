//! Request bodies for tenants.

use serde::{Deserialize, Serialize};

use super::ApiScope;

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
