//! Makes a store usable again after it went back in time, and gives it a new installation ID. No node may run meanwhile.
//!
//! Each table may have another age, as in a database's online snapshot, or because a node outlived the rollback. Older tables are rebuilt
//! from the journals and history. Newer ones reveal seqs that must not be used again, because their rows would beat those of new events.
//! A room whose tables already agree with its history is skipped (`audit`).
//! Every step can be repeated, and the installation stays halted until the last one.

mod audit;
mod checkpoint;
mod checksum;
mod erasures;
mod history_scan;
mod journals;
mod members;
mod messages;
mod pages;
mod survey;
mod verify;

use std::path::Path;
use std::time::Duration;

use cluster::{Kind, slot_of};
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::record::{Installation, Restored, Watermark};
use schema::{InstallationId, RoomId, SlotId};
use store::recovery::{LostEvents, halt_key};
use store::{Error, Expect, Journal, Put, Records, RecordsExt, retry_bulk};
use tokio::sync::Semaphore;
use uuid::Uuid;

use super::repair::{Repair, RepairReport, StoredRoom};
use crate::clock::now_ms;
use checkpoint::{Checkpoints, Progress};
use survey::Extent;

/// Slots that are replayed, or rooms that are rebuilt, at the same time.
const CONCURRENCY: usize = 16;
/// An audit has one read under way, and a rebuild many.
const CONCURRENT_AUDITS: usize = 64;
/// A trim mostly waits for the store's write barrier.
const CONCURRENT_TRIMS: usize = 256;
const REPLAY_STEP: &str = "replaying journals";
const UNFINISHED: &str = "`hubbub store resume` was started; wait until it has finished or run it again, and then restart this node";

pub struct Resumed {
    pub installation: InstallationId,
    /// The seqs that some table refers to, but whose events are gone. Events that reached no table are lost without a trace.
    pub lost_events: Vec<LostEvents>,
    /// The rooms in which a lost event changed the members in an unknown way.
    pub uncertain_members: Vec<RoomId>,
}

#[derive(Clone, Copy, Default)]
pub struct ResumeOptions<'a> {
    /// Rebuilds a room even if its tables agree.
    pub is_full: bool,
    /// The file that lets the next attempt continue this one.
    pub checkpoint: Option<&'a Path>,
    /// The least time between two checkpoints.
    pub checkpoint_interval: Duration,
}

/// The counts include those of the attempts that this one continued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResumeWork {
    pub skipped_rooms: usize,
    pub rebuilt_rooms: usize,
    pub is_continued: bool,
}

#[derive(Clone, Copy)]
pub struct Resumption<'a> {
    pub journal: &'a dyn Journal,
    pub records: &'a dyn Records,
    /// It must be above the epoch of every journal.
    pub epoch: u64,
    pub keeps_edit_history: bool,
    /// Receives the name of a step, and how many of its parts are done out of how many.
    pub on_progress: &'a dyn Fn(&'static str, usize, usize),
}

impl<'a> Resumption<'a> {
    pub async fn run(self) -> Result<Resumed, Error> {
        Ok(self.run_with(ResumeOptions::default()).await?.0)
    }

    pub async fn run_with(self, options: ResumeOptions<'_>) -> Result<(Resumed, ResumeWork), Error> {
        let records = self.records;
        let Some((old, version)) = records.fetch::<Installation>(Installation::key_of()).await? else {
            return Err(Error::Unusable("the store is empty, so there is nothing to resume".into()));
        };
        records.put_max(halt_key(old.id), UNFINISHED.into(), 1).await?;
        records.sync().await?;
        let (mut checkpoints, saved) = Checkpoints::open(records, old.id, options).await?;
        let is_continued = saved.is_some();
        let mut progress = saved.unwrap_or_default();
        let watermarks = self.replay_journals(old.slots, is_continued).await?;
        checkpoints.save_if_due(&progress).await?;
        while let Some(&table) = survey::TABLES.get(progress.surveyed_tables) {
            let done = progress.surveyed_tables;
            survey::read_table(records, table, &mut progress.rooms, || (self.on_progress)("reading tables", done, survey::TABLES.len()))
                .await?;
            progress.surveyed_tables += 1;
            checkpoints.save_if_due(&progress).await?;
        }
        if !options.is_full && !progress.has_scanned_history {
            history_scan::skip_small_rooms(self, &old, &mut progress).await?;
            progress.has_scanned_history = true;
            checkpoints.save_if_due(&progress).await?;
        }
        while !progress.rooms.is_empty() {
            self.restore_rooms(&old, options.is_full, &mut progress, &checkpoints).await?;
            checkpoints.save_if_due(&progress).await?;
        }
        let Progress { skipped_rooms, rebuilt_rooms, mut lost_events, mut uncertain_members, .. } = progress;
        lost_events.sort_unstable_by_key(|lost| (lost.room, lost.first));
        uncertain_members.sort_unstable();
        let resumed = Resumed { installation: InstallationId(Uuid::now_v7()), lost_events, uncertain_members };
        survey::remove_lost_references(self, &resumed.lost_events).await?;
        retry_bulk(|| erasures::reopen_recent(records)).await?;
        checkpoints.sync().await?;
        self.trim_journals(&watermarks).await?;
        checkpoints.remove()?;

        let now = now_ms();
        records.store(&Restored { seqs_reused_after: now }, Expect::Absent).await?;
        let new = Installation { id: resumed.installation, created_at: now, slots: old.slots };
        match records.store(&new, Expect::Version(version)).await? {
            Put::Done { .. } => Ok((resumed, ResumeWork { skipped_rooms, rebuilt_rooms, is_continued })),
            Put::Conflict { .. } => Err(in_use()),
        }
    }

