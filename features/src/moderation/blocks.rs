//! Users blocking other users.

use std::sync::Arc;

use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{BlockList, HiddenMembers, Record, RequestList, RequestState, StoredRequest, Tenancy, TenancyKind, User};
use schema::{ErrorCode, RoomId, UserId};
use store::Range;
use store::records::decode;
use uuid::Uuid;

use super::requests::COMMIT_TIMEOUT_MS;
use crate::integrations::validate;
use crate::platform::cache::{Cache, Source};
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::rows;
use crate::{Host, now_ms};

const BLOCKED_MAX: usize = 5_000;

/// What a user has decided about other users.
#[derive(Default)]
pub(super) struct Lists {
    /// Sorted.
    blocked: Vec<UserId>,
    pub requests: Vec<StoredRequest>,
    /// Whether `privacy.open_presence` applies to the user. It is cached here, so that one entry per user decides about presence.
    pub has_open_presence: bool,
}

impl Lists {
    pub fn blocks(&self, other: UserId) -> bool {
        self.blocked.binary_search(&other).is_ok()
    }

    pub fn state(&self, room: RoomId) -> Option<RequestState> {
        self.requests.iter().find(|request| request.room == room).map(|request| request.state)
    }

    /// The rooms that the user may be in without having agreed to it. A declined room counts until its removal has surely committed.
    pub(crate) fn unaccepted(&self) -> impl Iterator<Item = RoomId> {
        let is_leaving = |request: &StoredRequest| request.state == RequestState::Declined && now_ms() < request.at + COMMIT_TIMEOUT_MS;
        self.requests.iter().filter(move |request| stays_unaccepted(request) || is_leaving(request)).map(|request| request.room)
    }
}

/// A direct room cannot be left.
fn stays_unaccepted(request: &StoredRequest) -> bool {
    request.state == RequestState::Pending || request.state == RequestState::Declined && request.room.is_direct()
}

pub(super) struct ListSource {
    has_open_presence: bool,
}

impl Source for ListSource {
    type Value = Lists;
    const TOPIC: &'static str = "moderation.blocks";
    const RELOAD_AFTER_MS: u64 = 300_000;

    fn heap_bytes(lists: &Lists) -> usize {
        size_of_val(&lists.blocked[..]) + size_of_val(&lists.requests[..])
    }

    async fn load(&self, host: &Host, user: Uuid) -> Result<Lists, RequestError> {
        let mut lists = Lists::default();
        for row in host.records().scan(Range::all(BlockList::key_of(UserId(user)), 2)).await? {
            if row.key.sort.is_empty() {
                lists.blocked = decode::<BlockList>(&row)?.blocked;
            } else {
                lists.requests = decode::<RequestList>(&row)?.requests;
            }
        }
        lists.has_open_presence = self.has_open_presence && host.records().get(Tenancy::key_of(TenancyKind::User, user)).await?.is_none();
        Ok(lists)
    }

    fn changed(&self, host: &Host, user: Uuid) {
        host.refresh_presence(UserId(user));
    }
}

/// Whether a room has a member whose presence its online count must not reveal.
pub(super) struct HiddenSource;

impl Source for HiddenSource {
    type Value = bool;
    const TOPIC: &'static str = "moderation.hidden";
    const RELOAD_AFTER_MS: u64 = 300_000;

    async fn load(&self, host: &Host, room: Uuid) -> Result<bool, RequestError> {
        Ok(!rows::load(host, HiddenMembers { room: RoomId(room), users: Vec::new() }).await?.users.is_empty())
    }

    fn changed(&self, host: &Host, room: Uuid) {
        host.refresh_online_count(RoomId(room));
    }
}

#[derive(Clone)]
pub struct Blocks {
    pub(super) host: Host,
    pub(super) lists: Arc<Cache<ListSource>>,
    pub(super) hidden: Arc<Cache<HiddenSource>>,
}

