//! The job that removes a deleted room's data. Its messages are deleted by the retention sweep.

use std::sync::Arc;
use std::time::Duration;

use schema::RoomId;
use schema::fate::Removal;
use schema::wire::{from_msgpack, to_msgpack};

use crate::Host;
use crate::jobs::{self, Handler, Job, Queue};
use crate::platform::current::added_members;
use crate::platform::lifecycle::RoomData;

const PAGE_EVENTS: u64 = 500;
/// A long history yields to other jobs after this many events.
const EVENTS_PER_RUN: u64 = 20_000;

pub struct Purger {
    pub host: Host,
    pub room_data: Vec<Arc<dyn RoomData>>,
}

fn queue(host: &Host) -> Queue {
    Queue::new(host.clone(), "purges")
}

/// Purges the room's events from `from` on. At 1, it also purges what the features store.
pub(super) async fn schedule(host: &Host, room: RoomId, from: u64) -> Result<(), store::Error> {
    queue(host).schedule(0, to_msgpack(&(room, from))).await.map(drop)
}

impl Purger {
    /// Runs purges until the future is dropped.
    pub async fn work(self) {
        jobs::run(queue(&self.host), self).await;
    }
}

impl Handler for Purger {
    const TIMEOUT: Duration = Duration::from_secs(1_800);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (room, first): (RoomId, u64) = from_msgpack(&job.payload)?;
        for data in self.room_data.iter().filter(|_| first == 1) {
            data.purge(room).await?;
        }
        self.host.read_barrier(room).await?;
        let head = self.host.room(room).await?.map_or(0, |view| view.head);
        let last = head.min(first + EVENTS_PER_RUN - 1);
        for from in (first..=last).step_by(PAGE_EVENTS as usize) {
            let events = self.host.events_unchecked(room, from, last.min(from + PAGE_EVENTS - 1)).await?;
            self.host.redact(&events, Removal::RoomDeletion).await?;
            self.host.delete_drafts(room, &events.iter().flat_map(|event| added_members(event)).collect::<Vec<_>>()).await?;
        }
        self.host.records().sync().await?;
        if last < head {
            schedule(&self.host, room, last + 1).await?;
        }
        Ok(())
    }
}
