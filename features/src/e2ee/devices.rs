//! Registration and removal of encryption devices. Each lives until its login is revoked, or has been expired for [`Login::RETAINED_MS`].

use schema::error::RequestError;
use schema::record::{KeyAccount, KeyDevice, KeyLogId, Login};
use schema::rest::RegisterKeyDevice;
use schema::{DeviceId, ErrorCode, LoginId, UserId};

use super::{KeyServer, OwnDevice, signed};
use crate::platform::rows;

const DEVICES_MAX: usize = 100;
/// A client without persistent storage registers a device at each start. Beyond this, the login's oldest device is removed.
const DEVICES_PER_LOGIN_MAX: usize = 20;

impl KeyServer {
    pub async fn register(&self, own: OwnDevice, request: RegisterKeyDevice) -> Result<(), RequestError> {
        let RegisterKeyDevice { keys, pre_keys } = request;
        signed::check("keys", &keys)?;
        // A trial run, so that a refused device leaves no keys behind.
        let mut account = self.live_account(own.user).await?;
        let had_other_login = account.devices.iter().any(|device| device.id == own.device && device.login != own.login);
        add(&mut account, own, &keys)?;
        if had_other_login {
            // A restore ends the login, and brings back one-time keys that the device has used since.
            self.discard_one_time_keys(own).await?;
        }
        self.store_pre_keys(own, pre_keys).await?;
        self.change_account(own.user, |account| add(account, own, &keys)).await
    }

    pub async fn remove_device(&self, user: UserId, device: DeviceId) -> Result<(), RequestError> {
        let change = |account: &mut KeyAccount| {
            retire(account, |each| each.id == device);
            Ok(())
        };
        self.change_account(user, change).await
    }

    /// Removes the devices of ended logins. A sign-out must succeed regardless, so a failure is left to the job or the next query.
    pub async fn signed_out(&self, user: UserId) {
        if let Err(error) = self.live_account(user).await {
            tracing::warn!(%user, %error, "removal of a signed-out encryption device is delayed");
        }
    }

    /// The account, after the devices of revoked and long expired logins are removed.
    pub(super) async fn live_account(&self, user: UserId) -> Result<KeyAccount, RequestError> {
        let account = self.account(user).await?;
        let ended = self.ended_logins(&account).await?;
        if ended.is_empty() {
            return Ok(account);
        }
        let change = |account: &mut KeyAccount| {
            retire(account, |device| ended.contains(&device.login));
            Ok(())
        };
        self.change_account(user, change).await?;
        self.account(user).await
    }

    async fn ended_logins(&self, account: &KeyAccount) -> Result<Vec<LoginId>, RequestError> {
        let mut logins: Vec<LoginId> = account.devices.iter().map(|device| device.login).collect();
        let keys = logins.iter().map(|login| Login::key_of(account.user, *login)).collect();
        // Devices that may never return must not keep out a new one.
        let grace_ms = if account.devices.len() < DEVICES_MAX { Login::RETAINED_MS } else { 0 };
        for login in rows::get_all::<Login>(&self.host, keys).await?.into_iter().flatten() {
            let is_abandoned = self.host.try_checked_ms().is_some_and(|now| login.expires_at.saturating_add(grace_ms) < now);
            logins.retain(|id| *id != login.id || login.revoked || is_abandoned);
        }
        Ok(logins)
    }

    pub(super) async fn check_registered(&self, own: OwnDevice) -> Result<(), RequestError> {
        let is_registered = self.account(own.user).await?.devices.iter().any(|device| device.id == own.device && device.login == own.login);
        if is_registered {
            Ok(())
        } else {
            Err(RequestError::new(ErrorCode::NotFound, "this login has not registered the device; publish its keys"))
        }
    }
}

fn add(account: &mut KeyAccount, own: OwnDevice, keys: &str) -> Result<(), RequestError> {
    if let Some(known) = account.devices.iter_mut().find(|device| device.id == own.device) {
        known.keys = signed::merge(&known.keys, keys)?;
        known.login = own.login;
        return Ok(());
    }
    let siblings: Vec<DeviceId> = account.devices.iter().filter(|device| device.login == own.login).map(|device| device.id).collect();
    if siblings.len() >= DEVICES_PER_LOGIN_MAX {
        retire(account, |device| device.id == siblings[0]);
    }
    if account.devices.len() >= DEVICES_MAX {
        return Err(RequestError::new(
            ErrorCode::QuotaExceeded,
            format!("an account has at most {DEVICES_MAX} encryption devices; sign one out"),
        ));
    }
    account.retired.retain(|id| *id != KeyLogId::Inbox(own.device));
    account.devices.push(KeyDevice { id: own.device, login: own.login, keys: keys.to_owned() });
    Ok(())
}

fn retire(account: &mut KeyAccount, is_removed: impl Fn(&KeyDevice) -> bool) {
    account.retired.extend(account.devices.extract_if(.., |device| is_removed(device)).map(|device| KeyLogId::Inbox(device.id)));
}
