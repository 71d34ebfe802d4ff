//! Starts data export, erasure and retention.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use features::feed;
use features::files::Files;
use features::privacy::{Contributions, Eraser, Erasures, Exports, Indexer, Ledger, LedgerEntry};
use features::retention::{Purger, Retention};
use futures_util::FutureExt;
use hubbub_auth::{Auth, DeviceData, ProfileData};
use hubbub_backup::LedgerKeeper;
use schema::record::RestoredAccounts;
use schema::rest::ErasureStage;
use store::{Records, RecordsExt, retry_unknown};

use super::context::Wiring;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const POLLS_PER_LOG: u64 = 20;
/// The last stage can depend on external services, so start-up waits for it only this long.
const LAST_STAGE_WAIT: Duration = Duration::from_secs(60);

pub struct Privacy {
    pub retention: Retention,
    pub exports: Exports,
    pub erasures: Erasures,
}

pub async fn start(cx: &mut Wiring<'_>, auth: &Auth, files: &Files, records: Arc<dyn Records>) -> anyhow::Result<Privacy> {
    let host = cx.host.clone();
    let data_dir = cx.config.node.data_dir.clone();
    let ledger = cx.config.privacy.ledger(&data_dir);
    ledger.add(entries_elsewhere(&*records, &data_dir).await?).await.context("privacy.ledger")?;
    let keeper = LedgerKeeper::of_node(records, cx.config);
    cx.tasks.spawn(keeper.follow(host.subscribe(Ledger::TOPIC)).boxed());

    let accounts = Arc::new(ProfileData { accounts: auth.accounts.clone(), sign_in: auth.sign_in.clone() });
    let mut personal_data = cx.personal_data.clone();
    personal_data.push(Arc::new(Contributions { host: host.clone(), room_data: cx.room_data.clone() }));
    personal_data.push(accounts.clone());
    personal_data.push(Arc::new(DeviceData(auth.tokens.clone())));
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

/// The erasures that a restore has left in the store, and those in the data directory from before `privacy.ledger` was set.
async fn entries_elsewhere(records: &dyn Records, data_dir: &Path) -> anyhow::Result<Vec<LedgerEntry>> {
    let default = Ledger { path: data_dir.join(Ledger::FILE_NAME) };
    let mut entries = if default.path.exists() { default.read().await? } else { Vec::new() };
    if let Some((restored, _)) = retry_unknown(|| records.fetch::<RestoredAccounts>(RestoredAccounts::key_of())).await? {
        entries.extend(restored.erased.into_iter().map(|(user, at)| LedgerEntry { user, at }));
    }
    Ok(entries)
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
