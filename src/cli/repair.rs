//! `hubbub store repair` and `hubbub store resume`: bring a store that lost data back into service, and say what is lost.

use anyhow::ensure;
use indicatif::ProgressBar;
use serde_json::json;
use store::embedded::Repair;
use store::recovery::LostEvents;

use super::output;
use crate::admin::client;
use crate::app::data;
use crate::config::Config;

const NEWEST_WRITES: &str = "the newest events of any room may be lost as well";

pub async fn repair(config: &Config, is_dry_run: bool, json: bool) -> anyhow::Result<()> {
    let folder = data::store_dir(&config.node.data_dir);
    let shown = client::display_path(&config.node.data_dir);
    ensure!(folder.exists(), "there is no embedded store in {shown}; set node.data_dir (HUBBUB_NODE_DATA_DIR)");
    let settings = data::embedded_settings(config);
    let master = config.encryption.master_key()?;
    let report = tokio::task::spawn_blocking(move || store::embedded::repair(&folder, &settings, master.as_ref(), is_dry_run)).await??;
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

pub async fn resume(config: &Config, json: bool) -> anyhow::Result<()> {
    let shown = client::display_path(&config.node.data_dir);
    let has_store = data::embedded_store_dir(config).is_none_or(|folder| folder.exists());
    ensure!(has_store, "there is no embedded store in {shown}; run the command with a node's configuration");
    let opened = data::open(config).await?;
    let epoch = (data::highest_grant(&*opened.journal, opened.slots).await? + 1) << 16;
    let bar = ProgressBar::new(opened.slots.into());
    let resumed = actors::history::project::resume(&*opened.journal, &*opened.records, epoch, || bar.inc(1)).await;
    bar.finish_and_clear();
    // Closing an embedded store blocks.
    tokio::task::spawn_blocking(move || drop(opened)).await?;
    let resumed = resumed?;
    let mut lines: Vec<String> = resumed.lost_events.iter().map(describe_lost).collect();
    lines.push(NEWEST_WRITES.into());
    lines.push(format!("start the nodes; clients will reload their data (installation {})", resumed.installation));
    let line = json!({ "lost_events": resumed.lost_events, "installation": resumed.installation });
    output::print(&if json { format!("{line}\n") } else { lines.join("\n") + "\n" });
    Ok(())
}
