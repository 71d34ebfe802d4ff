//! An open room's state on one node: its policy, and the window from which viewers start.
//!
//! It lives in the room's entry and changes under the same lock as the broadcasts, so a viewer who starts at head h gets exactly the events
//! after h, and none after the event that closes the room to them.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use schema::access::RoomAccess;
use schema::snapshot::ViewerOptions;
use schema::viewer::{Authors, Subscribed, SubscriptionStart};
use schema::{Event, InstallationId, RoomId, ServerEvent, UserId};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::reaction_buffer::is_reaction;
use super::window::Window;
use super::{Entry, Outgoing, Subscribers};
use crate::delivery::worker_queue::{EncodedEvent, ViewerCommand, WorkerCommand};
use crate::history::{Reader, View, access_after};

/// How long an audience without viewers is retained in a room that members still subscribe to.
const RETENTION: Duration = Duration::from_secs(30);
/// A load is abandoned once this many events wait for it.
const WAITING_MAX: usize = 10_000;
/// The encoded `subscribed` frames of one head. Viewers who resume together have few distinct positions.
pub(super) const FRAMES_MAX: usize = 64;
/// The signal by which the server reports a change of a room's custom data.
const ROOM_DATA_SIGNAL: &str = "room_data";

pub(super) struct Audience {
    /// Held while the state is loaded or confirmed, so that concurrent subscriptions share that work.
    pub refreshing: Arc<tokio::sync::Mutex<()>>,
    pub stream: Stream,
    /// The policy, and the seq of the event that set it.
    pub access: (u64, RoomAccess),
    /// When the latest successful check with the room's owner began, and the latest one for which the owner asked the store.
    pub confirmed_at: Option<Instant>,
    pub verified_at: Option<Instant>,
    pub used_at: Instant,
    /// Counts bans. A check of sanctions that was made while this changed must be repeated.
    pub bans: u64,
    pub local_viewers: u32,
    /// By start and resume position. Cleared whenever their content changes.
    frames: HashMap<(SubscriptionStart, u64), EncodedEvent>,
    /// Like `frames`, for level 5.
    pub snapshots: HashMap<(SubscriptionStart, u64), EncodedEvent>,
    /// When totals were last announced.
    pub totals_at: Option<Instant>,
    /// What was saved with `access`. `None` until it is read.
    pub options: Option<ViewerOptions>,
    pub wants_options: bool,
    /// The workspace of a channel. Set with the window.
    pub workspace: Option<RoomId>,
    /// Dropping it ends the task of `denials.rs`.
    pub denial_checks: Option<JoinSet<()>>,
    /// Whether a read of `loads.rs` is running.
    pub is_loading: bool,
    pub load_finished: Arc<Notify>,
    is_reading_names: bool,
    pub subscribers: Weak<Subscribers>,
    pub reader: Reader,
}

/// Invariant: a room has viewers only while this is `Ready`.
pub(super) enum Stream {
    Absent,
    /// The events that were broadcast since the load began.
    Loading(Vec<Arc<Event>>),
    Ready(Box<Window>),
}

/// What an anonymous connection would otherwise learn from `ready`.
#[derive(Clone, Copy)]
pub struct NodeInfo {
    pub installation: InstallationId,
    pub heartbeat_ms: u32,
}

impl Audience {
    pub fn new(subscribers: &Arc<Subscribers>, reader: &Reader) -> Self {
        Self {
            refreshing: Arc::default(),
            stream: Stream::Absent,
            access: Default::default(),
            confirmed_at: None,
            verified_at: None,
            used_at: Instant::now(),
            bans: 0,
            local_viewers: 0,
            frames: HashMap::new(),
            snapshots: HashMap::new(),
            totals_at: None,
            options: None,
            wants_options: false,
            workspace: None,
            denial_checks: None,
            is_loading: false,
            load_finished: Arc::default(),
            is_reading_names: false,
            subscribers: Arc::downgrade(subscribers),
            reader: reader.clone(),
        }
    }

    pub fn is_ready(&self) -> bool {
        matches!(self.stream, Stream::Ready(_))
    }

