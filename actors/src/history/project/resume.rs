//! Makes a store usable again after it went back in time, and gives it a new installation ID. No node may run meanwhile.
//!
//! Nodes that outlived the rollback may have projected their tails into the older data. Watermarks are then above the journals' heads, and
//! history has gaps. Every step can be repeated, and the installation stays halted until the last one.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use schema::block::Block;
use schema::limits::HISTORY_BUCKET;
use schema::record::{HistoryRow, Installation, Key, Restored, RoomFloor, RoomHead, Table, Watermark};
use schema::{Cmid, Event, EventBody, InstallationId, RoomId, SlotId, UserId};
use store::recovery::{LostEvents, Position, halt_key};
use store::{Append, Appended, Error, Expect, Fenced, Journal, Range, Records, RecordsExt, Write};
use uuid::Uuid;

use super::{erasure, project};
use crate::clock::now_ms;
use crate::journal::core::READ_BLOCKS;

const CONCURRENT_SLOTS: usize = 16;
const PAGE_ROWS: usize = 128;
const UNFINISHED: &str = "`hubbub store resume` was started; wait until it has finished or run it again, and then restart this node";

pub struct Resumed {
    pub installation: InstallationId,
    /// The events that were missing below a later one. A room's newest events may be lost without a trace.
    pub lost_events: Vec<LostEvents>,
}

/// `epoch` must be above that of every journal. `on_slot` is called for each finished slot. Reads all history once.
pub async fn resume(journal: &dyn Journal, records: &dyn Records, epoch: u64, on_slot: impl Fn()) -> Result<Resumed, Error> {
    let Some((old, version)) = records.fetch::<Installation>(Installation::key_of()).await? else {
        return Err(Error::Unusable("the store is empty, so there is nothing to resume".into()));
    };
    records.put_max(halt_key(old.id), UNFINISHED.into(), 1).await?;
    records.sync().await?;
    let barrier = records.write_barrier().await?;
    let slots = (0..old.slots).map(|slot| Slot { journal, records, id: SlotId(slot), epoch }.realign());
    let mut slots = stream::iter(slots).buffered(CONCURRENT_SLOTS);
    let mut watermarks = Vec::new();
    let mut lost_events = Vec::new();
    while let Some(result) = slots.next().await {
        let (watermark, lost) = result?;
        watermarks.push(watermark);
        lost_events.extend(lost);
        on_slot();
    }
    barrier.unwrap_or_else(|| records.sync()).await?;
    for watermark in watermarks.iter().filter(|watermark| watermark.block > 0) {
        records.raise(watermark, watermark.block).await?;
    }
    records.sync().await?;
    let now = now_ms();
    records.store(&Restored { seqs_reused_after: now }, Expect::Absent).await?;
    let new = Installation { id: InstallationId(Uuid::now_v7()), created_at: now, slots: old.slots };
    match records.store(&new, Expect::Version(version)).await? {
        store::Put::Done { .. } => Ok(Resumed { installation: new.id, lost_events }),
        store::Put::Conflict { .. } => Err(in_use()),
    }
}

fn in_use() -> Error {
    Error::Unusable("another process is using the store; stop all nodes, and run the command again".into())
}

#[derive(Clone, Copy)]
struct Slot<'a> {
    journal: &'a dyn Journal,
    records: &'a dyn Records,
    id: SlotId,
    epoch: u64,
}

