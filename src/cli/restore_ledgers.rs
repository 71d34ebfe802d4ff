//! Collects the erasures that `hubbub restore` must repeat, from every ledger that it can find.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use clap::ValueEnum;
use features::privacy::{Ledger, LedgerEntry};
use hubbub_backup::{BackupLedger, Location, Source};
use hubbub_config::Config;
use schema::record::RestoredAccounts;

const NO_LEDGER: &str = "no erasure ledger was found, so accounts that were deleted after this backup would come back; pass a node's \
    erasures.jsonl with --ledger, or pass --no-ledger if it is lost or no account was deleted";

/// What to do with the erasures of an installation that was restored from the same backups.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum AfterRestore {
    Repeat,
    Ignore,
}

#[derive(Default)]
pub(crate) struct Ledgers {
    entries: Vec<LedgerEntry>,
    is_found: bool,
    /// The ledger beside the backup, if it exists.
    pub beside: Option<BackupLedger>,
}

impl Ledgers {
    /// Starts with the file of `--ledger`.
    pub async fn given(path: Option<PathBuf>) -> anyhow::Result<Self> {
        let Some(path) = path else { return Ok(Self::default()) };
        Ok(Self { entries: Ledger { path }.read().await?, is_found: true, beside: None })
    }

    /// Adds the node's own ledger, and those beside the backup.
    pub async fn find(&mut self, backup: &Location, source: &Source, config: &Config) -> anyhow::Result<()> {
        let data_dir = &config.node.data_dir;
        let own = [config.privacy.ledger(data_dir).path, data_dir.join(Ledger::FILE_NAME)];
        let own: Vec<PathBuf> = own.iter().filter_map(|path| path.canonicalize().ok()).collect();
        for path in &own {
            let entries = Ledger { path: path.clone() }.read().await?;
            // A node on a replacement disk creates an empty ledger, which says nothing about the lost one.
            self.is_found |= !entries.is_empty() || existed_at(path, source.created_at);
            self.entries.extend(entries);
        }
        let s3 = config.backup_service();
        if let Some(beside) = BackupLedger::beside(backup, &s3)
            && !matches!(&beside, BackupLedger::File(path) if own.contains(path))
            && let Some(entries) = beside.read(&s3).await?
        {
            self.entries.extend(entries);
            let restored = match source.restored_installation() {
                Some(installation) => beside.of_restored(installation).read(&s3).await?,
                None => Some(Vec::new()),
            };
            // Without a restored installation's own ledger, the shared one says nothing about its erasures.
            self.is_found |= restored.is_some();
            self.entries.extend(restored.into_iter().flatten());
            self.beside = Some(beside);
        }
        Ok(())
    }

    /// Must follow `find`. Errors: a restored installation has erased accounts that no other ledger lists, and there is no `choice`.
    pub async fn add_after_restore(&mut self, choice: Option<AfterRestore>, backup_ms: u64, config: &Config) -> anyhow::Result<()> {
        let Some(ledger) = self.beside.as_ref().map(BackupLedger::after_restore) else { return Ok(()) };
        let mut entries = ledger.read(&config.backup_service()).await?.unwrap_or_default();
        let listed: HashSet<_> = self.entries.iter().map(|entry| entry.user).collect();
        // A backup already has the earlier erasures of its own installation.
        entries.retain(|entry| entry.at >= backup_ms && !listed.contains(&entry.user));
        match choice {
            Some(AfterRestore::Repeat) => self.entries.extend(entries),
            None if !entries.is_empty() => bail!(
                "an installation that was restored from these backups has deleted accounts, which {ledger} lists. If it had replaced the \
                 original, pass --erasures-after-restore repeat; if it was a test or staging copy, pass --erasures-after-restore ignore"
            ),
            _ => {}
        }
        Ok(())
    }

    pub fn require_any(&self) -> anyhow::Result<()> {
        ensure!(self.is_found, NO_LEDGER);
        Ok(())
    }

    /// Merges the entries into the ledger of the restored node, and returns all of its entries.
    pub async fn install(&self, config: &Config) -> anyhow::Result<Vec<LedgerEntry>> {
        let ledger = config.privacy.ledger(&config.node.data_dir);
        ledger.add(self.entries.clone()).await.context("privacy.ledger")?;
        ledger.read().await
    }

    /// A line for the operator. `accounts` is the length of the installed ledger.
    pub fn describe(&self, accounts: usize) -> String {
        match accounts {
            _ if !self.is_found => "no erasure ledger was found: any account deleted after this backup is back\n".to_owned(),
            0 => "the erasure ledger lists no deleted account\n".to_owned(),
            _ if accounts > RestoredAccounts::USERS_MAX => {
                format!("accounts in the erasure ledger: {accounts}; in a cluster, copy erasures.jsonl to every node before it starts\n")
            }
            _ => format!("accounts in the erasure ledger: {accounts}; the node erases them before it starts to serve\n"),
        }
    }
}

fn existed_at(path: &Path, time_ms: u64) -> bool {
    let created = path.metadata().and_then(|metadata| metadata.created().or_else(|_| metadata.modified()));
    created.is_ok_and(|created| created <= UNIX_EPOCH + Duration::from_millis(time_ms))
}
