//! Saves the progress of a resumption in a file, so that the next attempt continues from there.
//!
//! Invariant: a file counts only while the store has its receipt, a row that is written with the work that the file records. Restoring
//! a snapshot removes that row or sets it back, and a finished resumption leaves it behind with the old installation ID.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::Path;
use std::time::Duration;

use schema::record::{Key, Table};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{InstallationId, RoomId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use store::recovery::LostEvents;
use store::{Barrier, Error, Records, retry_bulk};
use tokio::time::Instant;
use uuid::Uuid;

use super::ResumeOptions;
use super::survey::Extent;

/// The time until the next checkpoint is this multiple of what the last one took.
const WORK_PER_SAVE: u32 = 10;
const INTERVAL_MAX: Duration = Duration::from_secs(600);
const ITEMS_PER_FRAME: usize = 1_024;

/// What remains to be done once the journals are replayed, and what has been found so far.
#[derive(Default)]
pub struct Progress {
    pub surveyed_tables: usize,
    pub has_scanned_history: bool,
    /// The rooms that are not finished.
    pub rooms: BTreeMap<RoomId, Extent>,
    pub skipped_rooms: usize,
    pub rebuilt_rooms: usize,
    pub lost_events: Vec<LostEvents>,
    pub uncertain_members: Vec<RoomId>,
}

#[derive(Serialize, Deserialize)]
struct Header {
    release: String,
    run: Uuid,
    number: u64,
    is_full: bool,
    surveyed_tables: usize,
    has_scanned_history: bool,
    skipped_rooms: usize,
    rebuilt_rooms: usize,
}

pub(crate) struct Checkpoints<'a> {
    records: &'a dyn Records,
    options: ResumeOptions<'a>,
    receipt: Key,
    /// The receipt's value, which all attempts that continue one another share.
    run: Uuid,
    /// The receipt's stamp, which counts the checkpoints.
    number: u64,
    /// Covers the writes since the last checkpoint.
    barrier: Option<Barrier<'a>>,
    due: Instant,
    /// Whether the file belongs to this run. Another run's file may stay, as in a read-only directory.
    owns_file: bool,
}

impl<'a> Checkpoints<'a> {
    /// Also returns the progress of an interrupted attempt on the same data. It must be called before the writes that it is to cover.
    pub async fn open(
        records: &'a dyn Records,
        installation: InstallationId,
        options: ResumeOptions<'a>,
    ) -> Result<(Self, Option<Progress>), Error> {
        let receipt = Key::new(Table::Watermarks, &[b"resume", installation.as_bytes()], &[]);
        let stored = retry_bulk(|| records.get(receipt.clone())).await?;
        let number = stored.as_ref().map_or(0, |row| row.stamp);
        let run = stored.and_then(|row| Uuid::from_slice(&row.value).ok());
        // The receipt is written first, so an interruption can leave it one ahead.
        let belongs = |header: &Header| {
            Some(header.run) == run
                && (header.number..=header.number + 1).contains(&number)
                && header.is_full == options.is_full
                && header.release == env!("CARGO_PKG_VERSION")
        };
        let progress = options.checkpoint.filter(|path| path.exists()).and_then(|path| {
            read(path, belongs).inspect_err(|error| tracing::warn!(%error, "ignoring the checkpoint, and starting again")).ok()
        });
        let run = run.filter(|_| progress.is_some()).unwrap_or_else(Uuid::now_v7);
        let barrier = retry_bulk(|| records.write_barrier()).await?;
        let due = Instant::now() + options.checkpoint_interval;
        Ok((Self { records, options, receipt, run, number, barrier, due, owns_file: progress.is_some() }, progress))
    }

    pub fn is_due(&self) -> bool {
        self.options.checkpoint.is_some() && Instant::now() >= self.due
    }

