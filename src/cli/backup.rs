//! `hubbub backup` and `hubbub backup verify`.

use std::fs::{DirBuilder, Permissions};
use std::io::{IsTerminal, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use features::files::Defects;
use hubbub_admin::{AdminCommand, AdminResponse, socket};
use hubbub_backup::{Location, Report, Request, Source, require_all};
use hubbub_config::Config;
use indicatif::{HumanBytes, ProgressBar, ProgressFinish, ProgressStyle};
use tokio::io::AsyncReadExt;
use tokio::net::UnixListener;

use super::connection::{AdminConnection, DataPolicy};
use super::output;

#[derive(Args)]
#[command(subcommand_negates_reqs = true, disable_help_subcommand = true)]
pub struct BackupArgs {
    /// New directory that a running node can write to, s3://BUCKET/PREFIX, or - for a tar archive on standard output
    #[arg(value_name = "DIR", required = true)]
    to: Option<PathBuf>,
    /// Take unchanged files from this earlier backup, on the same file system or in the same bucket
    #[arg(long, value_name = "PREVIOUS")]
    incremental: Option<PathBuf>,
    /// Go on if files are missing or damaged, and list them
    #[arg(long)]
    allow_missing: bool,
    #[command(subcommand)]
    command: Option<BackupCommand>,
}

#[derive(Subcommand)]
enum BackupCommand {
    /// Check every row and file of a backup, without restoring it
    Verify {
        /// Directory, tar file, s3://BUCKET/PREFIX, or - for standard input
        #[arg(value_name = "BACKUP")]
        from: PathBuf,
        /// Succeed even if files are missing or damaged, and list them
        #[arg(long)]
        allow_missing: bool,
    },
}

pub async fn run(args: BackupArgs, config: &Config, json: bool) -> anyhow::Result<()> {
    let to = match (args.to, args.command) {
        (None, Some(BackupCommand::Verify { from, allow_missing })) => {
            return verify(&from, allow_missing || args.allow_missing, config, json).await;
        }
        (Some(to), None) => Location::parse(&to)?,
        _ => bail!("expected either `hubbub backup DIR` or `hubbub backup verify BACKUP`"),
    };
    let is_stream = matches!(to, Location::Stream(_));
    let previous = args.incremental.as_deref().map(Location::parse).transpose()?;
    ensure!(!is_stream || !std::io::stdout().is_terminal(), "`-` writes a tar archive; redirect it to a file or a pipe");
    let request = Request { previous, allow_missing: args.allow_missing, s3: config.backup.clone(), ..Request::new(to.clone()) };
    let connection = AdminConnection::open(config, DataPolicy::MustExist).await?;
    let report = if is_stream { stream(&connection, request, config).await } else { create(&connection, request).await };
    connection.close().await?;
    let report = report?;
    let mut line = serde_json::to_value(&report)?;
    line["to"] = to.to_string().into();
    let mut text = format!("backed up {} rows ({} bytes) to {to}\n", report.rows, report.bytes);
    if json {
        text = format!("{line}\n");
    } else if report.files > 0 {
        let reused = args.incremental.map(|_| format!("; {} came from the previous backup", HumanBytes(report.reused_bytes)));
        text += &format!("files: {}{}\n", report.files, reused.unwrap_or_default());
    }
    warn(&report);
    if is_stream {
        eprint!("{text}")
    } else {
        output::print(&text)
    }
    Ok(())
}

pub async fn create(connection: &AdminConnection, request: Request) -> anyhow::Result<Report> {
    let _spinner = spinner(connection);
    match connection.execute(AdminCommand::CreateBackup(Box::new(request))).await? {
        AdminResponse::BackupReport(report) => Ok(report),
        _ => bail!("unexpected response; the node may run a different version"),
    }
}

/// Receives the archive on a socket beside the admin socket, whose private directory protects both.
async fn stream(connection: &AdminConnection, request: Request, config: &Config) -> anyhow::Result<Report> {
    let directory = std::path::absolute(socket::path(&config.node.data_dir).with_file_name(""))?;
    DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
    let listener = tempfile::Builder::new().prefix("").make_in(&directory, |path| UnixListener::bind(path));
    let listener = listener.with_context(|| format!("cannot create a socket in {}", directory.display()))?;
    // The node's user must be able to connect if this command runs as root.
    std::fs::set_permissions(listener.path(), Permissions::from_mode(0o666))?;
    let copy = async {
        let mut archive = listener.as_file().accept().await?.0;
        let mut buffer = vec![0; 1 << 20];
        while let length @ 1.. = archive.read(&mut buffer).await? {
            std::io::stdout().write_all(&buffer[..length]).context("cannot write the archive")?;
        }
        std::io::stdout().flush().context("cannot write the archive")
    };
    Ok(tokio::try_join!(create(connection, Request { to: Location::Stream(listener.path().to_owned()), ..request }), copy)?.0)
}

async fn verify(from: &Path, allow_missing: bool, config: &Config, json: bool) -> anyhow::Result<()> {
    let report = Source::open(&Location::parse(from)?, config).await?.read_files(config, None).await?;
    if !allow_missing {
        require_all(&report.missing)?;
    }
    warn(&report);
    output::print(&match json {
        true => format!("{}\n", serde_json::to_string(&report)?),
        false => format!("verified {} rows and {} files ({})\n", report.rows, report.files, HumanBytes(report.bytes)),
    });
    Ok(())
}

pub fn warn(report: &Report) {
    report.warnings.iter().for_each(|warning| eprintln!("hubbub: {warning}"));
    list(&report.missing);
}

pub fn list(missing: &Defects) {
    missing.iter().for_each(|(file, defect)| eprintln!("hubbub: file {file} is {defect}"));
}

/// An offline command shows the progress of the work itself.
pub fn spinner(connection: &AdminConnection) -> Option<ProgressBar> {
    let AdminConnection::Online(_) = connection else { return None };
    let style = ProgressStyle::with_template("{spinner} {elapsed}; the server logs its progress").ok()?;
    let spinner = ProgressBar::new_spinner().with_style(style).with_finish(ProgressFinish::AndClear);
    spinner.enable_steady_tick(Duration::from_millis(200));
    Some(spinner)
}