impl Slot<'_> {
    /// Returns the watermark to store once the rows are durable.
    async fn realign(self) -> Result<(Watermark, Vec<LostEvents>), Error> {
        let Fenced::Ok { head } = self.journal.fence(self.id, self.epoch).await? else { return Err(in_use()) };
        self.project_journal().await?;
        let mut lost = Vec::new();
        let mut rooms = Range::all(RoomHead::key_of(self.id, RoomId::default()), PAGE_ROWS);
        loop {
            let page = self.records.list::<RoomHead>(rooms.clone()).await?;
            let Some((last, _)) = page.last() else { break };
            rooms = rooms.from([last.room.as_bytes().as_slice(), &[0]].concat());
            for (room, _) in &page {
                self.close_gaps(room, &mut lost).await?;
            }
        }
        // A watermark cannot fall, so empty blocks raise the head to it.
        let watermark = self.records.get(Watermark::key_of(self.id)).await?.map_or(0, |row| row.stamp);
        for head in head..watermark {
            let block = Block { events: Vec::new() }.encode();
            let append = Append { slot: self.id, epoch: self.epoch, head, batch: Uuid::now_v7(), block };
            if self.journal.append(append).await? != Appended::Applied {
                return Err(in_use());
            }
        }
        Ok((Watermark { slot: self.id, block: head.max(watermark) }, lost))
    }

    /// Includes the blocks below the watermark, whose rows may be lost.
    async fn project_journal(self) -> Result<(), Error> {
        let mut floors: HashMap<RoomId, u64> = HashMap::new();
        let mut from = 1;
        loop {
            let blocks = self.journal.read(self.id, from, READ_BLOCKS).await?;
            let Some(last) = blocks.last() else { return Ok(()) };
            from = last.number + 1;
            let mut events = Vec::new();
            for stored in &blocks {
                let block = Block::decode(&stored.block);
                let block = block.map_err(|error| Error::Corrupt(format!("failed to decode journal block {}: {error}", stored.number)))?;
                for event in block.events {
                    let floor = match floors.entry(event.room) {
                        Entry::Occupied(entry) => *entry.get(),
                        Entry::Vacant(entry) => *entry.insert(self.floor(event.room).await?.seq),
                    };
                    // Retention has purged these rows, which must not return.
                    if event.seq > floor || event.body.outlives_floor() {
                        events.push(event);
                    }
                }
            }
            self.write_events(events).await?;
        }
    }

    async fn close_gaps(self, head: &RoomHead, lost: &mut Vec<LostEvents>) -> Result<(), Error> {
        let room = head.room;
        let mut position = self.floor(room).await?;
        for bucket in HistoryRow::bucket(position.seq + 1).. {
            let first = bucket * HISTORY_BUCKET + 1;
            let rows = self.records.list::<HistoryRow>(Range::all(HistoryRow::key_of(room, first), HISTORY_BUCKET as usize)).await?;
            let events: Vec<Event> = rows.into_iter().map(|(row, _)| row.0).filter(|event| event.seq > position.seq).collect();
            if events.is_empty() && first > head.head {
                break;
            }
            for (index, event) in events.iter().enumerate() {
                self.replace_until(position, &events[index..], lost).await?;
                position = Position::from(event);
            }
            // Projection was interrupted before it wrote the head.
            self.write_events(events.into_iter().filter(|event| event.seq > head.head).collect()).await?;
        }
        let (seq, at) = (head.head + 1, head.at + 1);
        let end = Event { room, seq, ordinal: head.ordinal, at, user: UserId::SYSTEM, cmid: Cmid::default(), body: EventBody::Erased };
        self.replace_until(position, &[end], lost).await
    }

    /// Replaces the events between `position` and the first of `later`.
    async fn replace_until(self, mut position: Position, later: &[Event], lost: &mut Vec<LostEvents>) -> Result<(), Error> {
        let mut replacements = Vec::new();
        while position.seq + 1 < later[0].seq {
            let users = if position.needs_users(later[0].room) { self.users().await? } else { Vec::new() };
            let event = position.replace_next(later, &users, lost);
            position = Position::from(&event);
            replacements.push(event);
        }
        self.write_events(replacements).await
    }

    async fn floor(self, room: RoomId) -> Result<Position, Error> {
        let floor = self.records.fetch::<RoomFloor>(RoomFloor::key_of(room)).await?;
        Ok(floor.map(|(floor, _)| Position { seq: floor.through, ordinal: floor.ordinal, at: 0 }).unwrap_or_default())
    }

    async fn users(self) -> Result<Vec<UserId>, Error> {
        let mut users = Vec::new();
        let mut after = Key::new(Table::Users, &[], &[]);
        loop {
            let mut page = self.records.partitions(after, PAGE_ROWS).await?;
            users.extend(page.iter().filter_map(|key| Uuid::from_slice(&key.partition).ok()).map(UserId));
            let Some(last) = page.pop() else { return Ok(users) };
            after = last;
        }
    }

    async fn write_events(self, events: Vec<Event>) -> Result<(), Error> {
        self.write(project(self.id, &events)).await?;
        let removals = events.into_iter().filter(|event| matches!(event.body, EventBody::Delete { .. }) || event.is_redaction());
        let removals: Vec<Arc<Event>> = removals.map(Arc::new).collect();
        for part in removals.chunks(READ_BLOCKS) {
            self.write(erasure::rows(self.records, part).await?).await?;
        }
        Ok(())
    }

    async fn write(self, writes: Vec<Write>) -> Result<(), Error> {
        for part in writes.chunks(PAGE_ROWS) {
            self.records.put_many(part.to_vec()).await?;
        }
        Ok(())
    }
}
