//! The `[encryption]` section.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use store::encryption::keyring::MasterKey;

/// Encryption at rest.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Encryption {
    /// The master key: 32 bytes in base64, usually given through `HUBBUB_ENCRYPTION_KEY_FILE`. Empty: no encryption.
    pub key: String,
}

impl Encryption {
    pub fn master_key(&self) -> anyhow::Result<Option<MasterKey>> {
        (!self.key.is_empty()).then(|| Self::parse_key(&self.key)).transpose()
    }

    /// Accepts both base64 alphabets, with or without padding.
    pub fn parse_key(text: &str) -> anyhow::Result<MasterKey> {
        // A variable that was filled from a key file can start with that file's byte order mark.
        let text = hubbub_credentials::decode_text(text.as_bytes())?;
        let text = text.trim().trim_end_matches('=').replace('-', "+").replace('_', "/");
        let key = STANDARD_NO_PAD.decode(text).ok().and_then(|bytes| bytes.try_into().ok());
        key.ok_or_else(|| anyhow::anyhow!("expected 32 bytes in base64; create a key with `openssl rand -base64 32`"))
    }
}

impl std::fmt::Debug for Encryption {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Encryption").finish_non_exhaustive()
    }
}
