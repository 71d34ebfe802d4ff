//! `hubbub import`: hands the path to the node, and shows its progress and summary.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use features::transfer::{Options, Report};
use hubbub_admin::client;
use hubbub_admin::transfer::TransferCommand;
use hubbub_config::Config;
use indicatif::{ProgressBar, ProgressStyle};
use schema::ErrorCode;

use super::connection::{AdminConnection, DataPolicy};
use super::import_actions::Actions;
use super::output;

/// A summary names this many unread fields. Real exports have dozens, which would hide everything else.
const FIELDS_LISTED_MAX: usize = 5;

#[derive(Args)]
pub struct ImportArgs {
    /// The export: a zip, a folder, or a JSON or JSON Lines file, optionally gzip-compressed
    #[arg(required_unless_present = "action", conflicts_with = "action")]
    file: Option<PathBuf>,
    /// Channel name, for JSON Lines; only a channel created by an earlier import is reused
    #[arg(long)]
    room: Option<String>,
    /// Workspace name, instead of the one in the export, or the ID of an existing workspace; for JSON Lines the default is `imported`
    #[arg(long)]
    workspace: Option<String>,
    /// Create the workspace even if another one has its name
    #[arg(long)]
    new_workspace: bool,
    /// Existing user who owns the workspace; by default the placeholder `importer`
    #[arg(long, value_name = "USERNAME")]
    owner: Option<String>,
    /// Give an author's history to an existing account; may be repeated
    #[arg(long, value_name = "AUTHOR=USERNAME")]
    map: Vec<String>,
    /// Count what would be imported and list the authors; import nothing
    #[arg(long)]
    dry_run: bool,
    /// Download files and profile pictures that the export only links to
    #[arg(long)]
    fetch_files: bool,
    /// Make all new channels private, even those that were public
    #[arg(long)]
    private: bool,
    /// Make new channels public if the export does not say who could read them, as with Discord and JSON Lines
    #[arg(long, conflicts_with = "private")]
    public: bool,
    /// Report and skip invalid lines instead of stopping at the first
    #[arg(long)]
    skip_bad: bool,
    #[command(flatten)]
    actions: Actions,
}

pub async fn run(args: ImportArgs, config: &Config, json: bool) -> anyhow::Result<()> {
    let ImportArgs { file, room, workspace, new_workspace, owner, map, dry_run, fetch_files, private, public, skip_bad, actions } = args;
    let Some(file) = file else { return actions.run(config, json).await };
    let options = Options { workspace, new_workspace, room, owner, map: map.join("\n"), dry_run, fetch_files, private, public, skip_bad };
    let path = file.canonicalize().with_context(|| format!("cannot read {}", file.display()))?;
    ensure!(path.is_file() || path.is_dir(), "cannot read {}: not a file or folder", file.display());
    let connection = AdminConnection::open_for_transfers(config, DataPolicy::CreateIfMissing).await?;
    let report = match import(&connection, &path, &options).await {
        Err(error) if matches!(error.downcast_ref::<client::Error>(), Some(client::Error::Refused(refused)) if refused.code == ErrorCode::NotFound) =>
        {
            ensure!(path.is_file(), "{error}; zip the folder, or move it where the node's user can read it");
            // A service usually cannot read the operator's home directory. The data directory is private.
            let copy = tempfile::NamedTempFile::with_prefix_in("import-", std::path::absolute(&config.node.data_dir)?)?;
            fs::copy(&path, &copy).with_context(|| format!("cannot copy {} to the data directory", file.display()))?;
            fs::set_permissions(&copy, Permissions::from_mode(0o644))?;
            import(&connection, copy.path(), &options).await
        }
        report => report,
    };
    connection.close().await?;
    let report = report?;
    report.problems.iter().for_each(|problem| eprintln!("hubbub: {problem}; skipped"));
    if let Some(error) = report.error {
        bail!(error);
    }
    output::print(&if json { format!("{}\n", serde_json::to_string(&report)?) } else { summary(&report, dry_run) });
    Ok(())
}

