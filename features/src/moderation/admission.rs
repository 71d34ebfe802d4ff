//! Checks the users whom another user adds to a room: the sender must be allowed to, their room list must have space,
//! and a stranger's room becomes a request.

use std::time::Duration;

use futures_util::future::try_join_all;
use schema::error::{Reason, RequestError};
use schema::record::{RequestState, StoredRequest};
use schema::{RoomId, RoomKind, UserId};
use store::memory::Bounds;
use tokio::time::Instant;

use super::Blocks;
use super::blocks::Lists;
use super::room_limits::{Limit, RoomLimits};
use crate::now_ms;
use crate::platform::cache::Expiring;
use crate::tenants::{Entry, Tenants};

/// How long a verdict is remembered.
const REMEMBER_MS: u64 = 10_000;
/// A room waits for its verdict, so the largest addition must always fit.
const BOUNDS: Bounds = Bounds { bytes_min: 8 << 20, ..Bounds::up_to(16 << 20) };
const USERS_AT_ONCE: usize = 16;

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Addition {
    pub sender: UserId,
    pub room: RoomId,
    pub workspace: Option<RoomId>,
    /// Without the sender.
    pub users: Vec<UserId>,
    /// The kind of the room, if the sender creates it.
    pub creates: Option<RoomKind>,
}

/// The error is the text of the refusal.
pub type Verdict = Result<(), RequestError>;

pub struct Admission {
    blocks: Blocks,
    tenants: Tenants,
    verdicts: Expiring<Addition, Verdict>,
    limits: RoomLimits,
}

impl Admission {
    pub fn new(blocks: Blocks, tenants: Tenants) -> Self {
        let limits = RoomLimits::new(blocks.host.clone());
        let verdicts = Expiring::new(BOUNDS, Duration::from_millis(REMEMBER_MS), |addition: &Addition, _| size_of_val(&addition.users[..]));
        Self { blocks, tenants, verdicts, limits }
    }

    /// The result of [`Self::screen`]. Each can be taken once.
    pub(crate) fn take_verdict(&self, addition: &Addition) -> Option<Verdict> {
        self.verdicts.remove(addition)
    }

    /// Stores the requests before the room admits the addition, so that nothing notifies or reveals the users in between.
    pub async fn screen(&self, addition: Addition, needs_consent: bool) -> Result<(), RequestError> {
        let verdict = self.decide(&addition, needs_consent).await?;
        self.verdicts.insert(addition, verdict, Instant::now());
        Ok(())
    }

    async fn decide(&self, addition: &Addition, needs_consent: bool) -> Result<Verdict, RequestError> {
        let host = &self.blocks.host;
        let Addition { sender, room, workspace, .. } = addition;
        // The server API and imports create rooms with derived ids, and choose their first members.
        if addition.creates.is_some() && !room.is_client_generated() && !room.is_direct() {
            return Ok(Ok(()));
        }
        let entry = Entry { sender: *sender, room: *room, workspace: *workspace, users: &addition.users, creates: addition.creates };
        if let Some(refusal) = Box::pin(self.tenants.screen(entry)).await? {
            return Ok(Err(refusal));
        }
        let limit = if room.is_direct() { Limit::OpenDirect } else { Limit::Create };
        if addition.creates.is_some() && !self.limits.has_space(*sender, limit).await? {
            return Ok(Err(Reason::TooManyRooms.into()));
        }
        let needs_consent = needs_consent && !addition.users.is_empty() && !host.is_bot(*sender).await?;
        let senders_rooms = if needs_consent { host.joined_rooms(*sender).await? } else { Vec::new() };
        let mut strangers = Vec::new();
        for users in addition.users.chunks(USERS_AT_ONCE) {
            let checks: Vec<_> =
                users.iter().map(|user| self.check(addition, *user, needs_consent.then_some(&senders_rooms[..]))).collect();
            for (user, outcome) in users.iter().zip(try_join_all(checks).await?) {
                match outcome {
                    Ok(is_request) => strangers.extend(is_request.then_some(*user)),
                    Err(reason) => return Ok(Err(reason.into())),
                }
            }
        }
        let request = StoredRequest { room: *room, workspace: *workspace, from: *sender, at: now_ms(), state: RequestState::Pending };
        for users in strangers.chunks(USERS_AT_ONCE) {
            let writes: Vec<_> = users.iter().map(|user| self.blocks.add_request(*user, request)).collect();
            if try_join_all(writes).await?.contains(&false) {
                return Ok(Err(Reason::TargetTooManyRequests.into()));
            }
        }
        Ok(Ok(()))
    }

    /// Returns whether the addition is a request. `senders_rooms` is `None` if it cannot be one.
    async fn check(
        &self,
        addition: &Addition,
        user: UserId,
        senders_rooms: Option<&[RoomId]>,
    ) -> Result<Result<bool, Reason>, RequestError> {
        let limit = if addition.room.is_direct() { Limit::ReceiveDirect } else { Limit::Add };
        if !self.limits.has_space(user, limit).await? {
            return Ok(Err(Reason::TargetTooManyRooms));
        }
        let Some(senders_rooms) = senders_rooms else { return Ok(Ok(false)) };
        let lists = self.blocks.lists.read(user.0).await?;
        let state = lists.state(addition.room);
        let is_known = state == Some(RequestState::Accepted)
            || addition.workspace.is_some_and(|workspace| has_accepted(&lists, workspace))
            || self.blocks.host.is_bot(user).await?
            || self.shares_workspace(user, &lists, senders_rooms).await?;
        Ok(match state {
            Some(RequestState::Declined) if !is_known => Err(Reason::TargetDeclined),
            _ => Ok(!is_known),
        })
    }

    /// `senders_rooms` is sorted.
    async fn shares_workspace(&self, user: UserId, lists: &Lists, senders_rooms: &[RoomId]) -> Result<bool, RequestError> {
        let host = &self.blocks.host;
        for room in host.joined_rooms(user).await? {
            let is_shared = !room.is_direct() && senders_rooms.binary_search(&room).is_ok();
            let view = if is_shared { host.cached_room(room).await? } else { None };
            let workspace = view.and_then(|view| if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace });
            if workspace.is_some_and(|workspace| has_accepted(lists, workspace)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The user must be a member of the workspace.
fn has_accepted(lists: &Lists, workspace: RoomId) -> bool {
    lists.unaccepted().all(|room| room != workspace)
}
