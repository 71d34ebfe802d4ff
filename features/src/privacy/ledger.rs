//! The erasure ledger: a file of erased user ids, one JSON object per line. It is outside the store, so a restore cannot roll it back.
//!
//! Every node keeps a copy. `reconcile` adds what the file lacks from the store, and re-erases the users that only the file lists.

use std::collections::HashSet;
use std::fs::{File, OpenOptions};
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use schema::UserId;
use schema::record::User;
use schema::rest::{ErasureReceipt, ErasureRequester};
use serde::{Deserialize, Serialize};

use super::Erasures;
use crate::Host;

/// Reconciling lists every erasure, so revalidations within this time share one.
const REVALIDATE_AFTER: Duration = Duration::from_secs(60);
/// For the erasures of offline commands, and to retry a failure.
const RECONCILE_EVERY: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LedgerEntry {
    pub user: UserId,
    /// When the erasure was requested, as Unix time in milliseconds.
    pub at: u64,
}

#[derive(Clone)]
pub struct Ledger {
    pub path: PathBuf,
}

impl Ledger {
    pub const FILE_NAME: &str = "erasures.jsonl";
    /// Every node gets a notice with the entry when an erasure starts.
    pub const TOPIC: &str = "privacy.erased";

    /// Fails if the file is missing or is not a ledger.
    pub async fn read(&self) -> anyhow::Result<Vec<LedgerEntry>> {
        let read = async { Self::parse(&tokio::fs::read_to_string(&self.path).await?) };
        read.await.with_context(|| format!("cannot read the erasure ledger {}", self.path.display()))
    }

    /// Skips blank lines, and lines that a crash cut short: such an erasure had not started, and its job writes the entry again.
    pub fn parse(text: &str) -> anyhow::Result<Vec<LedgerEntry>> {
        let mut entries = Vec::new();
        for (line, number) in text.lines().zip(1_u64..) {
            match serde_json::from_str(line.trim_matches(['\u{feff}', '\0'])) {
                Ok(entry) => entries.push(entry),
                Err(error) if error.is_eof() => {}
                Err(_) => bail!("line {number} is not a ledger entry; each line must be a JSON object with `user` and `at`"),
            }
        }
        Ok(entries)
    }

    /// Durably appends the entries that are new. Creates the file if it is missing.
    pub async fn add(&self, entries: Vec<LedgerEntry>) -> anyhow::Result<()> {
        let path = self.path.clone();
        let appended = tokio::task::spawn_blocking(move || append(&path, &entries)).await?;
        appended.with_context(|| format!("cannot update the erasure ledger {}", self.path.display()))
    }

    pub(super) async fn record(&self, host: &Host, entry: LedgerEntry) -> anyhow::Result<()> {
        self.add(vec![entry]).await?;
        host.broadcast(Self::TOPIC, serde_json::to_string(&entry)?);
        Ok(())
    }

    /// Returns the erasures that were reapplied from the ledger and have not finished.
    pub async fn reconcile(&self, erasures: &Erasures) -> anyhow::Result<Vec<ErasureReceipt>> {
        let mut receipts = erasures.all().await?;
        let entries: Vec<LedgerEntry> = receipts.iter().rev().map(|each| LedgerEntry { user: each.user, at: each.requested_at }).collect();
        let mut stored: HashSet<UserId> = entries.iter().map(|entry| entry.user).collect();
        self.add(entries).await?;
        for LedgerEntry { user, .. } in self.read().await? {
            if stored.insert(user) && erasures.host.records().get(User::key_of(user)).await?.is_some() {
                receipts.push(erasures.request(user, ErasureRequester::Ledger).await?);
            }
        }
        receipts.retain(|receipt| receipt.requested_by == ErasureRequester::Ledger && receipt.finished_at.is_none());
        Ok(receipts)
    }

    /// Keeps the file complete until the future is dropped.
    pub async fn follow(self, erasures: Erasures) {
        let mut notices = erasures.host.subscribe(Self::TOPIC);
        let mut ticks = tokio::time::interval(RECONCILE_EVERY);
        let mut revalidations = erasures.host.revalidations();
        let mut is_revalidating = false;
        loop {
            let entry = tokio::select! {
                _ = ticks.tick() => {
                    is_revalidating = false;
                    None
                }
                Ok(()) = revalidations.changed(), if !is_revalidating => {
                    is_revalidating = true;
                    ticks.reset_after(REVALIDATE_AFTER);
                    continue;
                }
                notice = notices.recv() => notice.ok().and_then(|line| serde_json::from_str::<LedgerEntry>(&line).ok()),
            };
            let updated = match entry {
                Some(entry) => self.add(vec![entry]).await,
                None => erasures.host.revalidate(self.reconcile(&erasures)).await.map(drop),
            };
            if let Err(error) = updated {
                tracing::warn!(error = format!("{error:#}"), "cannot update the erasure ledger; retrying within 10 minutes");
            }
        }
    }
}

fn append(path: &Path, entries: &[LedgerEntry]) -> anyhow::Result<()> {
    let mut file = OpenOptions::new().read(true).append(true).create(true).open(path)?;
    file.lock()?;
    let mut text = String::new();
    file.read_to_string(&mut text)?;
    let mut listed: HashSet<UserId> = Ledger::parse(&text)?.iter().map(|entry| entry.user).collect();
    let lines = entries.iter().filter(|entry| listed.insert(entry.user)).map(serde_json::to_string).collect::<Result<Vec<_>, _>>()?;
    if lines.is_empty() {
        return Ok(());
    }
    let separator = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
    file.write_all(format!("{separator}{}\n", lines.join("\n")).as_bytes())?;
    file.sync_all()?;
    Ok(File::open(std::path::absolute(path)?.parent().context("the path has no directory")?)?.sync_all()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_append_that_was_cut_short_anywhere_can_be_repeated() {
        let entries = [1, 2].map(|n| LedgerEntry { user: UserId::from_bytes([n; 16]), at: 1_000 });
        let file = tempfile::NamedTempFile::new().unwrap();
        append(file.path(), &entries[..1]).unwrap();
        let whole = std::fs::read(file.path()).unwrap();
        for length in 0..=whole.len() {
            std::fs::write(file.path(), &whole[..length]).unwrap();
            append(file.path(), &entries).unwrap();
            assert_eq!(Ledger::parse(&std::fs::read_to_string(file.path()).unwrap()).unwrap(), entries);
        }
    }

    #[test]
    fn other_json_with_a_user_field_erases_nobody() {
        let event = format!("\r\n{{\"user\":\"{}\",\"at\":1,\"seq\":2}}", UserId::from_bytes([1; 16]));
        assert!(Ledger::parse(&event).unwrap_err().to_string().starts_with("line 2 "));
    }
}
