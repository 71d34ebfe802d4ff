//! `hubbub store repair`, `store resume` and `room repair`: bring a store or room that lost data back into service, and say what is lost.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::node::{RepairRequest, RepairStatus};
use actors::recovery::{RepairReport, ResumeOptions, ResumeWork, Resumed, Resumption};
use anyhow::{Context, bail, ensure};
use hubbub_admin::{AdminCommand, client};
use hubbub_config::{Backend, Config};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use schema::RoomId;
use serde_json::json;
use store::cql::SalvagedJournal;
use store::embedded::Repair;
use store::encryption::Encrypted;
use store::identity::StoreIdentity;
use store::recovery::{LostEvents, on_all_replicas};
use store::{Cql, Journal};
use uuid::Uuid;

use super::connection::AdminConnection;
use super::{invitations, output};
use crate::storage::binding::claim;
use crate::storage::file_transfer::claim_storage;
use crate::storage::{backend, data, location};

/// What a resumption cannot detect.
const UNDETECTED: [&str; 4] = [
    "events that reached no table, including removals of members and deletions; repeat those made since the snapshot began",
    "changes to accounts, sign-ins, keys, moderation, files, documents and jobs during the snapshot, which may be partly applied",
    "unfinished clean-up after a room was deleted or a user left a workspace during the snapshot",
    "thread counts and notifications that lack messages sent during the snapshot",
];
/// In the data directory.
const CHECKPOINT_FILE: &str = "resume.checkpoint";
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(2);
/// Between two lines of progress, when there is no terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
const NEWEST_WRITES: &str = "the newest events of any room may be lost as well";

pub async fn repair(config: &Config, is_dry_run: bool, json: bool) -> anyhow::Result<()> {
    let folder = location::store_dir(&config.node.data_dir);
    let shown = client::display_path(&config.node.data_dir);
    ensure!(folder.exists(), "there is no embedded store in {shown}; set node.data_dir (HUBBUB_NODE_DATA_DIR)");
    let settings = backend::embedded_settings(config);
    let master = config.encryption.master_key()?;
    let report = tokio::task::spawn_blocking(move || store::embedded::repair(&folder, &settings, master.as_ref(), is_dry_run)).await??;
    if let Some(installation) = report.installation.filter(|_| !is_dry_run) {
        claim_storage(config, installation).await;
    }
    if !json {
        output::print(&describe(&report, is_dry_run));
        return Ok(());
    }
    let lost_blocks: Vec<_> = report.lost_blocks.iter().map(|(slot, blocks)| json!({ "slot": slot, "blocks": blocks })).collect();
    let line = json!({
        "dry_run": is_dry_run,
        "damage": report.damage,
        "lossy": report.is_lossy,
        "uncertain": report.is_uncertain,
        "kept_blocks": report.kept_blocks,
        "lost_blocks": lost_blocks,
        "lost_events": report.lost_events,
        "kept_files": report.kept_files,
        "installation": report.installation,
    });
    output::print(&format!("{line}\n"));
    Ok(())
}

fn describe(report: &Repair, is_dry_run: bool) -> String {
    let Some(damage) = &report.damage else { return "the journal is intact; nothing was changed\n".into() };
    let mut lines = vec![damage.clone(), format!("intact journal blocks that are not in history yet: {}", report.kept_blocks)];
    lines.extend(report.lost_blocks.iter().map(|(slot, blocks)| format!("lost journal blocks of slot {}: {blocks}", slot.0)));
    lines.extend(report.lost_events.iter().map(describe_lost));
    lines.extend(report.is_uncertain.then(|| NEWEST_WRITES.to_owned()));
    lines.extend((!report.is_lossy).then(|| "no event is lost".to_owned()));
    lines.extend(report.kept_files.as_ref().map(|folder| format!("the damaged files are kept in {}", folder.display())));
    lines.push(match report.installation {
        _ if is_dry_run => "nothing was changed; run the command without --dry-run to repair the store".into(),
        Some(id) => format!("repaired; clients will reload their data (installation {id})"),
        None => "repaired".into(),
    });
    lines.join("\n") + "\n"
}

fn describe_lost(LostEvents { room, first, last }: &LostEvents) -> String {
    let seqs = if first == last { format!("seq {first}") } else { format!("seqs {first} to {last}") };
    let creation = if *first == 1 { "; the room is created again, so check its name and members" } else { "" };
    format!("lost in room {room}: {seqs}{creation}")
}

fn describe_uncertain_members(room: &RoomId) -> String {
    format!("check the members of room {room}: a lost event changed them")
}

fn progress_bar() -> anyhow::Result<ProgressBar> {
    let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} {elapsed}")?;
    Ok(ProgressBar::new(0).with_style(style).with_finish(ProgressFinish::AndClear))
}