    async fn replay_journals(self, slots: u16, is_projected: bool) -> Result<Vec<Watermark>, Error> {
        let replays = (0..slots).map(|slot| retry_bulk(move || journals::replay(self, SlotId(slot), is_projected)));
        let mut replays = stream::iter(replays).buffer_unordered(CONCURRENCY);
        let mut watermarks = Vec::new();
        while let Some(watermark) = replays.try_next().await? {
            watermarks.push(watermark);
            (self.on_progress)(REPLAY_STEP, watermarks.len(), slots.into());
        }
        watermarks.retain(|watermark| watermark.block > 0);
        Ok(watermarks)
    }

    /// Finishes at least one room, and further ones until a checkpoint is due.
    async fn restore_rooms(
        self,
        old: &Installation,
        is_full: bool,
        progress: &mut Progress,
        checkpoints: &Checkpoints<'_>,
    ) -> Result<(), Error> {
        let total = progress.skipped_rooms + progress.rebuilt_rooms + progress.rooms.len();
        let rebuilds = &Semaphore::new(CONCURRENCY);
        let rooms = (0..).map_while(|taken: usize| if taken > 0 && checkpoints.is_due() { None } else { progress.rooms.pop_first() });
        let restores = rooms.map(|(id, extent)| async move {
            let repair = self.repair_of(old, id, extent);
            if !is_full && retry_bulk(|| verify::is_intact(repair, extent)).await? {
                return Ok((id, None));
            }
            let _permit = rebuilds.acquire().await;
            let extent = retry_bulk(|| extent.with_last_event(self.records, id)).await?;
            let report = retry_bulk(|| Self::rebuild_room(self.repair_of(old, id, extent))).await?;
            Ok::<_, Error>((id, Some(report)))
        });
        let mut restores = stream::iter(restores).buffer_unordered(CONCURRENT_AUDITS);
        while let Some((room, report)) = restores.try_next().await? {
            if let Some(report) = report {
                progress.lost_events.extend(report.lost_events);
                progress.uncertain_members.extend(report.has_uncertain_members.then_some(room));
                progress.rebuilt_rooms += 1;
            } else {
                progress.skipped_rooms += 1;
            }
            (self.on_progress)("checking rooms", progress.skipped_rooms + progress.rebuilt_rooms, total);
        }
        Ok(())
    }

    fn repair_of(self, old: &Installation, id: RoomId, extent: Extent) -> Repair<'a> {
        Repair {
            room: StoredRoom { records: self.records, slot: slot_of(Kind::Room, id.as_bytes(), old.slots), id },
            end: extent.end(),
            id: old.id.0,
            journal: None,
            known_user: extent.user,
            keeps_edit_history: self.keeps_edit_history,
            is_dry_run: false,
            on_progress: &|_| {},
        }
    }

    /// `audit` must fail every room that this would change.
    async fn rebuild_room(mut repair: Repair<'_>) -> Result<RepairReport, Error> {
        let room = repair.room;
        // A failed attempt may have added events since the survey.
        repair.end.seq = messages::reproject(room, repair.end.seq.max(room.end().await?.seq)).await?;
        let (mut report, mut state) = repair.run().await?;
        if let Some(end) = members::record_hidden_removals(repair, &state).await? {
            repair.end = end;
            let was_uncertain = report.has_uncertain_members;
            (report, state) = repair.run().await?;
            report.has_uncertain_members |= was_uncertain;
        }
        if !report.lost_events.is_empty() {
            members::correct_size(repair, &state).await?;
        }
        messages::purge_dropped(room).await?;
        Ok(report)
    }

    /// The rows of all blocks must be durable.
    async fn trim_journals(self, watermarks: &[Watermark]) -> Result<(), Error> {
        let barrier = self.records.write_barrier().await?;
        for watermark in watermarks {
            retry_bulk(|| self.records.raise(watermark, watermark.block)).await?;
        }
        barrier.unwrap_or_else(|| self.records.sync()).await?;
        let mut trims = Vec::new();
        for &Watermark { slot, block } in watermarks {
            trims.push(retry_bulk(move || self.journal.trim(slot, block)));
        }
        let mut trims = stream::iter(trims).buffer_unordered(CONCURRENT_TRIMS);
        let mut done = 0;
        while trims.try_next().await?.is_some() {
            done += 1;
            (self.on_progress)("trimming journals", done, watermarks.len());
        }
        Ok(())
    }
}

fn in_use() -> Error {
    Error::Unusable("another process is using the store; stop all nodes, and run the command again".into())
}
