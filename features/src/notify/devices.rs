//! Push subscriptions and test pushes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::level::Capability;
use schema::record::{Login, NotifyAccount, PushDevice, PushIssuer};
use schema::rest::{CreatePushSubscription, NotifyCapabilities, PushDelivery, PushProvider, PushStatus, PushSubscriptionInfo};
use schema::{DeviceId, ErrorCode, IntegrationId, LoginId, RoomId, UserId};
use sha2::{Digest, Sha256};
use store::RecordsExt;
use url::Url;

use super::subscription::Subscription;
use super::{Notifier, invalid, plan};
use crate::now_ms;
use crate::platform::rows;
use crate::push::{Payload, PayloadKind, encrypt};

/// Tells the user's other devices to start reporting attention.
const SIGNAL: &str = "notify.subscriptions";
/// Per user. The oldest subscription makes way.
const DEVICES_MAX: usize = 50;
const ADDRESS_BYTES_MAX: usize = 4_096;

pub fn is_live(device: &PushDevice, logins: &[Login], now: u64) -> bool {
    let is_signed_in = logins.iter().any(|login| login.id == device.login && login.is_active(now));
    is_signed_in && device.expires_at.is_none_or(|expiry| now < expiry)
}

impl Notifier {
    pub async fn capabilities(&self) -> Result<NotifyCapabilities, RequestError> {
        let gateway = self.gateway().await?;
        Ok(NotifyCapabilities {
            vapid_key: gateway.web.public_key.clone(),
            providers: gateway.providers(),
            email: self.config.mailer.is_some(),
        })
    }

    pub async fn list_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscriptionInfo>, RequestError> {
        Ok(self.live_subscriptions(user).await?.into_iter().map(Subscription::into_info).collect())
    }

    /// `key` is the API key that issued the caller's token. The login's own issuer may already be another key.
    pub async fn add_subscription(
        &self,
        user: UserId,
        login: LoginId,
        key: Option<IntegrationId>,
        request: CreatePushSubscription,
    ) -> Result<PushSubscriptionInfo, RequestError> {
        let stored = self.host.records().fetch::<Login>(Login::key_of(user, login)).await?;
        let (login, _) = stored.ok_or_else(|| RequestError::new(ErrorCode::Forbidden, "only a signed-in device can receive pushes"))?;
        let data_only = request.data_only.unwrap_or(false);
        // Tokens that name no device share one login, whichever of the user's phones holds them.
        let is_login_shared = login.device == DeviceId::default();
        let device = parse_device(request, login)?;
        if data_only && device.provider != PushProvider::Fcm {
            return Err(invalid("`data_only` applies only to the provider `fcm`"));
        }
        if !self.gateway().await?.providers().contains(&device.provider) {
            return Err(invalid("`provider` is not configured on this server; see the `push` section of the configuration"));
        }
        if device.provider == PushProvider::Web {
            self.config.outbound.check(&device.address).await?;
        }
        let subscription = Subscription { user, device, data_only, is_key_revoked: false };
        let key = key.filter(|_| self.host.supports(Capability::SafeDefaults));
        let account = self.store_subscription(&subscription, key, is_login_shared).await?;
        self.confirm_device(user, &subscription.device).await?;
        self.index_account(&account, None).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(subscription.into_info())
    }

    async fn store_subscription(
        &self,
        subscription: &Subscription,
        key: Option<IntegrationId>,
        is_login_shared: bool,
    ) -> Result<NotifyAccount, RequestError> {
        let user = subscription.user;
        let device = &subscription.device;
        let (_, ended) = self.partition_devices(user).await?;
        if let Err(error) = self.claim_device(user, device).await {
            self.withdraw_claim(user, device).await;
            return Err(error);
        }
        let stored = self.update(user, |account| {
            let is_same_device = |old: &PushDevice| !is_login_shared && (old.login, old.provider) == (device.login, device.provider);
            let is_replaced = |old: &PushDevice| old.id == device.id || is_same_device(old);
            account.devices.retain(|old| !is_replaced(old) && !ended.contains(old));
            account.devices.insert(0, device.clone());
            account.devices.truncate(DEVICES_MAX);
            account.data_only.remove(&device.id);
            account.data_only.extend(subscription.data_only.then(|| device.id.clone()));
            account.issuers.retain(|issuer| issuer.device != device.id);
            account.issuers.extend(key.map(|key| PushIssuer { device: device.id.clone(), key }));
            Ok(())
        });
        let stored = stored.await;
        // After any other error the write may still happen, and a subscription without a claim could never be taken from its user.
        if stored.as_ref().is_err_and(|error| error.code == ErrorCode::ReadOnly) {
            self.withdraw_claim(user, device).await;
        }
        stored
    }

    pub async fn unsubscribe(&self, user: UserId, id: &str) -> Result<(), RequestError> {
        let removal = self.update(user, |account| {
            let index = account.devices.iter().position(|device| device.id == id).ok_or(ErrorCode::NotFound)?;
            account.devices.remove(index);
            Ok(())
        });
        removal.await.map(drop)
    }

