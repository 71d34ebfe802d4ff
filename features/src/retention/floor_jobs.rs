//! The jobs that raise floors and purge the rows below them.
//!
//! They have their own queue because they wait for the store's write barrier, which takes seconds on some databases and must not delay
//! the expiry of messages.

use std::time::Duration;

use schema::RoomId;
use schema::wire::{from_msgpack, to_msgpack};
use serde::{Deserialize, Serialize};

use super::floor::Raise;
use super::{Retention, Task};
use crate::jobs::{self, Handler, Job, Queue};

/// How often a purge checks whether its event is projected. Projection takes longer on a store with a write barrier.
const PURGE_POLL_MS: u64 = 2_000;
const PURGE_POLL_WITH_BARRIER_MS: u64 = 20_000;
/// A purge is repeated once, for rows that a replaced node or a concurrent erasure wrote after it.
const PURGE_REPEAT_MS: u64 = 15 * 60_000;

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FloorTask {
    /// Raise the floor by one step if it is still at `from`. The purge that follows starts the next step.
    Raise { room: RoomId, from: u64 },
    /// Free the rows that the `history_dropped` event at `seq` announced.
    Purge { room: RoomId, seq: u64, after: u64, through: u64, is_repeat: bool },
}

struct FloorJobs(Retention);

impl Handler for FloorJobs {
    const TIMEOUT: Duration = Duration::from_secs(600);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let retention = &self.0;
        let host = &self.0.host;
        match from_msgpack(&job.payload)? {
            FloorTask::Raise { room, from } => {
                host.read_barrier(room).await?;
                // The sweep waits for the backup, because duplicates of it die out.
                if host.floor(room).await?.through == from && retention.drop_deleted_prefix(room).await? == Raise::HeldByBackup {
                    retention.schedule(0, Task::Sweep(room)).await?;
                }
            }
            task @ FloorTask::Purge { room, seq, after, through, is_repeat } => {
                if let Some(until) = retention.backup_hold().await? {
                    // The backup may have copied the rows already, so it must also get this job.
                    retention.schedule_floor_task(until, task).await?;
                } else if !host.purge_dropped(room, seq, after, through).await? {
                    let has_barrier = host.records().write_barrier().await?.is_some();
                    let delay = if has_barrier { PURGE_POLL_WITH_BARRIER_MS } else { PURGE_POLL_MS };
                    retention.schedule_floor_task(host.steady_ms() + delay, task).await?;
                } else if !is_repeat {
                    if retention.raisable_floor(room).await? == Some(through) {
                        retention.schedule_floor_task(0, FloorTask::Raise { room, from: through }).await?;
                    }
                    let repeat = FloorTask::Purge { room, seq, after, through, is_repeat: true };
                    retention.schedule_floor_task(host.steady_ms() + PURGE_REPEAT_MS, repeat).await?;
                }
            }
        }
        Ok(())
    }
}

impl Retention {
    pub(super) async fn run_floor_jobs(&self) {
        jobs::run(self.floor_queue(), FloorJobs(self.clone())).await;
    }

    pub(super) async fn schedule_floor_task(&self, due: u64, task: FloorTask) -> Result<(), store::Error> {
        self.floor_queue().schedule(due, to_msgpack(&task)).await.map(drop)
    }

    fn floor_queue(&self) -> Queue {
        Queue::new(self.host.clone(), "floors")
    }
}
