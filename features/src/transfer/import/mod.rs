//! Runs one import: a blocking reader sends items, and this task applies them in order.

mod annotations;
mod authors;
pub(super) mod batch;
mod content;
mod download;
mod earlier_messages;
mod finish;
pub(crate) mod ids;
mod index;
mod links;
mod messages;
pub(super) mod open_targets;
mod pictures;
mod repair;
mod rooms;
mod run;
mod slack_links;
pub(crate) mod target;
mod workspace_choice;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow, bail};
use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::ImportCursor;
use schema::rest::RunningImport;
use schema::{ErrorCode, RoomId, RoomKind};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::context::Context;
use super::model::{File, Item};
use super::read::{Export, Format, Source};
use super::report::{Options, Report};
use super::running;
use crate::transfer::skips;
use messages::Writer;
use run::Run;

const PROGRESS_EVERY: Duration = Duration::from_millis(300);
const PROBLEMS_MAX: usize = 100;
/// Items are handed over in groups, because each hand-over may wake a thread.
const GROUP_ITEMS: usize = 256;
/// Groups that the reader may be ahead.
const READ_AHEAD: usize = 2;

pub enum Input {
    Path(PathBuf),
    Upload(std::fs::File),
}

/// Sends progress while it runs, and returns the final report.
pub async fn run(cx: &Context, public_url: &str, input: Input, options: Options, progress: &mpsc::Sender<io::Result<Bytes>>) -> Report {
    let mut report = Report { id: uuid::Uuid::now_v7().to_string(), ..Report::default() };
    let latest = Mutex::new(report.clone());
    let stop = CancellationToken::new();
    // History is the only record of an import, so it can be dropped at any point.
    let work = async {
        let result = stop.run_until_cancelled(Box::pin(import(cx, public_url, input, &options, &mut report, &latest))).await;
        stop.cancel();
        result.unwrap_or_else(|| Err(anyhow!("the import was cancelled; run it again to continue")))
    };
    let (result, ()) = futures_util::future::join(work, publish(cx, &options, &latest, progress, &stop)).await;
    let _ = running::remove(&cx.host, &report.id).await;
    tracing::info!(messages = report.messages, existing = report.existing, complete = result.is_ok(), options.dry_run, "import ended");
    Report { done: true, percent: 100, error: result.err().map(|error| format!("{error:#}")), ..report }
}

/// Reports progress to the caller and the cluster until `stop`, which it also sets if the import is cancelled.
async fn publish(
    cx: &Context,
    options: &Options,
    latest: &Mutex<Report>,
    progress: &mpsc::Sender<io::Result<Bytes>>,
    stop: &CancellationToken,
) {
    let started_at = crate::now_ms();
    while tokio::time::timeout(PROGRESS_EVERY, stop.cancelled()).await.is_err() {
        let report = latest.lock().clone();
        let line = report.line();
        let messages = report.messages + report.existing;
        let Report { id, format, percent, .. } = report;
        let import = RunningImport { id, started_at, format, percent, messages, dry_run: options.dry_run, cancelled: false };
        if running::heartbeat(&cx.host, import).await.unwrap_or(false) {
            stop.cancel();
        }
        let _ = progress.try_send(Ok(line));
    }
}

async fn import(
    cx: &Context,
    public_url: &str,
    input: Input,
    options: &Options,
    report: &mut Report,
    latest: &Mutex<Report>,
) -> anyhow::Result<()> {
    let owner = match &options.owner {
        Some(name) => Some(authors::existing(cx, name).await?),
        None => None,
    };
    let authors = authors::Authors::new(cx, options).await?;
    let export = detect(input, options.clone()).await?;
    let format = export.format;
    let work = export.work().max(1);
    report.format = format.name().into();
    latest.lock().clone_from(report);
    require_storage(cx, &export, options).await?;
    if let Some(room) = &options.room {
        refuse_room_id(cx, room, options).await?;
        report.room = ids::channel(options.workspace.as_deref().unwrap_or("imported"), room);
    }
    let links = links::Links::new(cx, public_url);
    let mut run = Run { cx, options, format, source: export.source.clone(), owner, authors, links, workspace: None, report };
    let (sender, mut receiver) = mpsc::channel(READ_AHEAD);
    let reader_options = options.clone();
    let scratch_dir = cx.scratch_dir.clone();
    let reader =
        spawn_blocking(move || anyhow::Ok((send_items(export.clone(), &reader_options, &scratch_dir, &sender)?, export.pictures()?)));
    let mut writer = None;
    let mut published = Instant::now();
    while let Some(items) = receiver.recv().await {
        for item in items {
            apply(&mut run, &mut writer, item).await?;
            if published.elapsed() > PROGRESS_EVERY / 2 {
                run.report.percent = (run.source.consumed.load(Ordering::Relaxed) * 100 / work).min(99);
                latest.lock().clone_from(run.report);
                published = Instant::now();
            }
        }
    }
    if let Some(writer) = writer {
        writer.finish(&mut run).await?;
    }
    let (lines, pictures) = reader.await??;
    run.report.lines = lines;
    Box::pin(links::edit_deferred(&mut run)).await?;
    Box::pin(pictures::fetch_all(&mut run, pictures)).await;
    run.authors.unused_mappings().for_each(|name| run.report.skip(&format!("mapping of {name:?}, who has nothing new in the export"), ""));
    run.report.authors = run.authors.reports;
    Ok(())
}