    /// No work may be under way.
    pub async fn save_if_due(&mut self, progress: &Progress) -> Result<(), Error> {
        let Some(path) = self.options.checkpoint.filter(|_| self.is_due()) else { return Ok(()) };
        let records = self.records;
        self.number += 1;
        retry_bulk(|| records.put_max(self.receipt.clone(), self.run.as_bytes().to_vec().into(), self.number)).await?;
        self.barrier.take().unwrap_or_else(|| records.sync()).await?;
        self.barrier = retry_bulk(|| records.write_barrier()).await?;
        // Nothing else runs in this process, so the file may block it.
        match self.write(path, progress) {
            Ok(()) => self.owns_file = true,
            Err(error) => {
                tracing::warn!(%error, path = %path.display(), "cannot save a checkpoint; an interrupted run would start again");
            }
        }
        let interval = (self.due.elapsed() * WORK_PER_SAVE).min(INTERVAL_MAX);
        self.due = Instant::now() + interval.max(self.options.checkpoint_interval);
        Ok(())
    }

    /// Returns once all writes are durable.
    pub async fn sync(&mut self) -> Result<(), Error> {
        self.barrier.take().unwrap_or_else(|| self.records.sync()).await
    }

    pub fn remove(self) -> Result<(), Error> {
        let Some(path) = self.options.checkpoint else { return Ok(()) };
        let _ = fs::remove_file(path.with_extension("new"));
        match fs::remove_file(path) {
            Err(error) if self.owns_file && path.exists() => Err(Error::Unusable(format!("cannot remove {}: {error}", path.display()))),
            _ => Ok(()),
        }
    }

    fn write(&self, path: &Path, progress: &Progress) -> io::Result<()> {
        let Progress { surveyed_tables, has_scanned_history, skipped_rooms, rebuilt_rooms, .. } = *progress;
        let header = Header {
            release: env!("CARGO_PKG_VERSION").into(),
            run: self.run,
            number: self.number,
            is_full: self.options.is_full,
            surveyed_tables,
            has_scanned_history,
            skipped_rooms,
            rebuilt_rooms,
        };
        let new = path.with_extension("new");
        if let Some(folder) = path.parent() {
            fs::create_dir_all(folder)?;
        }
        let mut file = BufWriter::new(File::create(&new)?);
        write_frame(&mut file, &header)?;
        write_list(&mut file, progress.rooms.iter())?;
        write_list(&mut file, progress.lost_events.iter())?;
        write_list(&mut file, progress.uncertain_members.iter())?;
        file.into_inner()?.sync_all()?;
        fs::rename(new, path)
    }
}

fn read(path: &Path, belongs: impl Fn(&Header) -> bool) -> io::Result<Progress> {
    let mut file = BufReader::new(File::open(path)?);
    let header: Header = read_frame(&mut file)?;
    if !belongs(&header) {
        return Err(io::Error::other("it was made for other data, with other flags or by another release"));
    }
    Ok(Progress {
        surveyed_tables: header.surveyed_tables,
        has_scanned_history: header.has_scanned_history,
        skipped_rooms: header.skipped_rooms,
        rebuilt_rooms: header.rebuilt_rooms,
        rooms: read_list::<(RoomId, Extent), _>(&mut file)?,
        lost_events: read_list::<LostEvents, _>(&mut file)?,
        uncertain_members: read_list::<RoomId, _>(&mut file)?,
    })
}

/// An empty frame ends the list, so that a truncated file is noticed.
fn write_list(file: &mut impl Write, mut items: impl Iterator<Item = impl Serialize>) -> io::Result<()> {
    loop {
        let frame: Vec<_> = items.by_ref().take(ITEMS_PER_FRAME).collect();
        write_frame(file, &frame)?;
        if frame.is_empty() {
            return Ok(());
        }
    }
}

fn read_list<T: DeserializeOwned, L: Default + Extend<T>>(file: &mut impl Read) -> io::Result<L> {
    let mut list = L::default();
    loop {
        let frame: Vec<T> = read_frame(file)?;
        if frame.is_empty() {
            return Ok(list);
        }
        list.extend(frame);
    }
}

fn write_frame(file: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let bytes = to_msgpack(value);
    file.write_all(&(bytes.len() as u32).to_be_bytes())?;
    file.write_all(&bytes)
}

fn read_frame<T: DeserializeOwned>(file: &mut impl Read) -> io::Result<T> {
    let mut length = [0; size_of::<u32>()];
    file.read_exact(&mut length)?;
    let mut bytes = Vec::new();
    file.by_ref().take(u32::from_be_bytes(length).into()).read_to_end(&mut bytes)?;
    from_msgpack(&bytes).map_err(|error| io::Error::other(error.to_string()))
}
