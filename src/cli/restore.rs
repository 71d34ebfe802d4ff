//! `hubbub restore`. The destination is marked as incomplete first and released last, so that no node serves an interrupted restore, and
//! the command can be repeated.

use std::fs::File;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use clap::Args;
use hubbub_admin::client;
use hubbub_backup::storage::{open_storage, restore_target, used_storage};
use hubbub_backup::{LedgerKeeper, Location, Report, Source, Staging, require_all};
use hubbub_config::{Backend, Config, trial};
use schema::record::FileRecord;
use schema::{FileId, InstallationId};
use store::copy::completion;
use store::embedded::{Restore, RestoreChanges};
use store::outbound_pause;
use uuid::Uuid;

use super::restore_ledgers::{AfterRestore, Ledgers};
use super::{copy, output};
use crate::storage::{backend, file_transfer, location};

#[derive(Args)]
pub struct RestoreArgs {
    /// Directory or tar file written by `hubbub backup`, s3://BUCKET/PREFIX, or - for standard input
    #[arg(value_name = "DIR")]
    from: PathBuf,
    /// An erasure ledger (erasures.jsonl), in addition to the node's and the one beside the backup; their accounts are erased again
    #[arg(long, value_name = "FILE")]
    ledger: Option<PathBuf>,
    /// Go on if no erasure ledger is found, although accounts that were deleted after the backup then come back
    #[arg(long)]
    no_ledger: bool,
    /// Repeat the erasures of an earlier restore of these backups if it replaced the original, or ignore them if it was a copy
    #[arg(long, value_name = "CHOICE")]
    erasures_after_restore: Option<AfterRestore>,
    /// Make a single-node copy that keeps everything in node.data_dir, and sends no webhooks, notifications or e-mail
    #[arg(long)]
    trial: bool,
    /// Restore into the configured database or store process, which must be empty; the rows pass through node.data_dir
    #[arg(long, conflicts_with = "trial")]
    to_store: bool,
    /// Send no webhooks, pushes or e-mail until `hubbub outbound resume`; use it for a staging copy
    #[arg(long)]
    pause_outbound: bool,
    /// Go on if files are missing or damaged, and list them
    #[arg(long)]
    allow_missing: bool,
}

pub async fn run(args: RestoreArgs, configured: &Config, json: bool) -> anyhow::Result<()> {
    let from = Location::parse(&args.from)?;
    // The paths are checked first, so that a mistyped one leaves the destination unmarked.
    if let Location::Path(path) = &from {
        ensure!(path.exists(), "{from} is not a complete backup: it does not exist");
    }
    let mut ledgers = Ledgers::given(args.ledger.clone()).await?;
    let mut config = if args.trial { configured.isolated() } else { configured.clone() };
    let shared = if args.to_store { Some(Box::pin(stage(&mut config)).await?) } else { None };
    let config = &config;
    let restore = begin(config, args.trial).await?;
    let source = Source::open(&from, configured).await?;
    Box::pin(ledgers.find(&from, &source, configured)).await?;
    if !args.no_ledger {
        ledgers.require_any()?;
    }
    let choice = args.erasures_after_restore.or(args.trial.then_some(AfterRestore::Repeat));
    Box::pin(ledgers.add_after_restore(choice, source.created_at, configured)).await?;
    let erased = ledgers.install(config).await?;
    let erasures = erased.len();
    let (report, mut changes) = Box::pin(restore_files(&source, config, &args)).await?;
    changes.erased.extend(erased.iter().map(|entry| (entry.user, entry.at)));
    // The same backup may be restored again before the next one is taken.
    if let Some(beside) = ledgers.beside.as_ref().filter(|_| !args.trial) {
        LedgerKeeper::register(&configured.node.data_dir, beside.after_restore())?;
    }
    match file_transfer::list_unreferenced(&source.directory, if args.to_store { configured } else { config }).await {
        Ok(None) => {}
        Ok(Some(list)) => eprintln!("hubbub: erasure cannot reach the stored files that this backup does not know; see {}", list.display()),
        Err(error) => eprintln!("hubbub: cannot check the file storage for files that this backup does not know: {error:#}"),
    }
    let id = changes.installation;
    let rows = source.directory.clone();
    let mut is_paused = tokio::task::spawn_blocking(move || restore.finish(&rows, &changes)).await??;
    let mut into = location::store_dir(&config.node.data_dir).display().to_string();
    if let Some(shared) = &shared {
        let has_storage = report.files == 0 || open_storage(config)?.is_some();
        ensure!(has_storage, "the backup includes files; set files.s3_bucket or a shared files.dir, and restore again");
        is_paused |= shared.was_paused;
        // The backup's files are verified by now, and one without files is restored apart from its storage.
        Box::pin(copy::transfer(config, config, false)).await?;
        into = location::describe_location(config);
    } else if config.store.backend == Backend::Cql {
        eprintln!("hubbub: nothing was written to {}; to restore into it, pass --to-store", location::describe_location(config));
    }
    super::backup::warn(&report);
    let (outbound, outbound_note) = describe_outbound(args.trial, is_paused);
    let ledger_note = ledgers.describe(erasures);
    let kind = if args.trial { " a trial copy" } else { "" };
    let line = serde_json::json!({
        "installation": id, "into": into, "erasures": erasures, "files": report.files, "missing": report.missing, "outbound": outbound,
    });
    output::print(&match json {
        true => format!("{line}\n"),
        false => format!("restored{kind} into {into}; clients will reload their data (installation {id})\n{ledger_note}{outbound_note}\n"),
    });
    Ok(())
}