async fn import(connection: &AdminConnection, path: &Path, options: &Options) -> anyhow::Result<Report> {
    let command = TransferCommand::Import { path: path.to_owned(), inode: path.metadata()?.ino(), options: options.clone() };
    let bar = ProgressBar::new(100).with_style(ProgressStyle::with_template("{bar:40} {percent:>3} %  {msg}  {eta} left")?);
    let mut report = Report::default();
    connection
        .transfer(command, |line| {
            report = serde_json::from_slice(line)?;
            bar.set_position(report.percent);
            bar.set_message(format!("{} messages", report.messages + report.existing));
            Ok(())
        })
        .await?;
    bar.finish_and_clear();
    ensure!(report.done, "the import was interrupted; run the command again");
    Ok(report)
}

fn summary(report: &Report, dry_run: bool) -> String {
    let Report { format, room, rooms, messages, existing, repaired, reactions, pins, files, lines, bad, .. } = report;
    if *rooms == 0 && report.skipped.is_empty() {
        return "the file has no valid lines; nothing was imported\n".to_owned();
    }
    let mut text = match lines {
        _ if dry_run => format!("{format}: dry run, nothing was imported\n"),
        0 => format!("{format}: import complete, {bad} invalid entries\n"),
        _ => format!("{lines} lines read, {bad} invalid; the rest are in room {room}\n"),
    };
    let line = |label: &str, reason: &String, count: u64| {
        let example = report.examples.get(reason).filter(|example| !example.is_empty());
        let example = example.map(|example| format!("{:13}such as: {example}\n", "")).unwrap_or_default();
        format!("{count:>9}  {label}: {reason}\n{example}")
    };
    let losses = report.losses();
    text.extend(losses.iter().map(|reason| line("lost", reason, report.skipped[*reason])));
    let counts = [
        ("rooms", rooms),
        ("new messages", messages),
        ("already imported", existing),
        ("corrected", repaired),
        ("reactions", reactions),
        ("pins", pins),
        ("files", files),
    ];
    text.extend(counts.iter().filter(|(_, count)| **count > 0).map(|(what, count)| format!("{count:>9}  {what}\n")));
    text.extend(report.warnings.iter().map(|(reason, count)| line("warning", reason, *count)));
    let skipped = report.skipped.iter().filter(|(reason, _)| !losses.contains(reason));
    let (fields, others): (Vec<_>, Vec<_>) = skipped.partition(|(reason, _)| reason.contains(features::transfer::skips::FIELD));
    text.extend(others.into_iter().map(|(reason, count)| line("skipped", reason, *count)));
    if fields.len() > FIELDS_LISTED_MAX {
        let count: u64 = fields.iter().map(|(_, count)| **count).sum();
        text += &format!("{count:>9}  skipped: values of {} other fields; --json lists them\n", fields.len());
    } else {
        text.extend(fields.into_iter().map(|(reason, count)| line("skipped", reason, *count)));
    }
    for author in report.authors.iter().filter(|_| dry_run) {
        text += &format!("author {:?} (id {:?}): {}\n", author.name, author.key, author.username.as_deref().unwrap_or("new placeholder"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_leads_with_losses_and_folds_many_fields() {
        let fields = (0..=FIELDS_LISTED_MAX).map(|number| format!("message field `f{number}`"));
        let reasons = fields.chain(["system notice", "file: damaged", "message with text that was left out"].map(String::from));
        let report = Report { rooms: 1, skipped: reasons.map(|reason| (reason, 2)).collect(), ..Report::default() };
        let text = summary(&report, false);
        let expected = [
            "2  lost: file: damaged",
            "2  lost: message with text that was left out",
            "1  rooms",
            "2  skipped: system notice",
            "12  skipped: values of 6 other fields; --json lists them",
        ];
        assert_eq!(text.lines().skip(1).map(str::trim).collect::<Vec<_>>(), expected);
    }
}
