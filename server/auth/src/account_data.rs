//! Connects the profile and the signed-in devices to data export and erasure.

use std::sync::Arc;

use features::platform::lifecycle::{BoxFuture, PersonalData};
use schema::{DeviceId, LoginId, UserId};
use serde_json::{Value, json};

use crate::{Accounts, Error, Identity, SignIn, Tokens};

pub struct ProfileData {
    pub accounts: Arc<Accounts>,
    pub sign_in: Arc<SignIn>,
}

pub struct DeviceData(pub Arc<Tokens>);

impl features::privacy::Accounts for ProfileData {
    fn anonymize(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        self.erase(user)
    }
}

impl PersonalData for ProfileData {
    fn name(&self) -> &'static str {
        "profile"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let account = self.accounts.user(user).await?.ok_or(Error::NotFound)?;
            let settings = self.accounts.stored_settings(user).await?;
            let mut profile = json!(account);
            profile["status_text"] = json!(settings.status_text);
            if let Some(until) = settings.status_until {
                profile["status_until"] = json!(until);
            }
            profile["hide_last_seen"] = json!(settings.hide_last_seen);
            Ok(profile)
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            self.sign_in.anonymize(user).await?;
            self.accounts.erase_reported_profile(user).await
        })
    }
}

impl PersonalData for DeviceData {
    fn name(&self) -> &'static str {
        "devices"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let listed = self.0.devices(Identity { user, login: LoginId::default(), device: DeviceId::default() }).await?;
            // Without the login ids, which are confidential.
            let describe = |device: schema::rest::Device| json!({ "label": device.label, "address": device.address, "created_at": device.created_at, "last_used": device.last_used });
            Ok(listed.devices.into_iter().chain(listed.inactive).map(describe).collect::<Value>())
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.0.delete_logins(user).await?) })
    }
}
