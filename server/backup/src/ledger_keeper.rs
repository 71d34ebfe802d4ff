//! Adds every erasure to the ledgers beside the backups that this process has written.
//!
//! The list of those ledgers is in the data directory and not in the store, because a path is valid on one machine only, and a staging
//! copy must not add its erasures to the original's ledger.

use std::collections::HashSet;
use std::fs::Permissions;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use features::privacy::{Ledger, LedgerEntry};
use hubbub_config::{self as config, Config};
use schema::record::{ErasureRow, Installation, Record, Restored};
use schema::{InstallationId, UserId};
use store::{Range, Records, RecordsExt, outbound_pause};
use tokio::sync::broadcast;
use uuid::Uuid;

use super::{BackupLedger, Location};

const LIST_FILE: &str = "backup-ledgers.json";
const PAGE: usize = 500;
/// A notice normally starts the update sooner.
const INTERVAL: Duration = Duration::from_secs(600);
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// An update reads every erasure, so a mass deletion pauses for this multiple of its duration before the next one.
const PAUSE_FACTOR: u32 = 5;

#[derive(Clone)]
pub struct LedgerKeeper {
    records: Arc<dyn Records>,
    config: Arc<Config>,
}

impl LedgerKeeper {
    pub(super) fn new(records: Arc<dyn Records>, config: Arc<Config>) -> Self {
        Self { records, config }
    }

    pub fn of_node(records: Arc<dyn Records>, config: &Config) -> Self {
        Self::new(records, Arc::new(config.clone()))
    }

    /// Lets the process that runs on `data_dir` keep the ledger current.
    pub fn register(data_dir: &Path, ledger: BackupLedger) -> anyhow::Result<()> {
        let mut ledgers = registered(data_dir)?;
        if ledgers.contains(&ledger) {
            return Ok(());
        }
        ledgers.retain(|ledger| !matches!(ledger, BackupLedger::File(path) if !path.exists()));
        ledgers.push(ledger);
        // The node's user must be able to read it if an offline command runs as root.
        let mut file = tempfile::NamedTempFile::new_in(data_dir)?;
        file.as_file().set_permissions(Permissions::from_mode(0o644))?;
        file.write_all(&serde_json::to_vec(&ledgers)?)?;
        file.as_file().sync_all()?;
        file.persist(data_dir.join(LIST_FILE))?;
        Ok(std::fs::File::open(data_dir)?.sync_all()?)
    }

    /// The installation's ID, if it descends from a restore. It may then be a copy, so it must not add to the original's ledger.
    pub(super) async fn restored_installation(&self) -> anyhow::Result<Option<InstallationId>> {
        if self.records.get(Restored::key_of()).await?.is_none() {
            return Ok(None);
        }
        Ok(self.records.fetch::<Installation>(Installation::key_of()).await?.map(|(installation, _)| installation.id))
    }

    /// Creates or completes the ledgers beside a new backup, which was written with the settings `s3`.
    pub(super) async fn start_beside(&self, backup: &Location, s3: &config::Backup) -> anyhow::Result<()> {
        let is_copy = self.config.is_trial() || outbound_pause::is_paused(&*self.records).await?;
        ensure!(!is_copy, "a trial copy, or one with paused outbound messages, keeps no ledger");
        let main = BackupLedger::beside(backup, s3).context("every user can write to its parent directory; choose another")?;
        let ledgers = match self.restored_installation().await? {
            Some(installation) => vec![main.after_restore(), main.of_restored(installation)],
            None => vec![main.clone()],
        };
        let mut touched = vec![main.clone()];
        touched.extend(ledgers.iter().filter(|ledger| **ledger != main).cloned());
        for ledger in touched {
            ledger.write(s3, ledger.read(s3).await?.unwrap_or_default(), Vec::new()).await?;
        }
        let is_reachable = matches!(main, BackupLedger::File(_)) || *s3 == self.config.backup_service();
        // The erasures are read afterwards, so that a new one is either among them or finds the ledgers registered.
        if is_reachable {
            ledgers.iter().try_for_each(|ledger| Self::register(&self.config.node.data_dir, ledger.clone()))?;
        }
        let erasures = self.erasures().await?;
        for ledger in &ledgers {
            complete(ledger, s3, &erasures).await?;
        }
        ensure!(is_reachable, "the server lacks this command's [backup] settings, so only the next backup will add them");
        Ok(())
    }

