//! Subscribes a viewer to an open room. It writes nothing, and reads only if this node does not hold the room's window yet.
//!
//! A node admits viewers for `CONFIRMATION_TTL` after it has checked with the room's owner that its state is current, so a partitioned node
//! soon admits nobody. A refusal is final for the client, so it needs a check that began after the request arrived.

use std::sync::Arc;
use std::time::Duration;

use schema::access::{RoomAccess, ViewerPolicy};
use schema::error::RequestError;
use schema::limits::RESUME_ROOM_EVENTS_MAX;
use schema::viewer::SubscriptionStart;
use schema::{ConnectionId, ErrorCode, RoomId, UserId};
use tokio::time::Instant;

use super::Subscribers;
use super::audience::{Audience, NodeInfo, Stream};
use super::join::PendingJoin;
use super::loads::read_summary;
use super::window::{RECENT_MESSAGES, Window};
use crate::delivery::worker_queue::{Lease, ViewerCommand, WorkerCommand};
use crate::history::{Confirmation, Reader, View};

const CONFIRMATION_TTL: Duration = Duration::from_secs(1);

/// A connection's `subscribe` request.
#[derive(Clone, Copy, Debug)]
pub struct ViewerRequest {
    pub connection: ConnectionId,
    pub id: u32,
    pub room: RoomId,
    /// `None` on an anonymous connection.
    pub user: Option<UserId>,
    /// Set if the request carried a valid viewer token for the room.
    pub lease: Option<Lease>,
    pub after: Option<u64>,
    /// Whether the connection's protocol level starts a subscription with a snapshot.
    pub wants_snapshot: bool,
}

enum Step {
    Started(SubscriptionStart),
    Refused,
    /// The user's sanctions must be checked first. The number is the audience's count of bans.
    Permit(UserId, View, RoomAccess, u64),
    Refresh(Confirmation),
}

impl Subscribers {
    /// Queues the response and the subscription. On error, the caller must respond.
    pub(in crate::delivery) async fn subscribe_viewer(
        self: &Arc<Self>,
        reader: &Reader,
        request: ViewerRequest,
        node: NodeInfo,
    ) -> Result<SubscriptionStart, RequestError> {
        let pending = self.start_join(request.room);
        let arrived = Instant::now();
        let new_audience = || Box::new(Audience::new(self, reader));
        let refreshing = pending.with(|entry| entry.audience.get_or_insert_with(new_audience).refreshing.clone());
        let mut checked_bans = None;
        let mut guard = None;
        loop {
            match pending.try_start(request, checked_bans, arrived, node) {
                Step::Started(start) => return Ok(start),
                Step::Refused => return Err(ErrorCode::NotFound.into()),
                Step::Permit(user, view, access, bans) => {
                    guard = None;
                    reader.permit_viewer(user, request.room, &view, access).await?;
                    checked_bans = Some(bans);
                }
                // The previous holder of the lock may have done the work.
                Step::Refresh(_) if guard.is_none() => guard = Some(refreshing.lock().await),
                Step::Refresh(confirmation) => {
                    // Boxed, because many subscriptions wait and only one refreshes.
                    Box::pin(pending.refresh(reader, confirmation)).await?;
                }
            }
        }
    }
}

