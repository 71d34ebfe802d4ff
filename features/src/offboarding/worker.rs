//! The jobs that go through a tenant's keys, rooms and users.
//!
//! A job carries its own cursor, and every action is idempotent. The stored counts only rise, so two jobs can work on one tenant.

use std::sync::Arc;
use std::time::Duration;

use schema::client::RoomCommand;
use schema::record::{TenancyKind, TenantState, User};
use schema::rest::{ErasureRequester, ErasureStage, TenantErasure};
use schema::wire::from_msgpack;
use schema::{ErrorCode, IntegrationId, RoomId, UserId};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use uuid::Uuid;

use super::Offboarding;
use crate::jobs::{self, Handler, Job};
use crate::platform::batches::in_batches;
use crate::platform::lifecycle::BoxFuture;
use crate::platform::rows;
use crate::privacy::Erasures;
use crate::retention::Retention;
use crate::server_api::ApiKeys;
use crate::{Host, now_ms, tenants};

/// Also the most account erasures that one tenant has in the queue, so that other users' erasures do not wait behind all of them.
const PAGE: usize = 200;
const CONCURRENCY: usize = 16;
/// A large tenant yields to other jobs after this long.
const TIME_SLICE: Duration = Duration::from_secs(10);
const POLL_MS: u64 = 2_000;
/// The second pass finds the users and rooms whose creation was in flight during the first.
const REPEAT_AFTER_MS: u64 = 15 * 60_000;

/// Revokes all of a user's sessions and closes their connections.
pub type SignOut = Arc<dyn Fn(UserId) -> BoxFuture<'static, anyhow::Result<()>> + Send + Sync>;

/// An erasure takes the last three steps in order.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Step {
    SignOut,
    Keys,
    Rooms,
    Users,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Walk {
    workspace: RoomId,
    step: Step,
    after: Option<Uuid>,
    /// How many of the ids up to `after` are done.
    done: u64,
}

impl Walk {
    pub fn start(workspace: RoomId, step: Step) -> Self {
        Self { workspace, step, after: None, done: 0 }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Done,
    Running,
    /// The creation of the user or room was never completed, or the user is an administrator.
    Skipped,
}

pub struct Worker {
    offboarding: Offboarding,
    keys: ApiKeys,
    erasures: Erasures,
    retention: Retention,
    sign_out: SignOut,
}

impl Handler for Worker {
    const TIMEOUT: Duration = Duration::from_secs(600);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let mut walk: Walk = from_msgpack(&job.payload)?;
        let deadline = Instant::now() + TIME_SLICE;
        while let Some(next) = Box::pin(self.advance(walk)).await? {
            if Instant::now() > deadline {
                return Ok(self.offboarding.schedule(0, next).await?);
            }
            walk = next;
        }
        Ok(())
    }
}

impl Worker {
    pub fn new(offboarding: Offboarding, keys: ApiKeys, sign_out: SignOut) -> Self {
        let erasures = Erasures::new(offboarding.host.clone());
        let retention = Retention::new(offboarding.host.clone());
        Self { offboarding, keys, erasures, retention, sign_out }
    }

    /// Runs the jobs until the future is dropped.
    pub async fn work(self) {
        jobs::run(self.offboarding.queue.clone(), self).await;
    }

    fn host(&self) -> &Host {
        &self.offboarding.host
    }