pub async fn resume(config: &Config, is_full: bool, json: bool) -> anyhow::Result<()> {
    let shown = client::display_path(&config.node.data_dir);
    let has_store = location::embedded_store_dir(config).is_none_or(|folder| folder.exists());
    ensure!(has_store, "there is no embedded store in {shown}; run the command with a node's configuration");
    let opened = data::open(config).await?;
    let checkpoint = config.node.data_dir.join(CHECKPOINT_FILE);
    if checkpoint.exists() {
        eprintln!("found {}; if you have loaded any table since the last attempt, stop and delete this file", checkpoint.display());
    }
    let options = ResumeOptions { is_full, checkpoint: Some(&checkpoint), checkpoint_interval: CHECKPOINT_INTERVAL };
    let resumed = resume_opened(config, &opened, options).await;
    // Closing an embedded store blocks.
    tokio::task::spawn_blocking(move || drop(opened)).await?;
    let (Resumed { installation, lost_events, uncertain_members }, work) = resumed?;
    let ResumeWork { skipped_rooms, rebuilt_rooms, is_continued } = work;
    claim_storage(config, installation).await;
    let mut lines: Vec<String> = lost_events.iter().map(describe_lost).collect();
    lines.extend(uncertain_members.iter().map(describe_uncertain_members));
    lines.extend(is_continued.then(|| "continued an interrupted run".to_owned()));
    lines.push(format!("rooms rebuilt: {rebuilt_rooms}; skipped because their tables agree: {skipped_rooms}"));
    lines.push(NEWEST_WRITES.into());
    lines.extend(UNDETECTED.map(|what| format!("cannot detect: {what}")));
    lines.push(format!("start the nodes; clients will reload their data (installation {installation})"));
    let line = json!({
        "lost_events": lost_events,
        "uncertain_members": uncertain_members,
        "rebuilt_rooms": rebuilt_rooms,
        "skipped_rooms": skipped_rooms,
        "continued": is_continued,
        "undetected": UNDETECTED,
        "installation": installation,
    });
    output::print(&if json { format!("{line}\n") } else { lines.join("\n") + "\n" });
    Ok(())
}

async fn resume_opened(config: &Config, opened: &data::Opened, options: ResumeOptions<'_>) -> anyhow::Result<(Resumed, ResumeWork)> {
    // The first steps halt the installation and fence every journal. An embedded store is locked instead.
    if config.store.backend != Backend::Embedded
        && let Some((identity, _)) = StoreIdentity::read(&*opened.records).await?
        && let Err(error) = claim::ensure_stopped(&identity).await
    {
        bail!("{error}, or run `hubbub store release --force` if this store is a clone of the one that they serve");
    }
    let mut journal: Arc<dyn Journal> = opened.journal.clone();
    if config.store.backend == Backend::Cql {
        journal = Arc::new(SalvagedJournal::open(Cql::open(&config.cql.settings(config.store.call_ms)).await?).await?);
        if let Some(keys) = &opened.keys {
            journal = Arc::new(Encrypted::new(journal, keys.clone()));
        }
    }
    let epoch = (data::highest_grant(&*journal, opened.slots).await? + 1) << 16;
    let bar = progress_bar()?;
    let printed = Cell::new(Instant::now());
    let on_progress = &|step: &'static str, done: usize, total: usize| {
        let is_last = done == total && bar.position() != done as u64;
        if bar.is_hidden() && (bar.message() != step || is_last || printed.get().elapsed() >= PROGRESS_INTERVAL) {
            eprintln!("{step}: {done} of {total}");
            printed.set(Instant::now());
        }
        bar.set_message(step);
        bar.set_length(total as u64);
        bar.set_position(done as u64);
    };
    let resumption =
        Resumption { journal: &*journal, records: &*opened.records, epoch, keeps_edit_history: config.privacy.edit_history, on_progress };
    // The replicas of a snapshot have different ages too, so a quorum can lack a row.
    match on_all_replicas(resumption.run_with(options)).await {
        Err(error @ store::Error::Unknown(_)) => {
            Err(error).context("cannot finish; check that every store node is up, and run the command again to continue")
        }
        resumed => Ok(resumed?),
    }
}

pub async fn repair_room(connection: &AdminConnection, room: RoomId, is_dry_run: bool, json: bool) -> anyhow::Result<()> {
    let request = RepairRequest { room, id: Uuid::now_v7(), is_dry_run };
    let bar = progress_bar()?.with_message("reading history");
    let (report, unlisted_ranges) = loop {
        match invitations::execute(connection, AdminCommand::RepairRoom(request)).await? {
            RepairStatus::Running { checked, events } => {
                bar.set_length(events);
                bar.set_position(checked);
            }
            RepairStatus::Done { report, unlisted_ranges } => break (report, unlisted_ranges),
            RepairStatus::Failed { reason } => bail!("cannot repair room {room}: {reason}"),
        }
    };
    bar.finish_and_clear();
    let mut line = json!(report);
    line["dry_run"] = json!(is_dry_run);
    line["unlisted_ranges"] = json!(unlisted_ranges);
    output::print(&if json { format!("{line}\n") } else { describe_room(request, &report, unlisted_ranges) });
    Ok(())
}

fn describe_room(request: RepairRequest, report: &RepairReport, unlisted_ranges: usize) -> String {
    if *report == RepairReport::default() {
        return "the room's history, members and settings are complete\n".into();
    }
    let mut lines = vec![
        format!("missing events that have a copy: {}", report.recovered_events),
        format!("other missing or outdated rows: {}", report.restored_rows),
    ];
    lines.extend(report.lost_events.iter().map(describe_lost));
    lines.extend(
        (unlisted_ranges > 0).then(|| format!("{unlisted_ranges} more ranges are lost; the room's owner logs all that it replaces")),
    );
    lines.extend(report.has_uncertain_members.then(|| describe_uncertain_members(&request.room)));
    lines.push(match report.restored_rows {
        _ if request.is_dry_run => "nothing was changed; run the command without --dry-run to repair the room".into(),
        0 => "repaired".into(),
        _ => "repaired; nodes may have cached the room's members and settings, so restart them one at a time".into(),
    });
    lines.join("\n") + "\n"
}