    /// Skips a ledger that is gone: its backups were deleted, or their disk is not mounted.
    pub async fn update(&self) -> anyhow::Result<()> {
        let s3 = self.config.backup_service();
        let mut ledgers = registered(&self.config.node.data_dir)?;
        ledgers.retain(|ledger| !matches!(ledger, BackupLedger::Object { endpoint, .. } if *endpoint != s3.s3_endpoint));
        if ledgers.is_empty() || self.config.is_trial() || outbound_pause::is_paused(&*self.records).await? {
            return Ok(());
        }
        let erasures = self.erasures().await?;
        let mut outcome = Ok(());
        for ledger in &ledgers {
            outcome = outcome.and(complete(ledger, &s3, &erasures).await);
        }
        outcome
    }

    /// Updates the ledgers periodically and after each of `notices`, until the future is dropped.
    pub async fn follow<T: Clone + Send>(self, mut notices: broadcast::Receiver<T>) {
        loop {
            let started = Instant::now();
            let mut wait = INTERVAL;
            match self.update().await {
                Ok(()) => tokio::time::sleep((started.elapsed() * PAUSE_FACTOR).min(RETRY_AFTER)).await,
                Err(error) => {
                    tracing::warn!(error = format!("{error:#}"), "cannot add erasures to the ledger beside the backups; retrying");
                    tokio::time::sleep(RETRY_AFTER).await;
                    wait = Duration::ZERO;
                }
            }
            let _ = tokio::time::timeout(wait, notices.recv()).await;
            // The next update covers the notices that are waiting.
            notices = notices.resubscribe();
        }
    }

    /// A store process cannot decrypt the rows, so the users come from the keys.
    async fn erasures(&self) -> anyhow::Result<Vec<LedgerEntry>> {
        let mut entries = Vec::new();
        for shard in 0..ErasureRow::SHARDS {
            let mut range = Range::all(ErasureRow::partition(shard), PAGE);
            loop {
                let page = self.records.scan(range.clone()).await?;
                for row in &page {
                    let at = ErasureRow::decode_row(&row.value).map_or_else(|_| actors::now_ms(), |erasure| erasure.requested_at);
                    entries.push(LedgerEntry { user: UserId(Uuid::from_slice(&row.key.sort)?), at });
                }
                let Some(last) = page.get(PAGE - 1) else { break };
                range = range.from(Range::one(last.key.clone()).to);
            }
        }
        Ok(entries)
    }
}

async fn complete(ledger: &BackupLedger, s3: &config::Backup, erasures: &[LedgerEntry]) -> anyhow::Result<()> {
    let main = ledger.named(Ledger::FILE_NAME);
    let Some(mut listed) = main.read(s3).await? else { return Ok(()) };
    let mut new = unlisted(erasures, &listed);
    if *ledger != main && !new.is_empty() {
        listed = ledger.read(s3).await?.unwrap_or_default();
        new = unlisted(&new, &listed);
    }
    if new.is_empty() { Ok(()) } else { ledger.write(s3, listed, new).await }
}

fn unlisted(erasures: &[LedgerEntry], listed: &[LedgerEntry]) -> Vec<LedgerEntry> {
    let users: HashSet<UserId> = listed.iter().map(|entry| entry.user).collect();
    erasures.iter().filter(|entry| !users.contains(&entry.user)).copied().collect()
}

fn registered(data_dir: &Path) -> anyhow::Result<Vec<BackupLedger>> {
    let path = data_dir.join(LIST_FILE);
    let ledgers = match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        read => read.and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)),
    };
    ledgers.with_context(|| format!("cannot read {}", path.display()))
}
