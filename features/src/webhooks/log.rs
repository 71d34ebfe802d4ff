//! The delivery log: bounded rows for each webhook. Once a second, each node merges its attempts into a random one of them.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use schema::IntegrationId;
use schema::error::RequestError;
use schema::record::{Key, WebhookLogShard};
use schema::rest::WebhookDelivery;

use crate::Host;
use crate::integrations::Registry;
use crate::platform::rows;

/// Successes and failures are counted apart, so that a busy webhook's failures stay visible.
const RETAINED_PER_OUTCOME: usize = 100;
/// Part of the stored format.
const SHARDS: u8 = 64;
const FLUSH_EVERY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct DeliveryLog {
    unsaved: Mutex<HashMap<IntegrationId, Vec<WebhookDelivery>>>,
}

impl DeliveryLog {
    pub fn record(&self, webhook: IntegrationId, delivery: WebhookDelivery) {
        let mut unsaved = self.unsaved.lock();
        let deliveries = unsaved.entry(webhook).or_default();
        deliveries.push(delivery);
        if deliveries.len() > 10 * RETAINED_PER_OUTCOME {
            keep_latest(deliveries);
        }
    }

    pub async fn run(&self, registry: &Registry) {
        loop {
            crate::platform::host::tick::sleep(FLUSH_EVERY).await;
            let unsaved = std::mem::take(&mut *self.unsaved.lock());
            for (webhook, recent) in unsaved {
                if !registry.current().webhooks.contains_key(&webhook) {
                    continue;
                }
                let shard = Some(rand::random_range(0..SHARDS));
                let merge = |stored: Option<WebhookLogShard>| {
                    let mut deliveries = stored.map(|log| log.deliveries).unwrap_or_default();
                    deliveries.extend_from_slice(&recent);
                    keep_latest(&mut deliveries);
                    Ok(WebhookLogShard { webhook, shard, deliveries })
                };
                if let Err(error) = rows::update(&registry.host, WebhookLogShard::key_of(webhook, shard), merge).await {
                    tracing::warn!(%webhook, %error, "cannot store webhook log entries; deliveries are not affected");
                }
            }
        }
    }
}

/// Every row of a webhook's log, including the single one of release 0.2.0.
pub fn keys(webhook: IntegrationId) -> Vec<Key> {
    (0..SHARDS).map(Some).chain([None]).map(|shard| WebhookLogShard::key_of(webhook, shard)).collect()
}

pub async fn read(host: &Host, webhook: IntegrationId) -> Result<Vec<WebhookDelivery>, RequestError> {
    let shards = rows::get_all::<WebhookLogShard>(host, keys(webhook)).await?;
    let mut deliveries: Vec<_> = shards.into_iter().flatten().flat_map(|shard| shard.deliveries).collect();
    keep_latest(&mut deliveries);
    Ok(deliveries)
}

fn keep_latest(deliveries: &mut Vec<WebhookDelivery>) {
    deliveries.sort_by_key(|delivery| std::cmp::Reverse((delivery.at, delivery.seq)));
    let mut counts = [0; 2];
    deliveries.retain(|delivery| {
        let count = &mut counts[usize::from(delivery.error.is_some())];
        *count += 1;
        *count <= RETAINED_PER_OUTCOME
    });
}
