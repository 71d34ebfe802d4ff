//! Export and erasure of a user's keys.

use schema::UserId;
use schema::record::{KeyAccount, KeyLogId, RevealedTexts, VerifiedUsers};
use serde_json::{Value, json};

use super::{KeyServer, backup};
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::rows;

impl PersonalData for KeyServer {
    fn name(&self) -> &'static str {
        "encryption_keys"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let KeyAccount { devices, identity, backup, .. } = self.account(user).await?;
            if devices.is_empty() && identity.is_none() {
                return Ok(Value::Null);
            }
            let verified = rows::load(&self.host, VerifiedUsers { user, signatures: Vec::new() }).await?;
            let verified: Vec<UserId> = verified.signatures.into_iter().map(|(user, _)| user).collect();
            Ok(json!({ "devices": devices, "identity": identity, "has_backup": backup.is_some(), "verified_users": verified }))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let mut account = self.account(user).await?;
            backup::retire(&mut account);
            account.retired.extend(account.devices.iter().map(|device| KeyLogId::Inbox(device.id)));
            for id in account.retired {
                self.delete_rows(user, id).await?;
            }
            for key in [VerifiedUsers::key_of(user), RevealedTexts::key_of(user), KeyAccount::key_of(user)] {
                self.host.records().delete(key).await?;
            }
            Ok(())
        })
    }
}