    /// Discards the window. The next subscription reads the policy again.
    pub fn reset(&mut self) {
        (self.stream, self.confirmed_at, self.verified_at) = (Stream::Absent, None, None);
        self.options = None;
        self.denial_checks = None;
        self.clear_frames();
    }

    pub(crate) fn clear_frames(&mut self) {
        self.frames.clear();
        self.snapshots.clear();
    }

    /// The policy may have been read at a later seq than this node has broadcast, so an older event must not replace it.
    pub fn apply(&mut self, event: &Arc<Event>) {
        match &mut self.stream {
            Stream::Loading(waiting) if waiting.len() < WAITING_MAX => return waiting.push(event.clone()),
            Stream::Loading(_) | Stream::Absent => return self.reset(),
            Stream::Ready(window) => window.apply(event),
        }
        if is_reaction(event) {
            return self.frames.clear();
        }
        self.clear_frames();
        if let Some(access) = access_after(event).filter(|_| event.seq > self.access.0) {
            self.access = (event.seq, access);
            self.options = None;
            self.wants_options = true;
        }
    }

    /// Reads the room's custom data again if the event reports that it has changed, and viewers may see it.
    pub(crate) fn on_ephemeral(&mut self, room: RoomId, event: &ServerEvent) {
        let is_change = matches!(event, ServerEvent::Signal(signal) if signal.user == UserId::SYSTEM && signal.kind == ROOM_DATA_SIGNAL);
        if is_change && self.options.as_ref().is_none_or(|options| options.show_custom) {
            self.wants_options = true;
            self.start_load(room);
        }
    }

    /// The first frame of a subscription. `None` unless the stream is ready.
    pub fn subscribed(&mut self, room: RoomId, view: &View, viewers: u32, after: Option<u64>, node: NodeInfo) -> Option<EncodedEvent> {
        let Stream::Ready(window) = &self.stream else { return None };
        let (start, after) = match after {
            None => (SubscriptionStart::Recent, 0),
            Some(after) if window.can_replay(after, view.head) => (SubscriptionStart::Resumed, after),
            Some(_) => (SubscriptionStart::Skipped, 0),
        };
        if self.frames.len() >= FRAMES_MAX {
            self.frames.clear();
        }
        let build = || {
            let (events, marks) =
                if start == SubscriptionStart::Resumed { (window.events_after(after), Vec::new()) } else { window.recent() };
            EncodedEvent::new(ServerEvent::Subscribed(Box::new(Subscribed {
                room,
                installation: node.installation,
                heartbeat_ms: node.heartbeat_ms,
                settings: (*view.settings).clone(),
                access: self.access.1,
                viewers,
                head: view.head,
                ordinal: view.ordinal,
                start,
                from: events.first().map_or(view.head + 1, |event| event.seq),
                authors: window.authors(&events),
                events,
                marks,
            })))
        };
        Some(self.frames.entry((start, after)).or_insert_with(build).clone())
    }

    /// Starts reading the names that viewers lack, unless a read is running.
    pub(crate) fn read_names(&mut self, room: RoomId) {
        if !self.is_reading_names
            && matches!(&self.stream, Stream::Ready(window) if window.wants_names())
            && let Some(subscribers) = self.subscribers.upgrade()
        {
            self.is_reading_names = true;
            tokio::spawn(subscribers.announce_names(room, self.reader.clone()));
        }
    }
}

impl Entry {
    /// Whether the backend's signals may reach the room's viewers: its access was saved by a release that sends them.
    pub(super) fn viewers_get_signals(&self) -> bool {
        self.audience.as_deref().and_then(|audience| audience.options.as_ref()).is_some_and(|options| options.signals)
    }

    /// Must follow the broadcast of `events`, of which only the last may change the policy.
    pub(super) fn update_audience(&mut self, room: RoomId, events: &[&Arc<Event>], outgoing: &mut Outgoing) {
        let mut changed = events.last().and_then(|event| access_after(event));
        self.audience.take_if(|audience| audience.local_viewers == 0 && self.pending_joins == 0 && audience.used_at.elapsed() > RETENTION);
        if let Some(audience) = self.audience.as_deref_mut() {
            events.iter().for_each(|event| audience.apply(event));
            audience.read_names(room);
            if changed.is_some() && audience.is_ready() {
                changed = Some(audience.access.1);
                if !audience.access.1.is_open() {
                    audience.reset();
                }
            }
            audience.start_load(room);
        }
        // Sent even without an audience, so that access never depends on the count of viewers.
        if let Some(access) = changed {
            self.flush_held(room, outgoing);
            for (worker, _) in &self.workers {
                outgoing.add(*worker, WorkerCommand::Viewer(ViewerCommand::Restrict { room, policy: access.viewers }));
            }
        }
    }
}