/// `--room` names a new channel. Somebody who gives an id expects the history to stay in that room.
async fn refuse_room_id(cx: &Context, name: &str, options: &Options) -> anyhow::Result<()> {
    if let Ok(room) = name.trim().parse::<RoomId>()
        && !options.private
        && cx.host.room(room).await?.is_some()
    {
        bail!(
            "nothing was imported: --room takes the name of a new channel, but {room} is the ID of an existing room. \
             To add history to that room, use POST /v1/server/messages/batch; for a private channel of this name, add --private"
        );
    }
    Ok(())
}

/// Returns what `Export::read` does. The items before an error are sent too.
fn send_items(export: Export, options: &Options, scratch_dir: &Path, sender: &mpsc::Sender<Vec<Item>>) -> anyhow::Result<u64> {
    let send = |items: Vec<Item>| sender.blocking_send(items).map_err(|_| anyhow!("the import has stopped"));
    let mut group = Vec::new();
    let lines = export.read(options, scratch_dir, &mut |item| {
        group.push(item);
        if group.len() < GROUP_ITEMS { Ok(()) } else { send(std::mem::take(&mut group)) }
    });
    send(group)?;
    lines
}

/// Without usable file storage, reads ahead to the first file, so that the import stops before it has written anything.
async fn require_storage(cx: &Context, export: &Export, options: &Options) -> anyhow::Result<()> {
    let Err(error) = cx.files.require_storage().await else { return Ok(()) };
    let advice = match error.code {
        ErrorCode::Forbidden if options.skip_bad => return Ok(()),
        ErrorCode::Forbidden => ". To leave the files out for now, add --skip-bad",
        _ => "",
    };
    let export = export.clone();
    let options = options.clone();
    let scratch_dir = cx.scratch_dir.clone();
    let read = move || {
        let source = export.source.clone();
        let mut has_files = false;
        let consumed = source.consumed.load(Ordering::Relaxed);
        let is_stored =
            |file: &File| file.path.as_ref().is_some_and(|path| source.size(path).is_some()) || options.fetch_files && file.url.is_some();
        // The import itself reports an unreadable export.
        let _ = export.read(&options, &scratch_dir, &mut |item| {
            has_files |= matches!(item, Item::Message(message) if message.files.iter().any(is_stored));
            if has_files { Err(anyhow!("found a file")) } else { Ok(()) }
        });
        source.consumed.store(consumed, Ordering::Relaxed);
        has_files
    };
    if spawn_blocking(read).await? {
        bail!("nothing was imported: the export has files, but {}{advice}", error.message);
    }
    Ok(())
}

async fn detect(input: Input, options: Options) -> anyhow::Result<Export> {
    let detect = move || match input {
        Input::Path(path) => Export::detect(Source::open(&path).with_context(|| format!("cannot read {}", path.display()))?, &options),
        Input::Upload(file) => Export::detect(Source::of_file(file)?, &options),
    };
    spawn_blocking(detect).await?
}

async fn apply(run: &mut Run<'_>, writer: &mut Option<Writer>, item: Item) -> anyhow::Result<()> {
    match item {
        Item::Version(_) => {}
        Item::Namespace(namespace) => run.authors.namespace = Some(namespace),
        Item::Author(author) => run.authors.declare(author).await?,
        Item::Skipped(reason) => run.report.skip(reason, ""),
        Item::Omitted { reason, example } => run.report.skip(&reason, &example),
        Item::Room(room) => {
            if let Some(previous) = writer.take() {
                previous.finish(run).await?;
            }
            if room.kind == RoomKind::Workspace {
                run.open_workspace(room).await?;
            } else if let Some(target) = run.open_room(&room).await? {
                (run.report.room, run.report.rooms) = (target.id, run.report.rooms + 1);
                run.links.add_room(&run.authors.workspace, &room, target.id);
                *writer = Some(Writer::new(room, target));
            }
        }
        Item::Message(message) => match writer {
            Some(writer) => writer.add(run, *message).await?,
            None => run.report.skip(skips::DELETED_CHANNEL, &run::describe(&message)),
        },
        Item::EarlierNames(names) => {
            let Some(writer) = writer.as_mut().filter(|writer| writer.target.released.has_erased()) else { return Ok(()) };
            for name in names {
                if run.cx.host.records().get(ImportCursor::key_of(&name)).await?.is_some() {
                    writer.target.released.imports.push(name);
                }
            }
        }
        Item::Invalid(problem) if run.options.skip_bad => {
            run.report.bad += 1;
            run.report.problems.push(problem);
            run.report.problems.truncate(PROBLEMS_MAX);
        }
        Item::Invalid(problem) => {
            if let Some(writer) = writer {
                writer.flush(run).await?;
            }
            let (what, state) = match run.format {
                Format::Lines => ("line", format!("earlier lines were imported into room {}", run.report.room)),
                _ => ("entry", "earlier entries were imported".to_owned()),
            };
            let state = if run.options.dry_run || run.report.rooms == 0 { "nothing was imported" } else { &state };
            bail!("{problem}; {state}. Fix the {what} or add --skip-bad, then run the command again");
        }
    }
    Ok(())
}