impl PendingJoin<'_> {
    fn with_audience<T>(&self, update: impl FnOnce(&mut Audience, Option<&View>) -> T) -> T {
        self.with(|entry| update(entry.audience.as_deref_mut().expect("a pending join keeps the audience"), entry.view.as_ref()))
    }

    fn try_start(&self, request: ViewerRequest, checked_bans: Option<u64>, arrived: Instant, node: NodeInfo) -> Step {
        let ViewerRequest { connection, id, room, user, lease, after, wants_snapshot } = request;
        let queue = self.subscribers.worker_queue(connection);
        let first_frame = if wants_snapshot { Audience::snapshot } else { Audience::subscribed };
        self.with(|entry| {
            let audience = entry.audience.as_deref_mut().expect("a pending join keeps the audience");
            let is_admitted = audience.access.1.viewers >= ViewerPolicy::required(lease.is_some(), user.is_some());
            let is_confirmed_since = |since: Instant| audience.confirmed_at.is_some_and(|at| at >= since);
            if !is_admitted && is_confirmed_since(arrived) {
                return Step::Refused;
            }
            let is_current = audience.confirmed_at.is_some_and(|at| at + CONFIRMATION_TTL >= arrived);
            let Some(view) = entry.view.as_ref().filter(|_| is_admitted && is_current && audience.is_ready()) else {
                return Step::Refresh(Confirmation::Recent);
            };
            // The client may have been ahead on another node. Only a verified head proves that its position does not exist.
            if after.is_some_and(|after| after > view.head) && audience.verified_at.is_none_or(|at| at < arrived) {
                return Step::Refresh(Confirmation::Now);
            }
            if let Some(user) = user.filter(|_| checked_bans != Some(audience.bans)) {
                return Step::Permit(user, view.clone(), audience.access.1, audience.bans);
            }
            audience.used_at = arrived;
            let Some(subscribed) = first_frame(audience, room, view, entry.viewers, after, node) else {
                return Step::Refresh(Confirmation::Recent);
            };
            let (.., start) = subscribed.event().subscription_start().expect("the audience builds the first frame of a subscription");
            let own = user.and_then(|user| audience.own_reactions(&subscribed, user));
            self.add(entry, connection, WorkerCommand::Viewer(ViewerCommand::Start { connection, id, lease, subscribed }));
            queue.push_all(own.map(|event| WorkerCommand::Send { connection, event }));
            Step::Started(start)
        })
    }

    /// Brings the view up to the owner's head, and loads the policy and the window if they are missing.
    async fn refresh(&self, reader: &Reader, confirmation: Confirmation) -> Result<(), store::Error> {
        let started = Instant::now();
        if self.load_view(reader).await? {
            self.catch_up(reader, reader.head(self.room, confirmation).await?).await?;
            let loaded = self.load_window(reader).await;
            if !loaded.inspect_err(|_| self.with_audience(|audience, _| audience.reset()))? {
                return Ok(());
            }
        } else {
            self.with_audience(|audience, _| audience.access = Default::default());
        }
        self.with_audience(|audience, _| {
            audience.confirmed_at = Some(started);
            audience.verified_at = if confirmation == Confirmation::Now { Some(started) } else { audience.verified_at };
        });
        Ok(())
    }

    /// Returns false if the room's subscription was lost meanwhile. A closed room gets no window.
    async fn load_window(&self, reader: &Reader) -> Result<bool, store::Error> {
        let started = self.with_audience(|audience, view| match view {
            Some(view) if !audience.is_ready() => {
                audience.stream = Stream::Loading(Vec::new());
                audience.wants_options = false;
                Ok(view.clone())
            }
            _ => Err(audience.is_ready()),
        });
        let view = match started {
            Ok(view) => view,
            Err(is_ready) => return Ok(is_ready),
        };
        let access = reader.access_with_seq(self.room).await?;
        let window = if access.1.is_open() { Some(read_window(reader, self.room, &view).await?) } else { None };
        let workspace = view.settings.workspace;
        let options = if access.1.is_open() { Some(reader.viewer_options(self.room, workspace, access.0).await?) } else { None };
        let is_loaded = self.with_audience(|audience, _| {
            let Stream::Loading(waiting) = std::mem::replace(&mut audience.stream, Stream::Absent) else { return false };
            audience.access = access;
            audience.options = options;
            audience.workspace = workspace;
            if let Some(window) = window {
                audience.stream = Stream::Ready(Box::new(window));
                audience.start_denial_checks(self.room);
                waiting.iter().for_each(|event| audience.apply(event));
                audience.read_names(self.room);
                audience.start_load(self.room);
            }
            true
        });
        self.with(|entry| self.subscribers.schedule_totals(self.room, entry));
        Ok(is_loaded)
    }
}

async fn read_window(reader: &Reader, room: RoomId, view: &View) -> Result<Window, store::Error> {
    let before = view.head.saturating_sub(RESUME_ROOM_EVENTS_MAX);
    let events = reader.events(room, before + 1, view.head).await?;
    let missing = RECENT_MESSAGES.saturating_sub(events.iter().filter(|event| event.body.is_message()).count());
    let mut older = Vec::new();
    if before > 0 && missing > 0 {
        let page = reader.read_compact(room, view, before, missing, 0).await?;
        older = page.events.into_iter().chain(page.marks.into_iter().filter(|mark| mark.seq <= before)).collect();
    }
    let mut window = Window::new(older, &events);
    let mut authors = reader.authors(window.take_wanted()).await?;
    window.set_names(&mut authors);
    window.summary = read_summary(reader, room, &window).await?;
    Ok(window)
}
