//! Erasure requests and their receipts. The `Eraser` does the work.

use schema::error::RequestError;
use schema::record::{ErasureRow, Installation, Restored};
use schema::rest::{ErasureReceipt, ErasureRequester, ErasureStage};
use schema::wire::to_msgpack;
use schema::{ErrorCode, JobId, UserId};
use serde::{Deserialize, Serialize};
use store::{Expect, Range, RecordsExt};
use uuid::Uuid;

use crate::jobs::Queue;
use crate::platform::rows;
use crate::{Host, now_ms};

const PAGE: usize = 500;

/// Whether the user's erasure has been requested, finished or not.
pub async fn is_erased(host: &Host, user: UserId) -> Result<bool, store::Error> {
    host.is_erased(user).await
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Task {
    /// Carries the row, so that a crash cannot leave a row without a job.
    Start(Box<ErasureRow>),
    Continue(UserId),
    /// Starts the second pass.
    Repeat(UserId),
}

#[derive(Clone)]
pub struct Erasures {
    pub(super) host: Host,
    pub(super) queue: Queue,
}

impl Erasures {
    pub fn new(host: Host) -> Self {
        Self { queue: Queue::new(host.clone(), "erasures"), host }
    }

    /// Starts the erasure, or returns the existing one. The caller must have authorised it and checked that the user exists.
    pub async fn request(&self, user: UserId, requested_by: ErasureRequester) -> Result<ErasureReceipt, RequestError> {
        if self.load(user).await?.is_none() {
            let row = ErasureRow {
                user,
                id: JobId(Uuid::new_v4()),
                requested_by,
                requested_at: now_ms(),
                finished_at: None,
                stage: ErasureStage::Account,
                cursor: None,
                messages: 0,
                rooms_left: 0,
                rooms_handed_over: 0,
                erased: Vec::new(),
            };
            self.schedule(0, Task::Start(Box::new(row.clone()))).await?;
            self.host.records().store(&row, Expect::Absent).await?;
        }
        Ok(receipt_of(self.load(user).await?.ok_or(ErrorCode::Unavailable)?.0))
    }

    pub async fn receipt(&self, code: &str) -> Result<ErasureReceipt, RequestError> {
        let parsed = code.trim().split_once('_').and_then(|(user, id)| user.parse::<UserId>().ok().zip(id.parse::<JobId>().ok()));
        let (user, id) = parsed.ok_or(ErrorCode::NotFound)?;
        Ok(receipt_of(self.load(user).await?.filter(|(row, _)| row.id == id).ok_or(ErrorCode::NotFound)?.0))
    }

    /// Every erasure, newest first.
    pub async fn all(&self) -> Result<Vec<ErasureReceipt>, RequestError> {
        let mut receipts = Vec::new();
        for shard in 0..ErasureRow::SHARDS {
            let stored = rows::list_all::<ErasureRow>(&self.host, Range::all(ErasureRow::partition(shard), PAGE)).await?;
            receipts.extend(stored.into_iter().map(receipt_of));
        }
        receipts.sort_by_key(|receipt| std::cmp::Reverse((receipt.requested_at, receipt.user)));
        Ok(receipts)
    }

    /// Schedules the erasures that `store resume` has set back to their first stage.
    pub(super) async fn schedule_reopened(&self) -> Result<(), store::Error> {
        if self.host.records().get(Restored::key_of()).await?.is_none() {
            return Ok(());
        }
        let resumed_at = self.host.records().fetch::<Installation>(Installation::key_of()).await?.map_or(0, |(row, _)| row.created_at);
        for shard in 0..ErasureRow::SHARDS {
            for row in rows::list_all::<ErasureRow>(&self.host, Range::all(ErasureRow::partition(shard), PAGE)).await? {
                if row.stage == ErasureStage::Account && row.requested_at < resumed_at {
                    self.schedule(0, Task::Continue(row.user)).await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn load(&self, user: UserId) -> Result<Option<(ErasureRow, u64)>, store::Error> {
        self.host.records().fetch(ErasureRow::key_of(user)).await
    }

    pub(super) async fn schedule(&self, due: u64, task: Task) -> Result<(), store::Error> {
        self.queue.schedule(due, to_msgpack(&task)).await.map(drop)
    }
}

fn receipt_of(row: ErasureRow) -> ErasureReceipt {
    let ErasureRow { user, id, requested_by, requested_at, finished_at, stage, cursor: _, messages, rooms_left, rooms_handed_over, erased } =
        row;
    let receipt = format!("{}_{}", user.0.simple(), id.0.simple());
    let stage = if finished_at.is_some() { ErasureStage::Done } else { stage };
    ErasureReceipt { receipt, user, requested_by, requested_at, finished_at, stage, messages, rooms_left, rooms_handed_over, erased }
}
