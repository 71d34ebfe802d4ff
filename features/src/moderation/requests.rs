//! Message requests: rooms that a stranger added a user to. The user is a member, but is neither notified nor seen until they accept.

use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::{RequestList, RequestState, StoredRequest};
use schema::rest::{RoomRequest, ServerSettings};
use schema::{ErrorCode, RoomId, UserId};

use super::Blocks;
use super::blocks::ListSource;
use crate::platform::cache::Source;
use crate::platform::rows;
use crate::{Host, now_ms};

/// Per user. Beyond it the oldest answers are forgotten, those that protect the user last.
const STORED_MAX: usize = 2_000;
/// Channels are counted apart from other rooms, so that one workspace cannot keep other senders out.
const PENDING_MAX: usize = 500;
const PENDING_PER_SENDER_MAX: usize = 20;
const PENDING_PER_WORKSPACE_MAX: usize = 100;
/// A request or an answer is stored before the change of membership, which may never commit.
pub(super) const COMMIT_TIMEOUT_MS: u64 = 60_000;
/// Tells clients to list the requests again.
const SIGNAL: &str = "requests";

/// Records that the user has agreed to the room in advance, by an invitation link or an import. It overrides an earlier refusal.
pub async fn waive_request(host: &Host, user: UserId, room: RoomId) -> Result<(), RequestError> {
    if rows::load(host, ServerSettings::default()).await?.message_requests {
        let accepted = StoredRequest { room, workspace: None, from: user, at: now_ms(), state: RequestState::Accepted };
        let waive = |list: &mut RequestList| match list.requests.iter_mut().find(|request| request.room == room) {
            Some(request) if request.state == RequestState::Declined && !room.is_direct() => *request = accepted,
            Some(_) => {}
            None => insert(&mut list.requests, accepted),
        };
        rows::edit(host, empty(user), waive).await?;
        host.broadcast(ListSource::TOPIC, user.to_string());
    }
    Ok(())
}

impl Blocks {
    /// Pending requests and declined direct rooms, newest first. A pending workspace stands for its channels.
    pub async fn requests(&self, user: UserId) -> Result<Vec<RoomRequest>, RequestError> {
        let lists = self.lists.read(user.0).await?;
        let mut listed = Vec::new();
        let mut stale = Vec::new();
        for &StoredRequest { room, workspace, from, at, state } in lists.requests.iter().rev() {
            let is_pending = state == RequestState::Pending;
            if is_pending && now_ms() > at + COMMIT_TIMEOUT_MS && self.host.role(room, user).await?.is_none() {
                stale.push((room, at));
            } else if is_pending && workspace.and_then(|workspace| lists.state(workspace)) != Some(RequestState::Pending) {
                listed.push(RoomRequest { room, from, at, declined: false });
            } else if state == RequestState::Declined && room.is_direct() {
                listed.push(RoomRequest { room, from, at, declined: true });
            }
        }
        if !stale.is_empty() {
            rows::edit(&self.host, empty(user), |list| list.requests.retain(|each| !stale.contains(&(each.room, each.at)))).await?;
            self.publish(user, &stale.iter().map(|(room, _)| *room).collect::<Vec<_>>()).await?;
        }
        Ok(listed)
    }

    /// Errors: `NotFound` if the room never was a request.
    pub async fn accept(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        self.answer(user, room, RequestState::Accepted).await
    }

    /// The server removes the user, so that the sender cannot trap them as the room's last owner.
    pub async fn decline(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        if self.lists.read(user.0).await?.state(room) == Some(RequestState::Accepted) {
            return Err(RequestError::new(ErrorCode::NotFound, "you have accepted this room; leave it or block its sender instead"));
        }
        self.answer(user, room, RequestState::Declined).await?;
        if !room.is_direct() {
            self.host.submit_if_present(room, RoomCommand::Kick { user }).await?;
        }
        Ok(())
    }

    /// The answer to a workspace also applies to its pending channels.
    pub(super) async fn answer(&self, user: UserId, room: RoomId, state: RequestState) -> Result<(), RequestError> {
        let answer = |list: &mut RequestList| {
            let is_answered =
                |each: &&mut StoredRequest| each.room == room || each.workspace == Some(room) && each.state == RequestState::Pending;
            let mut rooms = Vec::new();
            for request in list.requests.iter_mut().filter(is_answered) {
                (request.state, request.at) = (state, now_ms());
                rooms.push(request.room);
            }
            if rooms.is_empty() { Err(RequestError::from(ErrorCode::NotFound)) } else { Ok(rooms) }
        };
        let rooms = rows::modify(&self.host, empty(user), answer).await?;
        self.announce(user, &rooms).await
    }

    /// Returns false if the user has too many pending requests.
    pub(super) async fn add_request(&self, user: UserId, new: StoredRequest) -> Result<bool, RequestError> {
        let add = |list: &mut RequestList| {
            let is_alike =
                |each: &&StoredRequest| each.state == RequestState::Pending && each.workspace.is_some() == new.workspace.is_some();
            let pending = || list.requests.iter().filter(is_alike).filter(|each| each.room != new.room);
            let fits_source = match new.workspace {
                Some(_) => pending().filter(|each| each.workspace == new.workspace).count() < PENDING_PER_WORKSPACE_MAX,
                None => pending().filter(|each| each.from == new.from).count() < PENDING_PER_SENDER_MAX,
            };
            let fits = fits_source && pending().count() < PENDING_MAX;
            if fits {
                insert(&mut list.requests, new);
            }
            Ok::<_, RequestError>(fits)
        };
        let fits = rows::modify(&self.host, empty(user), add).await?;
        if fits {
            self.announce(user, &[new.room]).await?;
        }
        Ok(fits)
    }

    async fn announce(&self, user: UserId, rooms: &[RoomId]) -> Result<(), RequestError> {
        self.host.signal_user(user, SIGNAL, "");
        self.publish(user, rooms).await
    }
}

fn empty(user: UserId) -> RequestList {
    RequestList { user, requests: Vec::new() }
}

fn insert(requests: &mut Vec<StoredRequest>, new: StoredRequest) {
    requests.retain(|request| request.room != new.room);
    let is_answered = |request: &StoredRequest| request.state != RequestState::Pending;
    // A channel can be entered only through its workspace, whose own answer remains.
    let is_harmless =
        |request: &StoredRequest| request.state == RequestState::Accepted || is_answered(request) && request.workspace.is_some();
    if requests.len() >= STORED_MAX
        && let Some(index) = requests.iter().position(is_harmless).or_else(|| requests.iter().position(is_answered))
    {
        requests.remove(index);
    }
    requests.push(new);
}
