//! Notifies a message's large audiences in the background, so that the room's later mentions do not wait for them.
//!
//! A queued message has no record. It keeps the room's stored feed cursor before it, so the room's next owner queues it again.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::client::Status;
use schema::content::Thread;
use schema::timing::Backoff;
use schema::{RoomId, UserId};
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::Notifier;
use super::decide::Subject;
use super::dispatch::Cause;
use super::held::HeldMessage;
use super::watchers::Watcher;
use crate::feed;
use crate::platform::batches::in_batches;
use crate::platform::retry::catch_panic;

pub(super) const USERS_PER_PAGE: usize = 100;
pub(super) const CONCURRENT_MESSAGES: usize = 8;
const CONCURRENT_ROOMS: usize = 64;
const POSTS_PER_BATCH: usize = 1_024;
const POSTS_PER_GIB: usize = 100_000;
/// The feed tracks each room that has a queue or a held push, and pauses its scans at half of its limit.
const FEED_ROOMS_DIVISOR: usize = 8;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(30));

/// A message whose followers, watchers or room members are still to be notified.
#[derive(Clone)]
pub(super) struct Post {
    pub seq: u64,
    pub at: u64,
    pub author: UserId,
    pub thread: Option<Thread>,
    pub mentions_all: bool,
    pub cause: Cause,
    /// The users whom the feed's handler has notified already.
    pub addressed: Vec<UserId>,
}

/// A queue's ID tells its worker whether the room was abandoned and queued again.
struct Queue {
    id: u64,
    posts: VecDeque<Post>,
}

#[derive(Default)]
struct Queues {
    rooms: HashMap<RoomId, Queue>,
    /// The queues that need a worker.
    new: Vec<(RoomId, u64)>,
    last_id: u64,
    posts: usize,
}

pub(super) struct FanOuts {
    queues: Mutex<Queues>,
    queued: Notify,
    permits: Semaphore,
    posts_max: usize,
    rooms_max: usize,
}

impl FanOuts {
    pub fn new() -> Self {
        Self {
            queues: Mutex::default(),
            queued: Notify::new(),
            permits: Semaphore::new(CONCURRENT_ROOMS),
            posts_max: store::memory::scaled_limit(POSTS_PER_GIB),
            rooms_max: feed::Limits::default().rooms / FEED_ROOMS_DIVISOR,
        }
    }

    /// Only the feed's handler may call this. Returns false if no memory is left.
    pub fn push(&self, room: RoomId, posts: &[Post]) -> bool {
        let mut guard = self.queues.lock();
        let queues = &mut *guard;
        if queues.posts >= self.posts_max || (queues.rooms.len() >= self.rooms_max && !queues.rooms.contains_key(&room)) {
            return false;
        }
        queues.posts += posts.len();
        let queue = queues.rooms.entry(room).or_insert_with(|| {
            queues.last_id += 1;
            queues.new.push((room, queues.last_id));
            self.queued.notify_one();
            Queue { id: queues.last_id, posts: VecDeque::new() }
        });
        queue.posts.extend(posts.iter().cloned());
        true
    }

    /// Each room's first queued message.
    pub fn first_seqs(&self) -> HashMap<RoomId, u64> {
        let queues = self.queues.lock();
        queues.rooms.iter().filter_map(|(room, queue)| Some((*room, queue.posts.iter().map(|post| post.seq).min()?))).collect()
    }

    pub fn remove_rooms(&self, rooms: &HashSet<RoomId>) {
        let mut queues = self.queues.lock();
        for room in rooms {
            let removed = queues.rooms.remove(room).map_or(0, |queue| queue.posts.len());
            queues.posts -= removed;
        }
    }

    /// Removes the first `finished` posts and returns the next ones. `None` ends the queue.
    fn advance(&self, room: RoomId, id: u64, finished: usize) -> Option<Vec<Post>> {
        let mut guard = self.queues.lock();
        let queues = &mut *guard;
        let queue = queues.rooms.get_mut(&room).filter(|queue| queue.id == id)?;
        queue.posts.drain(..finished);
        queues.posts -= finished;
        if queue.posts.is_empty() {
            queues.rooms.remove(&room);
            return None;
        }
        Some(queue.posts.iter().take(POSTS_PER_BATCH).cloned().collect())
    }

    /// A failed attempt, or another owner of the room, may have stored outcomes.
    fn mark_attempted(&self, room: RoomId) {
        if let Some(queue) = self.queues.lock().rooms.get_mut(&room) {
            queue.posts.iter_mut().for_each(|post| post.cause = Cause::Replay);
        }
    }
}