/// The database or store process of `--to-store`.
struct SharedTarget {
    /// An interrupted attempt has paused outbound deliveries, and a copy removes no row.
    was_paused: bool,
    _staging: Staging,
}

/// Marks the shared store as incomplete, and moves `config` to a temporary data directory. The erasure ledger stays where it is.
async fn stage(config: &mut Config) -> anyhow::Result<SharedTarget> {
    ensure!(config.store.backend != Backend::Embedded, "--to-store needs a database or a store process; set store.backend, or omit it");
    trial::refuse_sharing(&config.node.data_dir)?;
    let records = backend::open_records(config).await?;
    ensure!(
        completion::reserve(&*records).await?,
        "{} already holds an installation, not an unfinished restore; start its nodes, or restore into a new keyspace or store",
        location::describe_location(config)
    );
    let was_paused = outbound_pause::is_paused(&*records).await?;
    let staging = Staging::new(&config.node.data_dir)?;
    config.privacy.ledger = config.privacy.ledger(&config.node.data_dir).path;
    config.node.data_dir = staging.path();
    Ok(SharedTarget { was_paused, _staging: staging })
}

/// Marks the data directory's store as unfinished, and removes what an earlier attempt has written to it.
async fn begin(config: &Config, is_trial: bool) -> anyhow::Result<Restore> {
    let data_dir = &config.node.data_dir;
    let store_dir = location::store_dir(data_dir);
    let shown = client::display_path(data_dir);
    let is_running = client::connect(data_dir).await.is_ok_and(|running| running.is_some());
    ensure!(!is_running, "a node is running on {shown}; stop it, or restore into another node.data_dir");
    let is_used = |path: PathBuf| std::fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some());
    // A trial copy must not take over a cluster node's identity, nor a real one the marker of a trial.
    let is_mixed = if is_trial { is_used(location::cluster_dir(data_dir)) } else { config.is_trial() };
    ensure!(Restore::is_possible(&store_dir) && !is_mixed, "{shown} is not empty; restore into a new node.data_dir");
    let restore = tokio::task::spawn_blocking(move || Restore::begin(&store_dir)).await??;
    if is_trial {
        File::create(trial::marker(data_dir))?.sync_all()?;
    }
    if location::restore_marker(data_dir).exists() {
        std::fs::remove_file(location::restore_marker(data_dir))?;
    }
    File::open(data_dir)?.sync_all()?;
    Ok(restore)
}

/// Copies the files, and returns how the rows must change to match the file storage.
async fn restore_files(source: &Source, config: &Config, args: &RestoreArgs) -> anyhow::Result<(Report, RestoreChanges)> {
    let used = used_storage(config).await.context("cannot use the file storage")?;
    let storage = (source.has_files || args.trial).then(|| restore_target(config)).transpose()?;
    let mut report = source.read_files(config, storage.as_ref()).await.context("the store was not restored")?;
    if !args.allow_missing {
        require_all(&report.missing).context("the store was not restored")?;
    }
    let mut file_storage = None;
    let mut dropped = source.deleted_files();
    if !dropped.is_empty() {
        report.warnings.push(format!("files that were deleted during the backup, and stay deleted: {}", dropped.len()));
    }
    if let Some(storage) = &storage {
        file_storage = Some(storage.mark().await.context("cannot write to the file storage")?);
        dropped.extend(file_transfer::lost_archives(&source.directory, storage).await?);
    }
    let installation = InstallationId(Uuid::now_v7());
    if let Some(storage) = used {
        storage.claim(installation.0).await.context("cannot write to the file storage")?;
        eprintln!("hubbub: the file storage was in use, so deletions wait for up to a minute, or while another installation runs on it");
    }
    // Later backups and downloads would otherwise take these files for lost.
    let omitted = dropped.into_iter().map(|file| FileRecord::key_of(FileId(file))).collect();
    Ok((report, RestoreChanges { installation, file_storage, omitted, pauses_outbound: args.pause_outbound, erased: Vec::new() }))
}

/// Returns a word for JSON, and a sentence.
fn describe_outbound(is_trial: bool, is_paused: bool) -> (&'static str, &'static str) {
    match (is_trial, is_paused) {
        (true, _) => ("off", "webhooks, pushes and e-mail are off"),
        (false, true) => ("paused", "webhooks, pushes and e-mail are paused until you run `hubbub outbound resume`"),
        (false, false) => ("live", "webhooks, pushes and e-mail are live and will reach the original's recipients (see --pause-outbound)"),
    }
}
