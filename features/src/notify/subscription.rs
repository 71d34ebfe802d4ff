//! A push device with its owner and options: everything that a push to it needs.

use schema::UserId;
use schema::record::{NotifyAccount, PushDevice};
use schema::rest::PushSubscriptionInfo;

use crate::push::{Failure, Gateway, Payload};
use crate::server_api::ApiKeys;

#[derive(Clone)]
pub struct Subscription {
    pub user: UserId,
    pub device: PushDevice,
    pub data_only: bool,
    /// The device subscribed with a token from an API key that is now revoked. The key may have leaked, or only have been replaced, so
    /// the device keeps its pushes, but without names or text.
    pub is_key_revoked: bool,
}

impl Subscription {
    pub fn new(user: UserId, device: PushDevice, account: &NotifyAccount, keys: &ApiKeys) -> Self {
        let is_key_revoked = account.issuers.iter().any(|issuer| issuer.device == device.id && !keys.is_known_active(issuer.key));
        Self { user, data_only: account.data_only.contains(&device.id), is_key_revoked, device }
    }

    pub async fn send(&self, gateway: &Gateway, payload: &Payload) -> Result<(), Failure> {
        let payload = payload.addressed_to(self.user, self.data_only);
        let payload = if self.is_key_revoked { payload.without_preview() } else { payload };
        gateway.send(&self.device, &payload).await
    }

    pub(crate) fn into_info(self) -> PushSubscriptionInfo {
        let PushDevice { id, provider, login, label, created_at, .. } = self.device;
        PushSubscriptionInfo { id, provider, login, label, created_at, data_only: self.data_only }
    }
}