impl Notifier {
    pub(super) async fn run_fan_outs(self: Arc<Self>) {
        let mut workers = JoinSet::new();
        loop {
            let new = std::mem::take(&mut self.fan_outs.queues.lock().new);
            for (room, id) in new {
                workers.spawn(self.clone().drain_fan_outs(room, id));
            }
            tokio::select! {
                Some(_) = workers.join_next() => {}
                () = self.fan_outs.queued.notified() => {}
            }
        }
    }

    async fn drain_fan_outs(self: Arc<Self>, room: RoomId, id: u64) {
        let mut backoff = BACKOFF;
        let mut finished = 0;
        while let Some(posts) = self.fan_outs.advance(room, id, finished) {
            self.host.yield_to_posts().await;
            let permit = self.fan_outs.permits.acquire().await;
            // A room that has moved away stays queued until the feed abandons it, so that its cursor does not advance.
            if self.host.serves(self.host.slot_of(room)) {
                match catch_panic(Box::pin(self.fan_out(room, &posts))).await {
                    Ok(()) => {
                        finished = posts.len();
                        backoff = BACKOFF;
                        continue;
                    }
                    Err(error) => tracing::warn!(%room, error = format!("{error:#}"), "cannot notify a message's audience; retrying"),
                }
            }
            drop(permit);
            finished = 0;
            self.fan_outs.mark_attempted(room);
            sleep(backoff.next_delay()).await;
        }
    }

    /// Repeating it with `Cause::Replay` is harmless.
    pub(super) async fn fan_out(self: &Arc<Self>, room: RoomId, posts: &[Post]) -> anyhow::Result<()> {
        let with_device = self.record_replies(room, posts).await?;
        let watchers = self.watchers.get(room.0).await?;
        let mut calls = Vec::new();
        for post in posts {
            let followers = post.thread.and_then(|thread| with_device.get(&thread.root)).map(Vec::as_slice).unwrap_or_default();
            if post.mentions_all || !followers.is_empty() || !watchers.is_empty() {
                calls.push(self.notify_audience(room, post, followers, &watchers));
            }
        }
        in_batches(CONCURRENT_MESSAGES, calls).await.map(drop)
    }

    async fn notify_audience(
        self: &Arc<Self>,
        room: RoomId,
        post: &Post,
        followers: &[UserId],
        watchers: &[Watcher],
    ) -> anyhow::Result<()> {
        let Some(mut subject) = self.addressed_subject(room, post.seq).await? else { return Ok(()) };
        subject.followers = followers.iter().copied().collect();
        let watching = watchers.iter().filter(|watcher| watcher.wants(subject.thread, &subject.searchable));
        let mut users: BTreeSet<UserId> = watching.map(|watcher| watcher.user).chain(followers.iter().copied()).collect();
        users.retain(|user| *user != subject.author && !post.addressed.contains(user));
        // An edit has named these users, and the feed's handler may have notified them for it.
        let (edited, mut others): (Vec<UserId>, Vec<UserId>) = users.iter().copied().partition(|user| subject.mentioned.contains(user));
        self.dispatch(&subject, &edited, Cause::Replay).await?;
        let mentions_all = subject.mentions_channel || subject.mentions_here;
        if post.cause == Cause::NewMessage && !mentions_all {
            self.hold_for_active(HeldMessage::of(&subject), &mut others, watchers, &subject.searchable);
        }
        for page in others.chunks(USERS_PER_PAGE) {
            self.dispatch(&subject, page, post.cause).await?;
        }
        if mentions_all {
            users.extend(post.addressed.iter().chain(&subject.mentioned).copied());
            self.notify_members(&subject, &users, post.cause).await?;
        }
        Ok(())
    }

    async fn notify_members(self: &Arc<Self>, subject: &Subject, done: &BTreeSet<UserId>, cause: Cause) -> anyhow::Result<()> {
        let mut after = None;
        loop {
            anyhow::ensure!(self.host.serves(self.host.slot_of(subject.room)), "the room has moved to another node");
            let started = Instant::now();
            let members = self.host.members_unchecked(subject.room, after, USERS_PER_PAGE).await?;
            let mut users: Vec<UserId> = members.iter().map(|(user, _)| *user).filter(|user| !done.contains(user)).collect();
            if subject.mentions_here {
                let mut statuses = self.host.presence_in(subject.room, &users).await.into_iter();
                users.retain(|_| statuses.next() != Some(Status::Offline));
            }
            self.dispatch(subject, &users, cause).await?;
            let Some((last, _)) = members.get(USERS_PER_PAGE - 1) else { return Ok(()) };
            after = Some(*last);
            // Leaves at least half of the time to other rooms, and slows down with the store.
            sleep(started.elapsed()).await;
        }
    }
}
