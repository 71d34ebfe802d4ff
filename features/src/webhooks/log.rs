//! The delivery log: one bounded row per webhook, into which each node merges its attempts once a second.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use schema::IntegrationId;
use schema::record::WebhookLog;
use schema::rest::WebhookDelivery;

use crate::integrations::Registry;
use crate::platform::rows;

/// Successes and failures are counted apart, so that a busy webhook's failures stay visible.
const KEPT_PER_OUTCOME: usize = 100;
const FLUSH_EVERY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct DeliveryLog {
    unsaved: Mutex<HashMap<IntegrationId, Vec<WebhookDelivery>>>,
}

impl DeliveryLog {
    pub fn record(&self, webhook: IntegrationId, delivery: WebhookDelivery) {
        let mut unsaved = self.unsaved.lock();
        let deliveries = unsaved.entry(webhook).or_default();
        deliveries.push(delivery);
        if deliveries.len() > 10 * KEPT_PER_OUTCOME {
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
                let merge = |stored: Option<WebhookLog>| {
                    let mut deliveries = stored.map(|log| log.deliveries).unwrap_or_default();
                    deliveries.extend_from_slice(&recent);
                    keep_latest(&mut deliveries);
                    Ok(WebhookLog { webhook, deliveries })
                };
                if let Err(error) = rows::update(&registry.host, WebhookLog::key_of(webhook), merge).await {
                    tracing::warn!(%webhook, %error, "cannot store webhook log entries; deliveries are not affected");
                }
            }
        }
    }
}

fn keep_latest(deliveries: &mut Vec<WebhookDelivery>) {
    deliveries.sort_by_key(|delivery| std::cmp::Reverse((delivery.at, delivery.seq)));
    let mut counts = [0; 2];
    deliveries.retain(|delivery| {
        let count = &mut counts[usize::from(delivery.error.is_some())];
        *count += 1;
        *count <= KEPT_PER_OUTCOME
    });
}