    /// Handles one page. Returns the next, unless the walk has ended or a later job continues it.
    async fn advance(&self, walk: Walk) -> anyhow::Result<Option<Walk>> {
        let Walk { workspace, step, after, .. } = walk;
        if step == Step::SignOut && !tenants::is_suspended(self.host(), workspace).await? {
            return Ok(None);
        }
        if step == Step::Keys && after.is_none() {
            self.offboarding.mark_erasure(workspace).await?;
            self.offboarding.schedule(0, Walk::start(workspace, Step::SignOut)).await?;
        }
        let kind = match step {
            Step::SignOut | Step::Users => TenancyKind::User,
            Step::Keys => TenancyKind::ApiKey,
            Step::Rooms => TenancyKind::Room,
        };
        let page = self.offboarding.tenants.page(kind, workspace, after, PAGE).await?;
        let visits: Vec<_> = page.iter().map(|id| self.visit(walk, *id)).collect();
        let outcomes = in_batches(CONCURRENCY, visits).await?;
        let done = walk.done + outcomes.iter().filter(|outcome| **outcome == Outcome::Done).count() as u64;
        match step {
            Step::Rooms => self.record(workspace, move |erasure| erasure.rooms = erasure.rooms.max(done)).await?,
            Step::Users => self.record(workspace, move |erasure| erasure.users = erasure.users.max(done)).await?,
            Step::SignOut | Step::Keys => {}
        }
        if outcomes.contains(&Outcome::Running) {
            self.offboarding.schedule(POLL_MS, walk).await?;
            return Ok(None);
        }
        match page.get(PAGE - 1) {
            Some(last) => Ok(Some(Walk { after: Some(*last), done, ..walk })),
            None => Ok(self.finish(workspace, step).await?.map(|next| Walk::start(workspace, next))),
        }
    }

    /// Returns the step that follows.
    async fn finish(&self, workspace: RoomId, step: Step) -> anyhow::Result<Option<Step>> {
        match step {
            Step::SignOut => Ok(None),
            Step::Keys => Ok(Some(Step::Rooms)),
            Step::Rooms => {
                self.host().submit_if_present(workspace, RoomCommand::DeleteRoom).await?;
                Ok(Some(Step::Users))
            }
            Step::Users => {
                if tenants::state_of(self.host(), workspace).await?.erasure.is_some_and(|erasure| erasure.finished_at.is_none()) {
                    self.offboarding.schedule(REPEAT_AFTER_MS, Walk::start(workspace, Step::Keys)).await?;
                    let now = now_ms();
                    self.record(workspace, move |erasure| erasure.finished_at = Some(now)).await?;
                    tracing::info!(%workspace, "tenant erased");
                }
                Ok(None)
            }
        }
    }

    async fn visit(&self, walk: Walk, id: Uuid) -> anyhow::Result<Outcome> {
        match walk.step {
            Step::Keys => match self.keys.revoke(IntegrationId(id)).await {
                Err(error) if error.code != ErrorCode::NotFound => Err(error.into()),
                _ => Ok(Outcome::Done),
            },
            Step::Rooms => self.erase_room(walk.workspace, RoomId(id)).await,
            Step::SignOut | Step::Users => self.remove_user(walk.step, UserId(id)).await,
        }
    }

    async fn remove_user(&self, step: Step, user: UserId) -> anyhow::Result<Outcome> {
        if rows::get::<User>(self.host(), User::key_of(user)).await?.is_none_or(|account| account.admin) {
            return Ok(Outcome::Skipped);
        }
        if step == Step::SignOut {
            (self.sign_out)(user).await?;
            return Ok(Outcome::Done);
        }
        let receipt = self.erasures.request(user, ErasureRequester::ApiKey).await?;
        Ok(if receipt.stage == ErasureStage::Done { Outcome::Done } else { Outcome::Running })
    }

    async fn erase_room(&self, workspace: RoomId, room: RoomId) -> anyhow::Result<Outcome> {
        self.host().read_barrier(room).await?;
        if self.offboarding.tenants.of_room(room).await? != Some(workspace) {
            return Ok(Outcome::Skipped);
        }
        // A direct room cannot be deleted, and its other member may be from outside the tenant.
        if room.is_direct() {
            self.retention.clear(room).await?;
        } else {
            self.host().submit_if_present(room, RoomCommand::DeleteRoom).await?;
        }
        Ok(Outcome::Done)
    }

    async fn record(&self, workspace: RoomId, change: impl Fn(&mut TenantErasure) + Send + Sync) -> Result<(), store::Error> {
        let apply = move |state: &mut TenantState| {
            if let Some(erasure) = &mut state.erasure {
                change(erasure);
            }
        };
        rows::edit(self.host(), TenantState::initial(workspace), apply).await.map(drop)
    }
}
