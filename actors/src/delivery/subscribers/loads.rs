//! Reads the pins, totals and options that an open room's audience lacks. One read runs per room and node, and all viewers share it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::snapshot::{MessageTotals, OwnReaction, ViewerOptions, ViewerOptionsUpdate, ViewerPin};
use schema::{RoomId, ServerEvent, UserId};
use tokio::sync::Notify;

use super::audience::{Audience, Stream};
use super::summary::{Loaded, PINS_MAX, Pin, Summary, Wanted};
use super::totals::Totals;
use super::window::Window;
use super::{Outgoing, Subscribers};
use crate::history::Reader;

const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The pins, oldest message first, among which a new window looks for the newest.
const PINS_SCANNED_MAX: usize = 1_000;

/// The reactions to a page's messages.
pub(crate) struct PageTotals {
    pub head: u64,
    pub totals: Vec<MessageTotals>,
    pub own: Vec<OwnReaction>,
}

struct Load {
    room: RoomId,
    workspace: Option<RoomId>,
    wanted: Option<Wanted>,
    /// The seq of the access event whose options are wanted.
    access_seq: Option<u64>,
    /// Also identifies the audience, which may be replaced during the read.
    finished: Arc<Notify>,
}

/// `None` where nothing was wanted or the read failed.
#[derive(Default)]
struct LoadResult {
    loaded: Option<Loaded>,
    options: Option<ViewerOptions>,
}

impl Load {
    async fn run(&self, reader: &Reader) -> Result<LoadResult, store::Error> {
        let mut result = LoadResult::default();
        if let Some(wanted) = &self.wanted {
            result.loaded = Some(read_wanted(reader, self.room, wanted).await?);
        }
        if let Some(seq) = self.access_seq {
            result.options = Some(reader.viewer_options(self.room, self.workspace, seq).await?);
        }
        Ok(result)
    }
}

impl Audience {
    /// Starts reading what is missing, unless a read is running.
    pub fn start_load(&mut self, room: RoomId) {
        let (false, Stream::Ready(window)) = (self.is_loading, &mut self.stream) else { return };
        let wanted = window.summary.begin_read();
        let access_seq = std::mem::take(&mut self.wants_options).then_some(self.access.0);
        if wanted.is_none() && access_seq.is_none() {
            return;
        }
        self.is_loading = true;
        let load = Load { room, workspace: self.workspace, wanted, access_seq, finished: self.load_finished.clone() };
        let subscribers = self.subscribers.clone();
        let reader = self.reader.clone();
        tokio::spawn(async move {
            let result = match load.run(&reader).await {
                Ok(result) => result,
                Err(error) => {
                    tracing::warn!(%room, %error, "failed to read the pins, reactions or options for a room's viewers");
                    tokio::time::sleep(RETRY_DELAY).await;
                    LoadResult::default()
                }
            };
            if let Some(subscribers) = subscribers.upgrade() {
                subscribers.finish_load(&load, result);
            }
            load.finished.notify_waiters();
        });
    }

    /// Returns the frames that announce the result.
    fn finish_load(&mut self, load: &Load, result: LoadResult) -> Vec<ServerEvent> {
        let room = load.room;
        let mut frames = Vec::new();
        self.is_loading = false;
        let Stream::Ready(window) = &mut self.stream else { return frames };
        if let Some(wanted) = &load.wanted {
            window.evict_totals();
            for Pin { message, author } in window.summary.end_read(wanted, result.loaded) {
                let totals = window.summary.totals.get(message.event.seq);
                let pin = ViewerPin { room, head: window.head(), message, totals, authors: Vec::from_iter(author) };
                frames.push(ServerEvent::Pinned(Box::new(pin)));
            }
        }
        if load.access_seq == Some(self.access.0) {
            self.wants_options |= result.options.is_none();
            if let Some(options) = result.options.filter(|options| self.options.as_ref() != Some(options)) {
                self.options = Some(options.clone());
                frames.push(ServerEvent::ViewerOptions(ViewerOptionsUpdate { room, options }));
            }
        }
        self.clear_frames();
        self.start_load(room);
        frames
    }
}

impl Subscribers {
    fn finish_load(&self, load: &Load, result: LoadResult) {
        let mut shard = self.shard(load.room).lock();
        let Some(entry) = shard.get_mut(&load.room) else { return };
        let audience = entry.audience.as_deref_mut().filter(|audience| Arc::ptr_eq(&audience.load_finished, &load.finished));
        let Some(frames) = audience.map(|audience| audience.finish_load(load, result)) else { return };
        let mut outgoing = Outgoing::default();
        frames.into_iter().for_each(|frame| entry.send_to_viewers(load.room, frame, &mut outgoing));
        self.schedule_totals(load.room, entry);
        self.push(outgoing);
    }

    /// Waits until the totals of these messages are known. Returns `None` if the room has no viewers on this node.
    pub(crate) async fn page_totals(&self, room: RoomId, messages: &BTreeSet<u64>, user: Option<UserId>) -> Option<PageTotals> {
        loop {
            let finished = self.with_audience(room, |audience| Some(audience.load_finished.clone()))?;
            // Created before the check, so that no wake-up is missed.
            let notified = finished.notified();
            let known = self.with_audience(room, |audience| {
                let Stream::Ready(window) = &mut audience.stream else { return None };
                if !window.summary.request(messages) {
                    audience.start_load(room);
                    return Arc::ptr_eq(&audience.load_finished, &finished).then_some(None);
                }
                let totals = &window.summary.totals;
                let own = user.map(|user| totals.own(messages, user)).unwrap_or_default();
                Some(Some(PageTotals { head: window.head(), totals: totals.list(messages), own }))
            })?;
            if known.is_some() {
                return known;
            }
            notified.await;
        }
    }

    fn with_audience<T>(&self, room: RoomId, update: impl FnOnce(&mut Audience) -> Option<T>) -> Option<T> {
        update(self.shard(room).lock().get_mut(&room)?.audience.as_deref_mut()?)
    }
}

/// Reads the summary for a new window. The events after the window's head must then be applied to it.
pub(super) async fn read_summary(reader: &Reader, room: RoomId, window: &Window) -> Result<Summary, store::Error> {
    let pinned = reader.pinned_seqs(room, PINS_SCANNED_MAX).await?;
    let pins: Vec<u64> = pinned.into_iter().rev().filter(|seq| *seq <= window.head()).take(PINS_MAX).collect();
    let wanted = Wanted { totals: window.message_seqs().chain(pins.iter().copied()).collect(), pins };
    Ok(Summary::new(read_wanted(reader, room, &wanted).await?, window.oldest_message()))
}

async fn read_wanted(reader: &Reader, room: RoomId, wanted: &Wanted) -> Result<Loaded, store::Error> {
    let mut totals = Totals::of(&wanted.totals);
    reader.replay_reactions(room, &wanted.totals, |event| totals.count(event)).await?;
    let reads: Vec<_> = wanted.pins.iter().map(|seq| reader.finished_message(room, *seq)).collect();
    let messages = try_join_all(reads).await?;
    let users: BTreeSet<UserId> = messages.iter().flatten().map(|message| message.event.user).collect();
    let authors = reader.authors(users).await?;
    let mut pins = Vec::new();
    for message in messages.into_iter().flatten() {
        let author = authors.iter().find(|author| author.user == message.event.user).cloned();
        pins.push(Pin { message, author });
    }
    Ok(Loaded { totals, pins })
}
