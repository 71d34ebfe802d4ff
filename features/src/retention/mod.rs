//! Retention, disappearing messages, and the purge of deleted rooms.
//!
//! A recent message expires with an ordinary `Delete` event, which every client handles. The room's floor then rises to its first
//! remaining message, and the rows below it are purged. Old messages at the start of a room are removed by the floor alone.

mod backfill;
mod floor;
mod floor_jobs;
mod misdated;
mod owner;
mod plan;
mod purge;
mod sweep;
mod wake;

pub use purge::Purger;
use schema::authz::Action;
use schema::error::RequestError;
use schema::record::{RetentionRow, TenantState};
use schema::rest::{RetentionPolicy, UpdateRetention};
use schema::wire::to_msgpack;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use serde::{Deserialize, Serialize};
use store::{Expect, RecordsExt};
pub(crate) use wake::Waker;

use crate::Host;
use crate::jobs::{self, Queue};
use crate::platform::host::View;
use crate::platform::rows;
use crate::tenants::{self, Tenants};

/// The number of events that a sweep reads at once.
const PAGE_EVENTS: u64 = 256;
/// The delay of the job that applies a policy if the node stops right after storing it.
const FALLBACK_MS: u64 = 60_000;
/// The signal that tells members to fetch the policy again.
const POLICY_SIGNAL: &str = "retention";

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Task {
    Sweep(RoomId),
    /// The room's policy has changed: tell its owner, and sweep now and once more.
    Wake(RoomId),
    /// Wake the workspace's channels, and its tenant's other rooms, whose ids follow `after`.
    WakeChannels {
        workspace: RoomId,
        after: RoomId,
    },
}

#[derive(Clone)]
pub struct Retention {
    host: Host,
    queue: Queue,
    tenants: Tenants,
}

impl Retention {
    pub fn new(host: Host) -> Self {
        Self { queue: Queue::new(host.clone(), "retention"), tenants: Tenants::new(host.clone()), host }
    }

    /// Deletes expired messages until the future is dropped.
    pub async fn work(self) {
        let owner = std::sync::Arc::new(owner::Owner(self.clone()));
        self.host.serve(&owner);
        tokio::join!(jobs::run(self.queue.clone(), self.clone()), self.run_floor_jobs(), self.backfill());
    }

    pub async fn policy(&self, user: UserId, room: RoomId) -> Result<RetentionPolicy, RequestError> {
        let view = self.host.room_for(user, room).await?.view().await?;
        self.describe(&self.load(room).await?.0, &view).await
    }

    pub async fn update(&self, user: UserId, room: RoomId, update: UpdateRetention) -> Result<RetentionPolicy, RequestError> {
        self.host.read_barrier(room).await?;
        let UpdateRetention { max_age_s, disappear_after_s } = update;
        if max_age_s.is_none() && disappear_after_s.is_none() {
            return self.policy(user, room).await;
        }
        // Either member of a direct room may end a maximum age that release 0.2.0 allowed.
        let sets_age = max_age_s.is_some_and(|seconds| seconds > 0 || !room.is_direct());
        self.host.permit(user, room, if sets_age { Action::SetRetention } else { Action::SetTimer }).await?;
        let view = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        let task = match view.kind {
            RoomKind::Workspace if disappear_after_s > Some(0) => {
                return Err(RequestError::new(
                    ErrorCode::BadRequest,
                    "field `disappear_after_s`: not allowed for workspaces; use `max_age_s`",
                ));
            }
            RoomKind::Workspace => Task::WakeChannels { workspace: room, after: RoomId::default() },
            _ => Task::Wake(room),
        };
        self.schedule(self.host.steady_ms() + FALLBACK_MS, task).await?;
        let change = |row: &mut RetentionRow| {
            row.max_age_s = max_age_s.or(row.max_age_s).filter(|seconds| *seconds > 0);
            if disappear_after_s.is_some_and(|seconds| !plan::set_timer(row, seconds, view.head, view.ordinal)) {
                return Err(RequestError::new(
                    ErrorCode::Forbidden,
                    "too many earlier timers are still running; wait until their messages expire",
                ));
            }
            Ok(row.clone())
        };
        let row = rows::modify(&self.host, RetentionRow { room, ..RetentionRow::default() }, change).await?;
        if view.kind == RoomKind::Workspace && max_age_s.is_some() {
            self.cover_groups(room, row.max_age_s).await?;
        }
        self.announce_policy(room);
        self.schedule(0, task).await?;
        self.host.signal_room(room, POLICY_SIGNAL, "");
        self.describe(&row, &view).await
    }

