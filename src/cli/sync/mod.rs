//! `hubbub files sync`: keeps a directory and a room's folder in step through the public API.
//!
//! Each pass compares both sides with the state of the last sync. The process can be killed at any point: stale state leads to a
//! comparison of content, and a local file is moved aside before it is replaced or deleted.

mod api;
mod args;
mod directory;
mod engine;
mod ignore;
mod login_file;
mod plan;
mod prompt;
mod pull;
mod push;
mod report;
mod scan;
mod sign_in;
mod state;
mod target;
mod watch;

use anyhow::{anyhow, ensure};
use tokio::signal::unix::{SignalKind, signal};

pub use args::FilesCommand;
use directory::Directory;
use engine::Engine;
use plan::Missing;
use report::Report;
use state::State;

pub async fn run(FilesCommand::Sync(args): FilesCommand, json: bool) -> anyhow::Result<()> {
    let (server, room) = target::parse(&args.room, args.url.as_deref())?;
    let directory = Directory::open(&args.dir)?;
    let mut state = State::load(&directory)?;
    let (api, rooms) = sign_in::connect(&args, server, &directory).await?;
    let room = target::find_room(&rooms, &room, state.room)?;
    let bound = *state.room.get_or_insert(room);
    ensure!(bound == room, "{} is synced with another room ({bound}); choose another directory", args.dir.display());
    let missing = match (args.allow_mass_delete, args.restore_missing) {
        (true, _) => Missing::Delete,
        (_, true) => Missing::Restore,
        _ => Missing::DeleteUnlessMost,
    };
    let mut engine = Engine {
        api,
        room,
        directory,
        ignore: ignore::Ignore::default(),
        state,
        report: Report::new(json),
        missing,
        is_watching: args.watch,
    };
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let stopped = || if args.watch { Ok(()) } else { Err(anyhow!("interrupted; run the same command again to continue")) };
    let result = tokio::select! {
        result = work(&mut engine) => result,
        _ = terminate.recv() => stopped(),
        _ = interrupt.recv() => stopped(),
    };
    result.and(engine.state.save(&engine.directory))
}

async fn work(engine: &mut Engine) -> anyhow::Result<()> {
    if engine.is_watching {
        return watch::run(engine).await;
    }
    let failed = engine.sync().await?.failures.len();
    ensure!(failed == 0, "paths that could not be synced: {failed}");
    Ok(())
}
