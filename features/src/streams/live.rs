//! Text that grows on the room's owner node, and the signals that stream it. The assistant and other bots share it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::{JobId, RoomId, UserId};
use serde::Serialize;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use crate::Host;
use crate::moderation::Moderation;

/// The first text is sent at once, and later text in batches, so that a fast writer cannot flood a large room.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(80);

/// The public state of a stream. A signal has the same form, with only the added text.
pub trait Frame: Clone + Serialize + Send + 'static {
    const SIGNAL: &'static str;
    type Outcome;

    /// The text, the version and the outcome.
    fn progress(&mut self) -> (&mut String, &mut u32, &mut Option<Self::Outcome>);
}

pub trait TextSource: Send {
    type End;

    /// Waits for more text and appends it. It must be safe to cancel.
    fn read_into(&mut self, text: &mut String) -> impl Future<Output = Result<(), Self::End>> + Send;
}

/// One stream. `input` is whatever its writer needs.
pub struct Live<F, I = ()> {
    host: Host,
    pub id: JobId,
    pub room: RoomId,
    /// The user who started it.
    pub user: UserId,
    /// Only `user` may see it.
    pub is_private: bool,
    pub input: I,
    pub stop: Notify,
    /// Exactly what the signals so far add up to.
    state: Mutex<F>,
}

impl<F: Frame, I> Live<F, I> {
    pub fn new(host: Host, id: JobId, room: RoomId, user: UserId, state: F, input: I) -> Self {
        Self { host, id, room, user, is_private: false, input, stop: Notify::new(), state: Mutex::new(state) }
    }

    pub fn snapshot(&self) -> F {
        self.state.lock().clone()
    }

    /// Changes fields other than the progress. The next signal carries them.
    pub fn update(&self, change: impl FnOnce(&mut F)) {
        change(&mut *self.state.lock());
    }

    /// Sends the part of `text` that goes beyond the published text. Nothing follows an outcome.
    pub fn publish(&self, text: &str, outcome: Option<F::Outcome>) {
        let mut state = self.state.lock();
        let (published, version, ended) = state.progress();
        if ended.is_some() {
            return;
        }
        *version += 1;
        *ended = outcome;
        let added = text.get(published.len()..).unwrap_or_default();
        let mut whole = std::mem::replace(published, added.to_owned());
        self.signal(&state);
        whole.push_str(added);
        *state.progress().0 = whole;
    }

    /// Starts over if the source has withdrawn published text. The gap in the versions makes clients reload it.
    /// Returns whether it did.
    fn restart_unless_continued_by(&self, text: &str) -> bool {
        let mut state = self.state.lock();
        let (published, version, ended) = state.progress();
        let restarts = ended.is_none() && !text.starts_with(published.as_str());
        if restarts {
            (*published, *version) = (String::new(), *version + 2);
            self.signal(&state);
        }
        restarts
    }

    fn signal(&self, frame: &F) {
        let data = serde_json::to_string(frame).unwrap_or_default();
        if self.is_private {
            self.host.signal_user(self.user, F::SIGNAL, data);
        } else {
            self.host.signal_room(self.room, F::SIGNAL, data);
        }
    }

    /// Collects the source's text in `text` and publishes what the content rules allow `author` to post, until the source ends.
    pub async fn relay<S: TextSource>(&self, moderation: &Moderation, author: UserId, source: &mut S, text: &mut String) -> S::End {
        let mut checked = 0;
        let mut next_signal = Instant::now();
        loop {
            let has_new_text = text.len() > checked;
            let read = tokio::select! {
                read = source.read_into(text) => read,
                () = sleep_until(next_signal), if has_new_text => Ok(()),
            };
            if self.restart_unless_continued_by(text) || text.len() < checked {
                checked = 0;
            }
            if let Err(end) = read {
                return end;
            }
            if text.len() > checked && Instant::now() >= next_signal {
                // A match only pauses the stream, because an unfinished word can match a rule that the whole word does not.
                if self.is_private || self.may_show(moderation, author, text.as_str()).await.unwrap_or(false) {
                    self.publish(text.as_str(), None);
                }
                (checked, next_signal) = (text.len(), Instant::now() + SIGNAL_INTERVAL);
            }
        }
    }

    async fn may_show(&self, moderation: &Moderation, author: UserId, text: &str) -> Result<bool, RequestError> {
        Ok(moderation.allows_text(author, self.room, text).await? && !self.is_encrypted().await?)
    }

    /// Signals are plaintext, so encrypting the room must end the stream. The owner answers from memory.
    pub async fn is_encrypted(&self) -> Result<bool, store::Error> {
        Ok(self.host.cached_room(self.room).await?.is_some_and(|view| view.encrypted_since.is_some()))
    }
}

type ByRoom<F, I> = HashMap<RoomId, Vec<Arc<Live<F, I>>>>;

/// The streams of this node's rooms.
pub(crate) struct LiveSet<F, I = ()>(Arc<Mutex<ByRoom<F, I>>>);

impl<F, I> Default for LiveSet<F, I> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

/// Keeps a stream listed.
pub struct Registration<F, I = ()> {
    set: LiveSet<F, I>,
    pub live: Arc<Live<F, I>>,
}

impl<F, I> Drop for Registration<F, I> {
    fn drop(&mut self) {
        self.set.remove(&self.live);
    }
}

impl<F, I> LiveSet<F, I> {
    /// Lists and announces the stream.
    pub fn start(&self, live: Live<F, I>) -> Registration<F, I>
    where
        F: Frame,
    {
        let live = Arc::new(live);
        self.0.lock().entry(live.room).or_default().push(live.clone());
        live.signal(&live.snapshot());
        Registration { set: Self(self.0.clone()), live }
    }

    pub fn visible_to(&self, user: UserId, room: RoomId) -> Vec<Arc<Live<F, I>>> {
        let mut streams = self.0.lock().get(&room).cloned().unwrap_or_default();
        streams.retain(|live| !live.is_private || live.user == user);
        streams
    }

    /// Another stream with the same id stays listed.
    pub fn remove(&self, live: &Arc<Live<F, I>>) {
        let mut rooms = self.0.lock();
        let Some(streams) = rooms.get_mut(&live.room) else { return };
        streams.retain(|other| !Arc::ptr_eq(other, live));
        if streams.is_empty() {
            rooms.remove(&live.room);
        }
    }
}
