//! When the last backups ended. The store holds this, so every node reports it, whichever process wrote them.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use features::platform::rows;
use metrics::gauge;
use schema::record::BackupStatus;
use store::{Records, RecordsExt};

const READ_INTERVAL: Duration = Duration::from_secs(30);

pub async fn read(records: &dyn Records) -> Result<BackupStatus, store::Error> {
    Ok(records.fetch(BackupStatus::key_of()).await?.map(|(status, _)| status).unwrap_or_default())
}

/// Records a failure if it is dropped unfinished, as it is when the command is interrupted or its output fails.
pub(super) struct Attempt(pub Option<Arc<dyn Records>>);

impl Attempt {
    pub async fn finish(mut self, is_complete: bool) {
        if let Some(records) = self.0.take() {
            // A task, because the command may be interrupted at this moment too.
            let _ = features::task::spawn(async move { record(&*records, is_complete).await }).await;
        }
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        if let (Some(records), Ok(runtime)) = (self.0.take(), tokio::runtime::Handle::try_current()) {
            runtime.spawn(async move { record(&*records, false).await });
        }
    }
}

async fn record(records: &dyn Records, is_complete: bool) {
    let change = |stored: Option<BackupStatus>| {
        let mut status = stored.unwrap_or_default();
        *if is_complete { &mut status.succeeded_at } else { &mut status.failed_at } = Some(actors::now_ms());
        ready(Ok::<_, store::Error>((Some(status), ())))
    };
    if let Err(error) = rows::transact(records, BackupStatus::key_of(), change).await {
        tracing::warn!(%error, "cannot store the time of the backup");
    }
}

/// Keeps the metrics current until the future is dropped.
pub async fn publish(records: Arc<dyn Records>) {
    let seconds = |at: Option<u64>| at.unwrap_or(0) as f64 / 1000.0;
    loop {
        if let Ok(BackupStatus { succeeded_at, failed_at }) = read(&*records).await {
            gauge!(description: "Unix time of the last complete backup, or 0.", "hubbub_backup_last_success_seconds")
                .set(seconds(succeeded_at));
            gauge!(description: "Unix time of the last backup that failed or lacked files, or 0.", "hubbub_backup_last_failure_seconds")
                .set(seconds(failed_at));
        }
        actors::tick::sleep(READ_INTERVAL).await;
    }
}
