//! Request bodies for reporting and clearing profiles and message requests.

use serde::{Deserialize, Serialize};

use super::ReportCategory;

/// `POST /v1/users/{user}/report` and `POST /v1/me/requests/{room}/report`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ReportUser {
    pub category: ReportCategory,
    /// Send a report about a tenant's user to the server administrators instead of the tenant's moderators.
    #[serde(default)]
    pub escalate: bool,
}

/// `POST /v1/moderation/{scope}/profiles/{user}/clear`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ClearProfile {
    /// Also replace the username with a random one. The user stays signed in, and needs the new name to sign in with a password.
    #[serde(default)]
    pub username: bool,
}
