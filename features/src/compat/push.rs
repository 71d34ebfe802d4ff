//! The released ways to create and list push subscriptions, which lack their later options.

use schema::rest::{CreatePushSubscription, FullCreatePushSubscription, PushSubscriptionInfo};
use schema::{LoginId, UserId};

use crate::Error;
use crate::notify::Notifier;

impl Notifier {
    pub async fn subscriptions(&self, user: UserId) -> Result<Vec<PushSubscriptionInfo>, Error> {
        Ok(self.list_subscriptions(user).await?.into_iter().map(|subscription| subscription.info).collect())
    }

    pub async fn subscribe(&self, user: UserId, login: LoginId, request: CreatePushSubscription) -> Result<PushSubscriptionInfo, Error> {
        let CreatePushSubscription { provider, endpoint, keys, expiration_time, token } = request;
        let request = FullCreatePushSubscription { provider, endpoint, keys, expiration_time, token, data_only: None };
        Ok(self.add_subscription(user, login, request).await?.info)
    }
}