    /// Extends the workspace's maximum age to its tenant's groups and direct rooms.
    async fn cover_groups(&self, workspace: RoomId, max_age_s: Option<u32>) -> Result<(), store::Error> {
        rows::edit(&self.host, TenantState::initial(workspace), move |state: &mut TenantState| state.groups_max_age_s = max_age_s).await?;
        Ok(())
    }

    /// Sets the maximum age of a room that the server keeps for itself. The room must exist.
    pub async fn limit_age(&self, room: RoomId, seconds: u32) -> Result<(), store::Error> {
        if self.load(room).await?.0.max_age_s == Some(seconds) {
            return Ok(());
        }
        self.schedule(self.host.steady_ms() + FALLBACK_MS, Task::Wake(room)).await?;
        let change = move |row: &mut RetentionRow| row.max_age_s = Some(seconds);
        rows::edit(&self.host, RetentionRow { room, ..RetentionRow::default() }, change).await?;
        self.schedule(0, Task::Wake(room)).await
    }

    /// Removes the messages and other data of a room that cannot be deleted, as a deletion would.
    pub(crate) async fn clear(&self, room: RoomId) -> Result<(), store::Error> {
        rows::edit(&self.host, RetentionRow { room, ..RetentionRow::default() }, |row: &mut RetentionRow| row.max_age_s = Some(0)).await?;
        self.schedule(0, Task::Wake(room)).await?;
        purge::schedule(&self.host, room, 1).await
    }

    async fn describe(&self, row: &RetentionRow, view: &View) -> Result<RetentionPolicy, RequestError> {
        Ok(RetentionPolicy {
            max_age_s: row.max_age_s.unwrap_or(0),
            workspace_max_age_s: self.workspace_max_age(row.room, view.kind, &view.settings).await?.unwrap_or(0),
            disappear_after_s: plan::current_timer(row).unwrap_or(0),
        })
    }

    /// Makes the room's owner read the policy again, with best effort.
    fn announce_policy(&self, room: RoomId) {
        self.host.send_to_slot_owner(self.host.slot_of(room), wake::POLICY_CHANGES, &room.0.to_string());
    }

    /// How long the room keeps a message that is appended now.
    pub(crate) async fn lifetime_ms(&self, room: RoomId) -> Result<Option<u64>, store::Error> {
        let (row, _) = self.load(room).await?;
        let seconds = self.max_age(&row).await?.into_iter().chain(plan::current_timer(&row)).min();
        Ok(seconds.map(|seconds| u64::from(seconds) * 1_000))
    }

    /// The maximum age that applies to the row's room, in seconds.
    async fn max_age(&self, row: &RetentionRow) -> Result<Option<u32>, store::Error> {
        if self.host.is_deleted(row.room).await? {
            return Ok(Some(0));
        }
        let Some(view) = self.host.room(row.room).await? else { return Ok(row.max_age_s) };
        Ok(self.workspace_max_age(row.room, view.kind, &view.settings).await?.into_iter().chain(row.max_age_s).min())
    }

    async fn workspace_max_age(&self, room: RoomId, kind: RoomKind, settings: &RoomSettings) -> Result<Option<u32>, store::Error> {
        if let Some(workspace) = settings.workspace {
            return Ok(self.load(workspace).await?.0.max_age_s);
        }
        let tenant = if kind == RoomKind::Workspace { None } else { self.tenants.creator_of(room).await? };
        let Some(tenant) = tenant else { return Ok(None) };
        let Some(covered) = tenants::state_of(&self.host, tenant).await?.groups_max_age_s else { return Ok(None) };
        Ok(self.load(tenant).await?.0.max_age_s.filter(|current| *current == covered))
    }

    /// The room's row or an empty one, and the condition that it is unchanged.
    async fn load(&self, room: RoomId) -> Result<(RetentionRow, Expect), store::Error> {
        Ok(match self.host.records().fetch(RetentionRow::key_of(room)).await? {
            Some((row, version)) => (row, Expect::Version(version)),
            None => (RetentionRow { room, ..RetentionRow::default() }, Expect::Absent),
        })
    }

    async fn schedule(&self, due: u64, task: Task) -> Result<(), store::Error> {
        self.queue.schedule(due, to_msgpack(&task)).await.map(drop)
    }
}
