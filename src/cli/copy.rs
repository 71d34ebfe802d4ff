//! `hubbub store copy`: copies an installation from the embedded store to another store, shows progress and verifies the result.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use clap::Args;
use hubbub_admin::client;
use hubbub_config::{Backend, Config};
use indicatif::{ProgressBar, ProgressStyle};
use schema::record::{Key, Table};
use store::copy::{Sums, compare, completion, copy};
use store::encryption::{Encrypted, Keys, keyring};
use store::{Embedded, Records};

use super::copy_keyring::SavedKeyring;
use super::{check_files, output};
use crate::app;
use crate::storage::{backend, binding, data, file_transfer, location};

const INCOMPLETE: &str = "the copy is incomplete; run the same command again to resume";

#[derive(Args)]
pub struct CopyArgs {
    /// Source backend; only embedded is supported
    #[arg(long, value_enum, default_value = "embedded")]
    from: Backend,
    /// Destination backend; must match store.backend
    #[arg(long, value_enum)]
    to: Backend,
    /// New data directory, with --to embedded
    #[arg(long, value_name = "DIR")]
    into: Option<PathBuf>,
    /// Go on if the configured file storage lacks files
    #[arg(long)]
    allow_missing: bool,
}

pub async fn run(CopyArgs { from, to, into, allow_missing }: CopyArgs, config: &Config, json: bool) -> anyhow::Result<()> {
    hubbub_config::trial::refuse_sharing(&config.node.data_dir)?;
    ensure!(from == Backend::Embedded, "only the embedded store can be the source; use --from embedded");
    ensure!((to == Backend::Embedded) == into.is_some(), "name the destination with --to cql, --to remote, or --to embedded --into DIR");
    ensure!(to == config.store.backend, "configure the destination first: set store.backend and its connection settings");
    let data_dir = &config.node.data_dir;
    if client::connect(data_dir).await?.is_some() {
        bail!("a node is running on {}; stop it before copying", client::display_path(data_dir));
    }
    let is_source = |into: &PathBuf| matches!((into.canonicalize(), data_dir.canonicalize()), (Ok(into), Ok(source)) if into == source);
    ensure!(!into.as_ref().is_some_and(is_source), "--into names the source, node.data_dir; choose another directory");
    let mut target = config.clone();
    target.node.data_dir = into.unwrap_or_else(|| data_dir.clone());
    let copied = transfer(config, &target, !allow_missing).await?;
    report(&copied, json);
    if copied.encrypts {
        eprintln!("hubbub: {} is not encrypted; delete it once you have checked the copy", location::store_dir(data_dir).display());
        check_files::warn_of_old_directory(data_dir).await;
    }
    Ok(())
}

pub struct Copied {
    sums: Sums,
    elapsed: Duration,
    /// Whether only the destination is encrypted.
    encrypts: bool,
}

/// Copies the embedded store in `config`'s data directory and verifies the result. Nodes refuse the destination until then.
///
/// With `requires_files`, the target's file storage must then have every file.
pub async fn transfer(config: &Config, target: &Config, requires_files: bool) -> anyhow::Result<Copied> {
    let data_dir = &config.node.data_dir;
    let shown = client::display_path(data_dir);
    ensure!(location::store_dir(data_dir).exists(), "there is no data in {shown}; set node.data_dir to the source directory");
    let has_key = target.encryption.master_key()?.is_some();
    let records = backend::open_records(target).await?;
    // `begin` refuses a used destination, unless it is this very copy.
    completion::reserve(&*records).await?;
    let (source, source_keys) = open_flushed_source(config).await?;
    let encrypts = source_keys.is_none() && has_key;
    let bar = progress("read");
    let identity = completion::begin(&source, &*records, encrypts, |count| bar.inc(count as u64)).await?;
    bar.finish_and_clear();

    // Encrypted rows are copied as they are, with their keyring.
    let saved_keyring = SavedKeyring::new(data_dir);
    let target_keys = if encrypts { saved_keyring.unlock(&*records, target).await? } else { source_keys.clone() };
    let records = with_keys(records, target_keys.clone().filter(|_| encrypts));
    let checkpoint = Checkpoint::new(data_dir, &identity.id.to_string());
    let (sums, elapsed) = copy_rows(&source, &*records, &checkpoint, identity.is_complete()).await?;

    let [source_key, target_key] = [&source_keys, &target_keys].map(|keys| keys.as_ref().map(|keys| keys.derive("files")));
    // The checks come first, because files that are encrypted in place are lost to the source.
    let source_records = with_keys(source.clone(), source_keys);
    if requires_files {
        file_transfer::ensure_present(&*source_records, data_dir, target).await?;
    }
    if target_key.is_some() {
        file_transfer::ensure_encryptable(&*source_records, target).await?;
    }
    if encrypts {
        saved_keyring.save(&*records).await?;
    }
    file_transfer::copy(data_dir, source_key, target, target_key).await?;
    binding::record_source(&*source, data_dir).await?;
    completion::finish(&*records).await.context(INCOMPLETE)?;
    checkpoint.remove();
    if encrypts {
        saved_keyring.remove()?;
    }
    Ok(Copied { sums, elapsed, encrypts })
}

