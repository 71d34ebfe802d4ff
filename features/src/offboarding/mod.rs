//! Suspends, resumes and erases tenants.
//!
//! A suspension is one stored flag. Sign-in, the creation of users and rooms, and the permission decision refuse a suspended tenant, so
//! it changes no account or room and is undone in one write. A job signs the users out, and another does the erasure.

mod worker;

use schema::error::RequestError;
use schema::record::{TenancyKind, TenantState};
use schema::rest::{TenantErasure, TenantStatus};
use schema::wire::to_msgpack;
use schema::{ErrorCode, RoomId};

pub use self::worker::{SignOut, Worker};
use self::worker::{Step, Walk};
use crate::jobs::Queue;
use crate::moderation::{Moderation, Settings};
use crate::platform::lifecycle::{BoxFuture, RoomData};
use crate::platform::rows;
use crate::tenants::{self, Tenants};
use crate::{Host, now_ms};

#[derive(Clone)]
pub struct Offboarding {
    host: Host,
    queue: Queue,
    tenants: Tenants,
    settings: Settings,
}

impl Offboarding {
    pub fn new(host: Host, moderation: &Moderation) -> Self {
        let queue = Queue::new(host.clone(), "offboarding");
        Self { host, queue, tenants: moderation.tenants.clone(), settings: moderation.settings.clone() }
    }

    /// Answers from the node's cache. Errors: `Forbidden` if the tenant is suspended.
    pub async fn require_active(&self, workspace: RoomId) -> Result<(), RequestError> {
        if self.settings.is_suspended(workspace).await? { Err(tenants::suspension_error()) } else { Ok(()) }
    }

    /// Errors: `NotFound` unless the room is or was a workspace.
    pub async fn status(&self, workspace: RoomId) -> Result<TenantStatus, RequestError> {
        self.require_workspace(workspace).await?;
        let state = tenants::state_of(&self.host, workspace).await?;
        let suspended = state.suspended || self.host.is_deleted(workspace).await?;
        Ok(TenantStatus { workspace, suspended, erasure: state.erasure })
    }

    /// A repeated call signs the users out again, which completes an interrupted one.
    pub async fn suspend(&self, workspace: RoomId) -> Result<TenantStatus, RequestError> {
        self.require_workspace(workspace).await?;
        self.start_suspension(workspace).await?;
        self.status(workspace).await
    }

    /// Errors: `Forbidden` if the workspace is deleted or the tenant's erasure has been requested.
    pub async fn resume(&self, workspace: RoomId) -> Result<TenantStatus, RequestError> {
        self.require_workspace(workspace).await?;
        let is_deleted = self.host.is_deleted(workspace).await?;
        let resume = move |state: &mut TenantState| {
            if is_deleted || state.erasure.is_some() {
                return Err(RequestError::new(
                    ErrorCode::Forbidden,
                    "a tenant that is erased, or whose workspace is deleted, cannot be resumed",
                ));
            }
            state.suspended = false;
            Ok(())
        };
        rows::modify(&self.host, TenantState::initial(workspace), resume).await?;
        self.settings.reload(workspace);
        self.status(workspace).await
    }

    /// A repeated call goes through the tenant's users and rooms again, and keeps the progress.
    pub async fn erase(&self, workspace: RoomId) -> Result<TenantStatus, RequestError> {
        self.require_workspace(workspace).await?;
        // The job marks the tenant too, so that a crash cannot leave a marked tenant without a job.
        self.schedule(0, Walk::start(workspace, Step::Keys)).await?;
        self.mark_erasure(workspace).await?;
        self.status(workspace).await
    }

    /// Suspends the tenant of a deleted workspace. It does nothing for any other room, or for a workspace that owns nothing.
    pub async fn after_deletion(&self, room: RoomId) -> Result<(), RequestError> {
        if self.tenants.of_room(room).await? != Some(room) {
            return Ok(());
        }
        for kind in [TenancyKind::User, TenancyKind::Room, TenancyKind::ApiKey] {
            if !self.tenants.page(kind, room, None, 1).await?.is_empty() {
                return self.start_suspension(room).await;
            }
        }
        Ok(())
    }

    async fn start_suspension(&self, workspace: RoomId) -> Result<(), RequestError> {
        rows::edit(&self.host, TenantState::initial(workspace), |state: &mut TenantState| state.suspended = true).await?;
        self.settings.reload(workspace);
        Ok(self.schedule(0, Walk::start(workspace, Step::SignOut)).await?)
    }

    async fn mark_erasure(&self, workspace: RoomId) -> Result<(), store::Error> {
        let requested_at = now_ms();
        let mark = move |state: &mut TenantState| {
            state.suspended = true;
            state.erasure.get_or_insert(TenantErasure { requested_at, finished_at: None, rooms: 0, users: 0 });
        };
        rows::edit(&self.host, TenantState::initial(workspace), mark).await?;
        self.settings.reload(workspace);
        Ok(())
    }

    async fn schedule(&self, delay_ms: u64, walk: Walk) -> Result<(), store::Error> {
        self.queue.schedule_in(delay_ms, to_msgpack(&walk)).await.map(drop)
    }

    async fn require_workspace(&self, workspace: RoomId) -> Result<(), RequestError> {
        if self.tenants.of_room(workspace).await? == Some(workspace) {
            return Ok(());
        }
        Err(RequestError::new(ErrorCode::NotFound, "no workspace has this id"))
    }
}

impl RoomData for Offboarding {
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.after_deletion(room).await?) })
    }
}
