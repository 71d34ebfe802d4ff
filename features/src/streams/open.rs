//! Opens a stream, and runs it until it ends.

use std::sync::Arc;
use std::time::Duration;

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::{MessageStream, OpenStream, StreamOutcome, StreamStatus};
use schema::{ErrorCode, JobId, RoomId, UserId};
use store::ephemeral::Budget;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use uuid::Uuid;

use super::live::{Live, TextSource};
use super::{BotStream, Streams, append, text};
use crate::derive_cmid;
use crate::integrations::validate;

const STREAMS_PER_ROOM_MAX: usize = 16;
/// For each bot in each room: the default rate of a user's posts.
const OPENS: Budget = Budget { name: "new streams", burst: 20, interval_ms: 500 };
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The text that a bot sends. It ends when the bot falls silent.
struct Appends {
    received: watch::Receiver<String>,
    idle_timeout: Duration,
    last: Instant,
}

impl TextSource for Appends {
    type End = ();

    async fn read_into(&mut self, text: &mut String) -> Result<(), ()> {
        timeout_at(self.last + self.idle_timeout, self.received.changed()).await.map_err(drop)?.map_err(drop)?;
        self.last = Instant::now();
        text.push_str(&self.received.borrow_and_update()[text.len()..]);
        Ok(())
    }
}

impl Streams {
    pub(super) async fn open(self: &Arc<Self>, user: UserId, room: RoomId, request: OpenStream) -> Result<StreamStatus, RequestError> {
        let OpenStream { key, text: initial, reply, thread } = request;
        let is_repeatable = key.is_some();
        let key = key.unwrap_or_else(|| Uuid::new_v4().to_string());
        validate::line("key", &key, 1..=128)?;
        let id = JobId(derive_cmid(&[b"stream", room.as_bytes(), user.as_bytes(), key.as_bytes()]).0);
        if let Some(live) = self.find(user, room, id) {
            return append(&live, &initial, Some(0));
        }
        self.admit(OPENS, user, room).await?;
        if is_repeatable && let Some(status) = self.stored(user, room, id).await? {
            return Ok(status);
        }
        text::append(&mut String::new(), &initial, None)?;
        let state = MessageStream { id, room, user, reply, thread, version: 0, text: String::new(), outcome: None };
        self.check(&state).await?;
        let tenant = crate::tenants::Tenants::new(self.host.clone()).of_room(room).await?;
        append(&*self.start(state, tenant)?, &initial, Some(0))
    }

    /// Refuses a stream whose message the room would refuse.
    async fn check(&self, stream: &MessageStream) -> Result<(), RequestError> {
        self.host.permit(stream.user, stream.room, Action::Post).await?;
        if self.host.is_encrypted(stream.room).await? {
            return Err(RequestError::new(ErrorCode::Forbidden, "streaming is unavailable in end-to-end encrypted rooms"));
        }
        for (field, seq) in [("reply", stream.reply), ("thread", stream.thread.map(|thread| thread.root))] {
            let Some(seq) = seq else { continue };
            let (messages, _) = self.host.room_for(stream.user, stream.room).await?.messages_at(&[seq]).await?;
            validate::require(!messages.is_empty(), format!("field `{field}`: no such message"))?;
        }
        Ok(())
    }

    fn start(self: &Arc<Self>, state: MessageStream, tenant: Option<RoomId>) -> Result<Arc<BotStream>, RequestError> {
        let id = state.id;
        let room = state.room;
        let user = state.user;
        let _opening = self.opening.lock();
        if let Some(live) = self.find(user, room, id) {
            return Ok(live);
        }
        if self.open.visible_to(user, room).len() >= STREAMS_PER_ROOM_MAX {
            let detail = format!("a room can have at most {STREAMS_PER_ROOM_MAX} open streams; finish one first");
            return Err(RequestError::new(ErrorCode::RateLimited, detail));
        }
        let full = || RequestError::new(ErrorCode::Busy, "this node has too many open streams; retry later");
        let permit = self.permits.try_acquire(tenant).ok_or_else(full)?;
        let (input, received) = watch::channel(String::new());
        let registration = self.open.start(Live::new(self.host.clone(), id, room, user, state, input));
        let streams = self.clone();
        let live = registration.live.clone();
        crate::task::spawn(async move {
            streams.run(&registration.live, received).await;
            drop((registration, permit));
        });
        Ok(live)
    }

    async fn run(&self, live: &Arc<BotStream>, received: watch::Receiver<String>) {
        let mut appends = Appends { received, idle_timeout: self.settings.idle_timeout, last: Instant::now() };
        let mut text = String::new();
        let until_abandoned = async {
            live.relay(&self.moderation, live.user, &mut appends, &mut text).await;
            Box::pin(self.finish_abandoned(live)).await;
        };
        tokio::select! {
            () = until_abandoned => {}
            () = live.stop.notified() => {}
            () = self.supervise(live) => {}
        }
    }

    /// Returns when the room has moved, where the bot can continue, or when it is encrypted or the bot may no longer post.
    async fn supervise(&self, live: &Arc<BotStream>) {
        loop {
            sleep(RECHECK_INTERVAL).await;
            if !self.host.owns(live.room) {
                return;
            }
            let is_encrypted = live.is_encrypted().await.unwrap_or(false);
            if is_encrypted || self.is_refused(live.user, live.room).await || !self.registry.is_bot(live.user) {
                self.end(live, StreamOutcome::Cancelled);
                return;
            }
        }
    }

    /// Asks for `Signal`, because slow mode refuses a post for a while after each of the bot's other messages.
    async fn is_refused(&self, user: UserId, room: RoomId) -> bool {
        self.host.authorize(user, room, Action::Signal).await.is_err_and(|code| !code.is_temporary())
    }
}
