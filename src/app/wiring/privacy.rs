//! Starts data export, erasure and retention.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use features::feed;
use features::files::Files;
use features::privacy::{Contributions, Eraser, Erasures, Exports, Indexer, Ledger};
use features::retention::{Purger, Retention};
use futures_util::FutureExt;
use schema::rest::ErasureStage;

use super::context::Wiring;
use crate::auth::{Auth, DeviceData, ProfileData};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const POLLS_PER_LOG: u64 = 20;
/// The last stage can depend on external services, so start-up waits for it only this long.
const LAST_STAGE_WAIT: Duration = Duration::from_secs(60);

pub struct Privacy {
    pub retention: Retention,
    pub exports: Exports,
    pub erasures: Erasures,
}

pub async fn start(cx: &mut Wiring<'_>, auth: &Auth, files: &Files) -> anyhow::Result<Privacy> {
    let host = cx.host.clone();
    let data_dir = cx.config.node.data_dir.clone();
    let ledger = cx.config.privacy.ledger(&data_dir);
    ledger.add(Vec::new()).await.context("privacy.ledger")?;

    let accounts = Arc::new(ProfileData(auth.clone()));
    let mut personal_data = cx.personal_data.clone();
    personal_data.push(Arc::new(Contributions { host: host.clone(), room_data: cx.room_data.clone() }));
    personal_data.push(accounts.clone());
    personal_data.push(Arc::new(DeviceData(auth.clone())));
    let exports = Exports::new(host.clone(), files.clone(), personal_data.clone(), data_dir);
    let retention = Retention::new(host.clone());
    let erasures = Erasures::new(host.clone());

    cx.tasks.spawn(feed::run(host.clone(), Indexer::new(host.clone(), retention.clone()), feed::Limits::default()).boxed());
    cx.tasks.spawn(retention.clone().work().boxed());
    cx.tasks.spawn(Purger { host: host.clone(), room_data: cx.room_data.clone() }.work().boxed());
    cx.tasks.spawn(exports.clone().work().boxed());
    cx.tasks.spawn(Eraser { erasures: erasures.clone(), accounts, personal_data, ledger: ledger.clone() }.work().boxed());
    if !ledger.read().await?.is_empty() {
        reapply(&ledger, &erasures).await;
    }
    cx.tasks.spawn(ledger.follow(erasures.clone()).boxed());
    Ok(Privacy { retention, exports, erasures })
}

/// After a restore, the node must not serve an erased user's profile or messages.
async fn reapply(ledger: &Ledger, erasures: &Erasures) {
    let started = Instant::now();
    for poll in 0_u64.. {
        let awaited = if started.elapsed() < LAST_STAGE_WAIT { ErasureStage::Done } else { ErasureStage::Data };
        match ledger.reconcile(erasures).await {
            Ok(running) if running.iter().all(|erasure| erasure.stage >= awaited) => return,
            _ if poll % POLLS_PER_LOG > 0 => {}
            Ok(running) => tracing::info!(remaining = running.len(), "reapplying erasures from the ledger before serving"),
            Err(error) => tracing::warn!(error = format!("{error:#}"), "cannot apply the erasure ledger; retrying"),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
