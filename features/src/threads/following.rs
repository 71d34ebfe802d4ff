//! Who follows a thread, and how far each follower has read it.

use std::time::Duration;

use schema::error::RequestError;
use schema::record::{ThreadFollowersRow, ThreadMarker};
use schema::timing::Backoff;
use schema::{ErrorCode, RoomId, UserId};
use tokio::time::{Instant, sleep};

use super::{Threads, list, markers, rows};
use crate::Host;
use crate::platform::current;

const FOLLOWERS_MAX: usize = 10_000;
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// The room's current members who follow the thread. Waits briefly until the reply with the seq `reply` has been counted.
pub async fn followers(host: &Host, room: RoomId, root: u64, reply: u64) -> Result<Vec<UserId>, store::Error> {
    let following = following(host, room, root, reply).await?;
    members_among(host, room, &following).await
}

/// Like [`followers`], but includes users who have left the room.
pub(crate) async fn following(host: &Host, room: RoomId, root: u64, reply: u64) -> Result<Vec<UserId>, store::Error> {
    let deadline = Instant::now() + CATCH_UP_TIMEOUT;
    let mut backoff = Backoff::new(Duration::from_millis(5), CATCH_UP_TIMEOUT);
    while rows::load(host, rows::thread(room, root)).await?.applied < reply && Instant::now() < deadline {
        sleep(backoff.next_delay()).await;
    }
    Ok(rows::load(host, rows::followers(room, root)).await?.following)
}

pub(super) async fn members_among(host: &Host, room: RoomId, users: &[UserId]) -> Result<Vec<UserId>, store::Error> {
    let are_members = host.are_members(room, users).await?;
    Ok(users.iter().zip(are_members).filter_map(|(user, is_member)| is_member.then_some(*user)).collect())
}

/// Has no effect if the user unfollowed at or after the seq `as_of`.
pub(super) fn add_follower(row: &mut ThreadFollowersRow, user: UserId, as_of: u64) {
    row.unfollowed.retain(|(other, head)| *other != user || *head >= as_of);
    if row.following.len() < FOLLOWERS_MAX && !row.following.contains(&user) && row.unfollowed.iter().all(|(other, _)| *other != user) {
        row.following.push(user);
    }
}

impl Threads {
    /// The room's head. Errors: `NotFound` if the user may not read the room, or it has no event `root`.
    async fn head_for(&self, user: UserId, room: RoomId, root: u64) -> Result<u64, RequestError> {
        let head = self.host.room_for(user, room).await?.view().await?.head;
        if (1..=head).contains(&root) { Ok(head) } else { Err(ErrorCode::NotFound.into()) }
    }

    /// Replies from before this call count as read.
    pub async fn follow(&self, user: UserId, room: RoomId, root: u64) -> Result<(), RequestError> {
        self.follow_from(user, room, root, None).await
    }

    /// Makes the replies after the seq `read` unread, and follows the thread, so that the user's list shows them.
    pub async fn mark_unread(&self, user: UserId, room: RoomId, root: u64, read: u64) -> Result<(), RequestError> {
        self.follow_from(user, room, root, Some(read)).await
    }

    async fn follow_from(&self, user: UserId, room: RoomId, root: u64, read: Option<u64>) -> Result<(), RequestError> {
        let head = self.head_for(user, room, root).await?;
        let thread = rows::load(&self.host, rows::thread(room, root)).await?;
        if thread.posted == 0 && current::visible(&self.host, user, &[(room, root)]).await?.is_empty() {
            return Err(ErrorCode::NotFound.into());
        }
        let row = rows::update(&self.host, rows::followers(room, root), |row| add_follower(row, user, u64::MAX)).await?;
        if !row.following.contains(&user) {
            return Err(RequestError::new(ErrorCode::TooLong, format!("a thread can have at most {FOLLOWERS_MAX} followers")));
        }
        let marker = ThreadMarker { room, root, last: thread.last_seq.max(root), read: head };
        list::change(&self.host, user, |threads| {
            markers::move_to_top(threads, marker, 0);
            if let Some(read) = read {
                markers::mark_unread(threads, room, root, read.min(head));
            }
        })
        .await?;
        self.host.signal_user(user, "threads", "");
        Ok(())
    }

    /// Only the user's own next reply, or `follow`, undoes this.
    pub async fn unfollow(&self, user: UserId, room: RoomId, root: u64) -> Result<(), RequestError> {
        let head = self.head_for(user, room, root).await?;
        rows::update(&self.host, rows::followers(room, root), |row| {
            row.following.retain(|other| *other != user);
            row.unfollowed.retain(|(other, _)| *other != user);
            row.unfollowed.insert(0, (user, head));
            row.unfollowed.truncate(FOLLOWERS_MAX);
        })
        .await?;
        list::change(&self.host, user, |threads| markers::unfollow(threads, room, root)).await?;
        self.host.signal_user(user, "threads", "");
        Ok(())
    }

    /// The marker only rises.
    pub async fn mark_read(&self, user: UserId, room: RoomId, root: u64, seq: u64) -> Result<(), RequestError> {
        let seq = seq.min(self.head_for(user, room, root).await?);
        list::change(&self.host, user, |threads| markers::mark_read(threads, room, root, seq)).await?;
        self.host.signal_user(user, "threads", "");
        self.record_receipt(user, room, root, seq).await
    }

    pub async fn mark_all_read(&self, user: UserId) -> Result<(), RequestError> {
        list::change(&self.host, user, |threads| threads.iter_mut().for_each(|marker| marker.read = marker.read.max(marker.last))).await?;
        self.host.signal_user(user, "threads", "");
        Ok(())
    }
}