    pub async fn test(&self, user: UserId) -> Result<Vec<PushDelivery>, RequestError> {
        let sends: Vec<_> = self.live_subscriptions(user).await?.into_iter().map(|live| self.test_device(live)).collect();
        try_join_all(sends).await
    }

    /// Keeps a subscription that was registered again since the push.
    pub(super) async fn remove_dead_device(&self, user: UserId, dead: &PushDevice) -> Result<(), RequestError> {
        self.edit(user, |account| account.devices.retain(|device| device != dead)).await.map(drop)
    }

    pub(super) async fn live_subscriptions(&self, user: UserId) -> Result<Vec<Subscription>, RequestError> {
        Ok(self.partition_devices(user).await?.0)
    }

    /// The user's live and ended subscriptions.
    async fn partition_devices(&self, user: UserId) -> Result<(Vec<Subscription>, Vec<PushDevice>), RequestError> {
        let account = self.account(user).await?;
        let keys = account.devices.iter().map(|device| Login::key_of(user, device.login)).collect();
        let logins: Vec<Login> = rows::get_all::<Login>(&self.host, keys).await?.into_iter().flatten().collect();
        // Ended subscriptions are deleted, so none ends by a clock that may be wrong.
        let now = self.host.try_checked_ms().unwrap_or(0);
        let (live, ended): (Vec<_>, Vec<_>) = account.devices.iter().cloned().partition(|device| is_live(device, &logins, now));
        Ok((live.into_iter().map(|device| Subscription::new(user, device, &account, &self.config.api_keys)).collect(), ended))
    }

    async fn test_device(&self, subscription: Subscription) -> Result<PushDelivery, RequestError> {
        let result = subscription.send(self.gateway().await?, &Payload::new(PayloadKind::Test, RoomId::default(), 0)).await;
        let Subscription { user, device, .. } = subscription;
        let delivery = plan::finish(plan::begin(&device, None, now_ms()), result, now_ms());
        if delivery.status == PushStatus::Removed {
            self.remove_dead_device(user, &device).await?;
        }
        let status = if delivery.status == PushStatus::Retrying { PushStatus::Failed } else { delivery.status };
        Ok(PushDelivery { status, label: device.label, retry_at: None, ..delivery })
    }
}

fn parse_device(request: CreatePushSubscription, login: Login) -> Result<PushDevice, RequestError> {
    let provider = request.provider.unwrap_or(PushProvider::Web);
    let (address, p256dh, auth) = match (provider, request.endpoint, request.keys, request.token) {
        (PushProvider::Web, Some(endpoint), Some(keys), None) => (endpoint, decode_key(&keys.p256dh), decode_key(&keys.auth)),
        (PushProvider::Fcm | PushProvider::Apns, None, None, Some(token)) => (token.trim().to_owned(), Bytes::new(), Bytes::new()),
        _ => return Err(invalid("give `endpoint` and `keys` for Web Push, or `provider` and `token` for FCM and APNs")),
    };
    let (is_valid, rule) = match provider {
        PushProvider::Web => (is_secure(&address), "`endpoint` must be an https URL"),
        PushProvider::Fcm => (address.bytes().all(|byte| byte.is_ascii_graphic()), "`token` must be an FCM registration token"),
        PushProvider::Apns => (address.bytes().all(|byte| byte.is_ascii_hexdigit()), "`token` must be a hexadecimal APNs device token"),
    };
    if !is_valid || !(1..=ADDRESS_BYTES_MAX).contains(&address.len()) {
        return Err(invalid(format!("{rule} of at most {ADDRESS_BYTES_MAX} bytes")));
    }
    if provider == PushProvider::Web && encrypt(&p256dh, &auth, b"").is_err() {
        return Err(invalid("`keys.p256dh` must be an uncompressed P-256 point and `keys.auth` 16 bytes, both in base64url"));
    }
    let id = URL_SAFE_NO_PAD.encode(&Sha256::digest(&address)[..12]);
    let expires_at = request.expiration_time;
    if expires_at.is_some_and(|expiry| expiry <= now_ms()) {
        return Err(invalid("`expirationTime` is in the past; it is Unix time in milliseconds"));
    }
    Ok(PushDevice { id, provider, login: login.id, label: login.label, address, p256dh, auth, created_at: now_ms(), expires_at })
}

/// Accepts either base64 alphabet, with or without padding. Invalid input gives an empty key.
fn decode_key(text: &str) -> Bytes {
    URL_SAFE_NO_PAD.decode(text.trim_end_matches('=').replace('+', "-").replace('/', "_")).unwrap_or_default().into()
}

fn is_secure(endpoint: &str) -> bool {
    Url::parse(endpoint).is_ok_and(|url| url.scheme() == "https" || matches!(url.host_str(), Some("127.0.0.1" | "[::1]" | "localhost")))
}
