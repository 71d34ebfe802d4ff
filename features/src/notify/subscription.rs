//! A push device with its owner and options: everything that a push to it needs.

use schema::UserId;
use schema::record::{NotifyAccountExtra, PushDevice};
use schema::rest::{FullPushSubscriptionInfo, PushSubscriptionInfo};

use crate::push::{Failure, Gateway, Payload};

#[derive(Clone)]
pub struct Subscription {
    pub user: UserId,
    pub device: PushDevice,
    pub data_only: bool,
}

impl Subscription {
    pub fn new(user: UserId, device: PushDevice, extra: &NotifyAccountExtra) -> Self {
        Self { user, data_only: extra.data_only.contains(&device.id), device }
    }

    pub async fn send(&self, gateway: &Gateway, payload: &Payload) -> Result<(), Failure> {
        gateway.send(&self.device, &payload.addressed_to(self.user, self.data_only)).await
    }

    pub fn into_info(self) -> FullPushSubscriptionInfo {
        let PushDevice { id, provider, login, label, created_at, .. } = self.device;
        FullPushSubscriptionInfo { info: PushSubscriptionInfo { id, provider, login, label, created_at }, data_only: self.data_only }
    }
}