impl Subscribers {
    async fn announce_names(self: Arc<Self>, room: RoomId, reader: Reader) {
        while let Some(users) = self.take_wanted_names(room) {
            let authors = reader.authors(users.iter().copied()).await;
            let mut shard = self.shard(room).lock();
            let Some(entry) = shard.get_mut(&room) else { return };
            let Some(audience) = entry.audience.as_deref_mut() else { return };
            audience.clear_frames();
            let Stream::Ready(window) = &mut audience.stream else { continue };
            match authors {
                Ok(mut authors) => {
                    window.set_names(&mut authors);
                    if !authors.is_empty() {
                        self.push_to_workers(entry, room, &EncodedEvent::new(ServerEvent::Authors(Authors { room, authors })), None);
                    }
                }
                Err(error) => {
                    tracing::warn!(%room, %error, "failed to read the names of authors for a room's viewers");
                    window.forget_authors(&users);
                }
            }
        }
    }

    /// `None` ends the reading task.
    fn take_wanted_names(&self, room: RoomId) -> Option<Vec<UserId>> {
        let mut shard = self.shard(room).lock();
        let audience = shard.get_mut(&room)?.audience.as_deref_mut()?;
        let wanted = if let Stream::Ready(window) = &mut audience.stream { window.take_wanted() } else { Vec::new() };
        audience.is_reading_names = !wanted.is_empty();
        audience.is_reading_names.then_some(wanted)
    }

    /// Records a change in the number of the room's viewers on this node.
    pub(in crate::delivery) fn add_viewers(&self, room: RoomId, change: i32) {
        if let Some(audience) = self.shard(room).lock().get_mut(&room).and_then(|entry| entry.audience.as_deref_mut()) {
            (audience.local_viewers, audience.used_at) = (audience.local_viewers.saturating_add_signed(change), Instant::now());
        }
    }

    /// Whether the room has viewers on this node, or had any on others at the last count.
    pub(crate) fn has_viewers(&self, room: RoomId) -> bool {
        self.shard(room)
            .lock()
            .get(&room)
            .is_some_and(|entry| entry.viewers > 0 || entry.audience.as_deref().is_some_and(Audience::is_ready))
    }

    /// Like `has_viewers`, if a budget bounds their messages. A node without viewers cannot tell, and leaves that to the nodes with them.
    pub(super) fn has_budgeted_viewers(&self, room: RoomId) -> bool {
        self.shard(room).lock().get(&room).is_some_and(|entry| match entry.audience.as_deref() {
            Some(audience) => audience.options.as_ref().is_some_and(|options| options.budget.is_some()),
            None => entry.viewers > 0,
        })
    }

    /// The number of viewers that was last broadcast.
    pub(in crate::delivery) fn viewer_count(&self, room: RoomId) -> u32 {
        self.shard(room).lock().get(&room).map_or(0, |entry| entry.viewers)
    }

    /// Ends the user's local subscriptions to the room `scope`, or to the channels and groups of that workspace.
    pub(crate) fn end_viewing(&self, user: UserId, scope: RoomId) {
        for shard in &self.shards {
            for (room, entry) in shard.lock().iter_mut() {
                let Some(audience) = entry.audience.as_deref_mut() else { continue };
                let workspace = entry.view.as_ref().and_then(|view| view.settings.workspace);
                if *room == scope || workspace.or_else(|| self.tenant_of(*room)) == Some(scope) {
                    audience.bans += 1;
                    let ban = WorkerCommand::Viewer(ViewerCommand::Ban { room: *room, user });
                    entry.workers.iter().for_each(|(worker, _)| self.queues[usize::from(*worker)].push(ban.clone()));
                }
            }
        }
    }
}
