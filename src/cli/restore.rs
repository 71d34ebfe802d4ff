//! `hubbub restore`. The store is written last, so that a restore that fails on the files can be repeated.

use std::fs::File;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use clap::Args;
use futures_util::future::try_join_all;
use schema::FileId;
use schema::record::FileRecord;
use store::Records;
use store::identity::StoreIdentity;
use uuid::Uuid;

use super::{copy, erasure, output};
use crate::admin::client;
use crate::app::{data, file_transfer};
use crate::backup::storage::{open_storage, restore_target, used_storage};
use crate::backup::{Location, Source, Staging, require_all};
use crate::config::{Backend, Config, trial};

#[derive(Args)]
pub struct RestoreArgs {
    /// Directory or tar file written by `hubbub backup`, s3://BUCKET/PREFIX, or - for standard input
    #[arg(value_name = "DIR")]
    from: PathBuf,
    /// Current erasure ledger (erasures.jsonl); the accounts in it are erased again at the first start
    #[arg(long, value_name = "FILE")]
    ledger: Option<PathBuf>,
    /// Make a single-node copy that keeps everything in node.data_dir, and sends no webhooks, notifications or e-mail
    #[arg(long)]
    trial: bool,
    /// Restore into the configured database or store process, which must be empty; the rows pass through node.data_dir
    #[arg(long, conflicts_with = "trial")]
    to_store: bool,
    /// Go on if files are missing or damaged, and list them
    #[arg(long)]
    allow_missing: bool,
}

pub async fn run(args: RestoreArgs, configured: &Config, json: bool) -> anyhow::Result<()> {
    let mut config = if args.trial { configured.isolated() } else { configured.clone() };
    let staging = if args.to_store { Some(Box::pin(stage(&mut config)).await?) } else { None };
    let config = &config;
    let data_dir = &config.node.data_dir;
    let to = data::store_dir(&config.node.data_dir);
    check_target(config, args.trial).await?;
    let source = Source::open(&Location::parse(&args.from)?, configured).await?;
    std::fs::create_dir_all(data_dir).with_context(|| format!("cannot create the data directory {}", client::display_path(data_dir)))?;
    let live_ledger = Some(configured.privacy.ledger.clone()).filter(|path| args.trial && path.is_file());
    let erasures = erasure::install_ledger(args.ledger.or(live_ledger), config).await?;
    for marker in args.trial.then(|| trial::marker(data_dir)).into_iter().chain([data::restore_marker(data_dir)]) {
        File::create(marker)?.sync_all()?;
    }
    File::open(data_dir)?.sync_all()?;
    let used = used_storage(config).await.context("cannot use the file storage")?;
    let storage = (source.has_files || args.trial).then(|| restore_target(config)).transpose()?;
    let mut report = source.read_files(config, storage.as_ref()).await.context("the store was not restored")?;
    if !args.allow_missing {
        require_all(&report.missing).context("the store was not restored")?;
    }
    let mut identity = None;
    let mut dropped = source.deleted_files();
    if !dropped.is_empty() {
        report.warnings.push(format!("files that were deleted during the backup, and stay deleted: {}", dropped.len()));
    }
    if let Some(storage) = &storage {
        identity = Some(storage.mark().await.context("cannot write to the file storage")?);
        dropped.extend(file_transfer::lost_archives(&source.directory, storage).await?);
    }
    let from = source.directory.clone();
    let store_dir = to.clone();
    let id = tokio::task::spawn_blocking(move || store::embedded::restore_with_storage(&from, &store_dir, identity)).await??;
    if let Some(storage) = used {
        storage.claim(id.0).await.context("cannot write to the file storage; empty the data directory and restore again")?;
        eprintln!("hubbub: the file storage was in use, so deletions wait for up to a minute, or while another installation runs on it");
    }
    std::fs::remove_file(data::restore_marker(data_dir))?;
    File::open(data_dir)?.sync_all()?;
    drop_records(dropped, config).await?;
    let mut into = to.display().to_string();
    if staging.is_some() {
        let has_storage = report.files == 0 || open_storage(config)?.is_some();
        ensure!(has_storage, "the backup includes files; set files.s3_bucket or a shared files.dir, and restore again");
        // The backup's files are verified by now, and one without files is restored apart from its storage.
        Box::pin(copy::transfer(config, config, false)).await?;
        into = data::describe_location(config);
    } else if config.store.backend == Backend::Cql {
        eprintln!("hubbub: nothing was written to {}; to restore into it, pass --to-store", data::describe_location(config));
    }
    super::backup::warn(&report);
    match file_transfer::list_unreferenced(&source.directory, if args.to_store { configured } else { config }).await {
        Ok(None) => {}
        Ok(Some(list)) => eprintln!("hubbub: erasure cannot reach the stored files that this backup does not know; see {}", list.display()),
        Err(error) => eprintln!("hubbub: cannot check the file storage for files that this backup does not know: {error:#}"),
    }
    let note = erasure::restore_note(erasures);
    let kind = if args.trial { " a trial copy" } else { "" };
    let line =
        serde_json::json!({ "installation": id, "into": into, "erasures": erasures, "files": report.files, "missing": report.missing });
    output::print(&match json {
        true => format!("{line}\n"),
        false => format!("restored{kind} into {into}; clients will reload their data (installation {id})\n{note}"),
    });
    Ok(())
}

/// Checks that the shared store is unused, and moves `config` to a temporary data directory. The erasure ledger stays where it is.
async fn stage(config: &mut Config) -> anyhow::Result<Staging> {
    ensure!(config.store.backend != Backend::Embedded, "--to-store needs a database or a store process; set store.backend, or omit it");
    trial::refuse_sharing(&config.node.data_dir)?;
    let records = data::open_records(config).await?;
    let is_unused = StoreIdentity::read(&*records).await?.is_none_or(|(identity, _)| !identity.is_complete());
    ensure!(is_unused, "{} already holds an installation; restore into a new keyspace or store", data::describe_location(config));
    let staging = Staging::new(&config.node.data_dir)?;
    config.privacy.ledger = config.privacy.ledger(&config.node.data_dir).path;
    config.node.data_dir = staging.path();
    Ok(staging)
}

/// Later backups and downloads would otherwise take these files for lost.
async fn drop_records(files: Vec<Uuid>, config: &Config) -> anyhow::Result<()> {
    if files.is_empty() {
        return Ok(());
    }
    let store = data::open_embedded(config, &config.node.data_dir).await?;
    try_join_all(files.into_iter().map(|file| store.delete(FileRecord::key_of(FileId(file))))).await?;
    Ok(tokio::task::spawn_blocking(move || drop(store)).await?)
}

async fn check_target(config: &Config, is_trial: bool) -> anyhow::Result<()> {
    let data_dir = &config.node.data_dir;
    let shown = client::display_path(&config.node.data_dir);
    let is_running = client::connect(data_dir).await.is_ok_and(|running| running.is_some());
    ensure!(!is_running, "a node is running on {shown}; stop it, or restore into another node.data_dir");
    let is_used = |path: PathBuf| std::fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_some());
    // A trial copy must not take over a cluster node's identity, nor a real one the marker of a trial.
    let is_mixed = if is_trial { is_used(crate::app::cluster::folder(data_dir)) } else { config.is_trial() };
    ensure!(!is_used(data::store_dir(data_dir)) && !is_mixed, "{shown} is not empty; restore into a new node.data_dir");
    Ok(())
}
