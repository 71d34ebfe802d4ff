//! The `[backup]` section.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Config, Files};

/// The service for backups at `s3://BUCKET/PREFIX`. If nothing is set, they use the S3 settings of `[files]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Backup {
    /// URL of an S3-compatible service. Empty: Amazon S3.
    pub s3_endpoint: String,
    /// The bucket's region. Empty: `us-east-1`.
    pub s3_region: String,
    /// Access key id. Empty: the `AWS_*` variables or the instance's role.
    pub s3_access_key: String,
    /// Secret access key. Prefer `HUBBUB_BACKUP_S3_SECRET_FILE`.
    pub s3_secret: String,
    /// Put the bucket's name in the host name instead of the path.
    pub s3_virtual_hosted: bool,
}

impl Backup {
    pub fn like(files: &Files) -> Self {
        let Files { s3_endpoint, s3_region, s3_access_key, s3_secret, s3_virtual_hosted, .. } = files.clone();
        Self { s3_endpoint, s3_region, s3_access_key, s3_secret, s3_virtual_hosted }
    }

    pub fn or(self, fallback: Self) -> Self {
        if self == Self::default() { fallback } else { self }
    }

    /// Errors: the key in `section`, and what to change.
    pub(super) fn check(&self, section: &str) -> Result<(), (String, String)> {
        let url = url::Url::parse(&self.s3_endpoint).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let (key, problem) = if !self.s3_endpoint.is_empty() && url.is_none() {
            ("s3_endpoint", "expected a URL such as https://s3.example.org".to_owned())
        } else if self.s3_access_key.is_empty() != self.s3_secret.is_empty() {
            ("s3_secret", format!("set both it and {section}.s3_access_key, or neither"))
        } else if self.s3_virtual_hosted && url.is_some_and(|url| url.domain().is_none()) {
            ("s3_virtual_hosted", format!("needs a host name in {section}.s3_endpoint, not an address"))
        } else {
            return Ok(());
        };
        Err((format!("{section}.{key}"), problem))
    }
}

impl Config {
    pub fn backup_service(&self) -> Backup {
        self.backup.clone().or(Backup::like(&self.files))
    }
}