fn with_keys(records: Arc<dyn Records>, keys: Option<Arc<Keys>>) -> Arc<dyn Records> {
    match keys {
        Some(keys) => Arc::new(Encrypted::new(records, keys)),
        None => records,
    }
}

/// Returns the verified checksums, and the time spent on writing. A complete destination is only compared.
async fn copy_rows(
    source: &Embedded,
    target: &dyn Records,
    checkpoint: &Checkpoint,
    is_complete: bool,
) -> anyhow::Result<(Sums, Duration)> {
    let mut elapsed = Duration::ZERO;
    let mut done = checkpoint.read();
    loop {
        if !is_complete {
            let started = Instant::now();
            let bar = progress("copied");
            let copied = copy(source, target, done.clone(), |last, count| {
                checkpoint.write(last);
                bar.inc(count as u64);
            });
            copied.await.context(INCOMPLETE)?;
            bar.finish_and_clear();
            elapsed += started.elapsed();
        }
        let bar = progress("compared");
        let (source_sums, target_sums) = compare(source, target, |count| bar.inc(count as u64)).await.context(INCOMPLETE)?;
        bar.finish_and_clear();
        let differing = source_sums.iter().filter(|(table, sum)| target_sums.get(table) != Some(sum));
        let differing: Vec<&str> = differing.map(|(table, _)| table.name()).collect();
        if differing.is_empty() {
            return Ok((source_sums, elapsed));
        }
        checkpoint.remove();
        // A crash can lose rows that the destination had accepted before the checkpoint, so a resumed copy starts again once.
        if done.take().is_none() || is_complete {
            let remedy = if is_complete { "the destination has been used since it was copied" } else { INCOMPLETE };
            bail!("verification found differences in {}; {remedy}", differing.join(", "));
        }
    }
}

/// Opens the source store and flushes its journal, so that the records contain every event.
async fn open_flushed_source(config: &Config) -> anyhow::Result<(Arc<Embedded>, Option<Arc<Keys>>)> {
    let store = data::open_own_embedded(config).await.context("cannot use the source")?;
    let mut source = config.clone();
    if !keyring::is_encrypted(&*store).await? {
        source.encryption.key.clear();
    }
    let opened = data::from_embedded(store.clone(), &source).await?;
    let keys = opened.keys.clone();
    app::offline_node(&source, &opened).await?.flush().await?;
    Ok((store, keys))
}

fn report(Copied { sums, elapsed, .. }: &Copied, json: bool) {
    let total: u64 = sums.values().map(|sum| sum.rows).sum();
    output::print(&match json {
        true => format!("{}\n", serde_json::json!({ "rows": total, "tables": sums.len(), "copied_ms": elapsed.as_millis() as u64 })),
        false => format!(
            "{total} rows of {} tables copied in {:.1} s and verified; nodes can now use the new store\n",
            sums.len(),
            elapsed.as_secs_f64()
        ),
    });
}

fn progress(done: &str) -> ProgressBar {
    let bar = if std::io::stderr().is_terminal() { ProgressBar::new_spinner() } else { ProgressBar::hidden() };
    let style = ProgressStyle::with_template(&format!("{{spinner}} {{human_pos}} rows {done}, {{per_sec}}"));
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
}

/// The last copied key, saved in the source's data directory so that a copy can resume.
struct Checkpoint {
    file: PathBuf,
    /// A copy to a different target starts from the beginning.
    target: String,
}

impl Checkpoint {
    fn new(data_dir: &Path, target: &str) -> Self {
        Self { file: data_dir.join("copied"), target: target.to_owned() }
    }

    fn read(&self) -> Option<Key> {
        let text = std::fs::read_to_string(&self.file).ok()?;
        let [target, table, partition, sort] = text.lines().collect::<Vec<_>>()[..] else { return None };
        let table = *Table::ALL.iter().find(|known| known.name() == table)?;
        (target == self.target).then_some(Key { table, partition: bytes(partition)?.into(), sort: bytes(sort)?.into() })
    }

    /// A failure is only logged, because resuming from an earlier key is harmless.
    fn write(&self, last: &Key) {
        let text = format!("{}\n{}\n{}\n{}\n", self.target, last.table.name(), hex(&last.partition), hex(&last.sort));
        if let Err(error) = std::fs::write(&self.file, text) {
            tracing::warn!(%error, "failed to save the copy's progress");
        }
    }
    fn remove(&self) {
        let _ = std::fs::remove_file(&self.file);
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
fn bytes(hex: &str) -> Option<Vec<u8>> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_applies_only_to_its_own_target() {
        let folder = tempfile::tempdir().unwrap();
        let (checkpoint, last) = (Checkpoint::new(folder.path(), "the database at a:1"), Key::new(Table::Rooms, &[b"\x00\xff"], &[]));
        assert_eq!(checkpoint.read(), None);
        checkpoint.write(&last);
        assert_eq!(checkpoint.read(), Some(last));
        assert_eq!(Checkpoint::new(folder.path(), "the database at b:1").read(), None);
    }
}