impl Blocks {
    pub fn new(host: Host) -> Self {
        Self::with_open_presence(host, false)
    }

    pub(super) fn with_open_presence(host: Host, has_open_presence: bool) -> Self {
        Self { lists: Cache::new(host.clone(), ListSource { has_open_presence }), hidden: Cache::new(host.clone(), HiddenSource), host }
    }

    /// Whether `user` has blocked `other`.
    pub async fn has_blocked(&self, user: UserId, other: UserId) -> Result<bool, RequestError> {
        Ok(self.lists.get(user.0).await?.blocks(other))
    }

    /// Whether `privacy.open_presence` lets the two users watch each other without a shared room.
    pub async fn share_open_presence(&self, user: UserId, other: UserId) -> Result<bool, RequestError> {
        Ok(self.lists.get(user.0).await?.has_open_presence && self.lists.get(other.0).await?.has_open_presence)
    }

    /// Whether `author` must not notify or ring `user` from the room: the user has blocked the author, or not accepted the room.
    pub(crate) async fn silences(&self, user: UserId, author: UserId, room: RoomId) -> Result<bool, RequestError> {
        let lists = self.lists.get(user.0).await?;
        Ok(lists.blocks(author) || lists.unaccepted().any(|other| other == room))
    }

    pub(super) async fn unaccepted_rooms(&self, user: UserId) -> Result<Vec<RoomId>, RequestError> {
        Ok(self.lists.read(user.0).await?.unaccepted().collect())
    }

    pub async fn list(&self, user: UserId) -> Result<Vec<UserId>, RequestError> {
        Ok(self.lists.read(user.0).await?.blocked)
    }

    pub async fn set(&self, user: UserId, other: UserId, is_blocked: bool) -> Result<(), RequestError> {
        validate::require(user != other, "you cannot block yourself")?;
        if is_blocked && self.host.records().get(User::key_of(other)).await?.is_none() {
            return Err(RequestError::new(ErrorCode::NotFound, "no such user"));
        }
        let change = |list: &mut BlockList| {
            list.blocked.retain(|id| *id != other);
            list.blocked.extend(is_blocked.then_some(other));
            list.blocked.sort_unstable();
            validate::require(list.blocked.len() <= BLOCKED_MAX, format!("you can block at most {BLOCKED_MAX} users"))
        };
        rows::modify(&self.host, BlockList { user, blocked: Vec::new() }, change).await?;
        self.publish(user, &[RoomId::direct(user, other)]).await?;
        self.host.signal_user(user, "blocks", "");
        Ok(())
    }

    /// Follows a change of the user's lists that concerns these rooms.
    pub(super) async fn publish(&self, user: UserId, rooms: &[RoomId]) -> Result<(), RequestError> {
        boxed(async move {
            self.lists.invalidate(user.0);
            let lists = self.lists.get(user.0).await?;
            for &room in rooms {
                let is_blocked = room.is_direct() && lists.blocked.iter().any(|other| RoomId::direct(user, *other) == room);
                let is_hidden = is_blocked || lists.requests.iter().any(|request| request.room == room && stays_unaccepted(request));
                let mark = |row: &mut HiddenMembers| {
                    row.users.retain(|other| *other != user);
                    row.users.extend(is_hidden.then_some(user));
                };
                let (before, after) = rows::edit(&self.host, HiddenMembers { room, users: Vec::new() }, mark).await?;
                if before != after {
                    self.hidden.invalidate(room.0);
                }
            }
            Ok(())
        })
        .await
    }
}

impl PersonalData for Blocks {
    fn name(&self) -> &'static str {
        "blocks"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>> {
        Box::pin(async move { Ok(serde_json::to_value(self.list(user).await?)?) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let rooms = self.unaccepted_rooms(user).await?;
            self.host.records().delete(BlockList::key_of(user)).await?;
            self.host.records().delete(RequestList { user, requests: Vec::new() }.key()).await?;
            Ok(self.publish(user, &rooms).await?)
        })
    }
}
