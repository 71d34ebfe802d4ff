//! The initial sync, from an authenticated `hello` to `ready`: the user's rooms, one subscription per room, and missed events. It activates
//! no room and no passive session, so a reconnect storm reads rows instead of creating actors.
//!
//! A connection subscribes first and then reads missed events up to the head that the subscription returned, which leaves no gap. The I/O
//! worker buffers live events until the initial sync has been written.
//!
//! Clients leave every room that `ready` omits. An unavailable or damaged room is therefore listed with its last known state and marked
//! with `behind`, and `deferred.rs` subscribes the connection later.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{poll_immediate, try_join, try_join_all};
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::client::Resume;
use schema::error::RequestError;
use schema::peer::{PeerMessage, PeerRequest, SessionRoom};
use schema::server::{Behind, ClientLimits, Gap, Ready, RoomState};
use schema::timing::Backoff;
use schema::{ConnectionId, ErrorCode, Event, RoomId, ServerEvent, UserId, limits};
use store::code_of;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::clock::now_ms;
use crate::connect::room_limit::excess_rooms;
use crate::connect::unavailable::{self, UnavailableSlots};
use crate::connect::{ConnectRequest, Connector, deferred, disconnect};
use crate::delivery::subscribers::{DeferredRoom, Fetch, JoinAttempt, PreparedJoins, Scope, WaitingConnection};
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand};
use crate::history::{Confirmation, Reader, View, empty_if_damaged, room_state};
use crate::limits::RETRY_NODE_MS;
use crate::session::core::{Core, Loaded};
use crate::session::{Attachment, SessionMessage, load};
use crate::telemetry::metrics::{Resumed, metrics};

/// Maximum concurrent room subscriptions per connection.
const JOINS_MAX: usize = 64;
/// Maximum rooms that [`unlisted`] looks up. The client learns of any others when their owners notify the session.
const UNLISTED_MAX: usize = 64;
/// How long an attachment is retried while the session changes owner.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(4);
const ATTACH_BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(160));
/// A session owner that has been unreachable for this long is not failing over. Waiting for it would only hold up other users' syncs.
const OWNER_LOST_SECONDS: u32 = 10;
/// Longer than a session owner takes to respond, or to finish a request that the caller has abandoned.
const LATE_DETACH_DELAY: Duration = Duration::from_secs(10);

/// The frames that answer `hello`, and the rooms to which the connection could not be subscribed.
struct InitialSync {
    events: Vec<EncodedEvent>,
    deferred: HashMap<RoomId, DeferredRoom>,
}

/// Attaches the connection and queues its initial sync. On failure, detaches it and returns the refusal to send to the client.
pub(crate) async fn sync_connection(ctx: &Arc<Connector>, request: ConnectRequest) -> Result<(), RequestError> {
    let started = Instant::now();
    let ConnectRequest { user, login, connection, .. } = request;
    ctx.subscribers.track_connection(connection, ctx.env.router.session_slot(user));
    let fetch = ctx.delivery.start_fetch(user, connection, Scope::RoomList);
    ctx.presence.attach(user, Attachment { connection, login });
    let sync = build_initial_sync(ctx, request, &fetch).await.map_err(|error| {
        disconnect::detach(ctx, user, connection);
        ctx.subscribers.deferred.lock().cancel(connection);
        RequestError { retry_after_ms: error.code.is_temporary().then_some(RETRY_NODE_MS), ..error }
    })?;
    ctx.subscribers.worker_queue(connection).push(WorkerCommand::InitialSync { connection, user, events: sync.events });
    if !sync.deferred.is_empty() {
        deferred::defer(ctx, connection, WaitingConnection { user, rooms: sync.deferred, budget: Arc::default() });
    }
    metrics().initial_sync_seconds.record(started.elapsed());
    Ok(())
}

/// Attaches a local or remote connection of a user whose session this node owns.
pub(crate) async fn attach_at_session_owner(
    ctx: &Arc<Connector>,
    user: UserId,
    attachment: Attachment,
    is_reattach: bool,
) -> Result<Vec<SessionRoom>, ErrorCode> {
    ctx.sessions.init_ownership();
    // Local connections were attached at `hello`, and must not be attached again if they have closed since.
    if ctx.env.peers.remote_connection(attachment.connection).is_some() {
        ctx.presence.attach(user, attachment);
    }
    user_rooms(ctx, user, attachment, is_reattach).await
}

async fn build_initial_sync(ctx: &Arc<Connector>, request: ConnectRequest, fetch: &Fetch) -> Result<InitialSync, RequestError> {
    let ConnectRequest { user, device, login, connection, mut resume } = request;
    if ctx.env.router.session_owner(user).is_some_and(|owner| ctx.env.peers.unreachable_seconds(owner) >= OWNER_LOST_SECONDS) {
        return Err(ErrorCode::Unavailable.into());
    }
    let mut session_rooms = attach(ctx, user, Attachment { connection, login }).await?;
    let excess = excess_rooms(ctx, user, &session_rooms).await?;
    let slots = UnavailableSlots::default();
    let (verified, unverified) = unlisted(ctx, &slots, user, &session_rooms, &resume).await?;
    unverified.iter().for_each(|room| ctx.subscribers.deferred.lock().reserve(connection, *room));
    session_rooms.extend(verified);
    let check_open = || ctx.presence.has(user, connection).then_some(()).ok_or_else(|| RequestError::from(ErrorCode::Unavailable));
    check_open()?;
    if ctx.env.router.session_owner(user).is_some() {
        ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, session_rooms.iter().map(|entry| entry.room)));
    }
    session_rooms.retain(|entry| !excess.contains(&entry.room));
    fetch.record_initial_sync(&session_rooms);
    let prepared = ctx.subscribers.prepare_joins(&ctx.reader, &session_rooms, &resume, JoinAttempt::InitialSync).await;
    check_open()?;
    let outcomes = join_rooms(ctx, &prepared, &slots, user, session_rooms, connection).await?;
    let unverified = unverified.into_iter().map(unavailable::unverified).map(|(entry, view)| ListedRoom::deferred(user, entry, &view));
    let mut rooms = Vec::with_capacity(outcomes.len());
    let mut notices = Vec::new();
    let mut deferred = HashMap::new();
    for ListedRoom { state, deferred: deferred_room } in outcomes.into_iter().flatten().chain(unverified) {
        if let Some(deferred_room) = deferred_room {
            notices.push(EncodedEvent::new(ServerEvent::Behind(Behind { room: state.room, head: state.head })));
            deferred.insert(state.room, *deferred_room);
        }
        rooms.push(state);
    }
    for position in &resume {
        deferred.entry(position.room).and_modify(|room: &mut DeferredRoom| room.after = position.seq);
    }
    resume.retain(|position| !deferred.contains_key(&position.room));
    let missed = missed_events(&prepared.reader, &rooms, resume).await?;
    let ready = Ready {
        level: limits::LEVEL,
        user,
        login,
        device,
        installation: ctx.env.config.installation,
        now: now_ms(),
        heartbeat_ms: ctx.env.config.heartbeat.as_millis() as u32,
        limits: client_limits(),
        rooms,
        nodes: node_addresses(&ctx.env.config.nodes, connection),
    };
    let mut events = vec![EncodedEvent::new(ServerEvent::Ready(ready))];
    events.extend(notices);
    events.extend(missed);
    Ok(InitialSync { events, deferred })
}

/// A room as `ready` lists it.
struct ListedRoom {
    state: RoomState,
    /// Set if the room is unavailable.
    deferred: Option<Box<DeferredRoom>>,
}

impl ListedRoom {
    fn deferred(user: UserId, session_room: SessionRoom, view: &View) -> Self {
        let state = room_state(user, &session_room, view);
        Self { state, deferred: Some(Box::new(DeferredRoom { session_room, after: view.head })) }
    }
}

/// Joins run one after another until one has to wait, because most never do and a concurrent join costs an allocation. The rest overlap.
async fn join_rooms(
    ctx: &Connector,
    prepared: &PreparedJoins<'_>,
    slots: &UnavailableSlots,
    user: UserId,
    session_rooms: Vec<SessionRoom>,
    connection: ConnectionId,
) -> Result<Vec<Option<ListedRoom>>, store::Error> {
    let mut outcomes = Vec::with_capacity(session_rooms.len());
    let mut remaining = session_rooms.into_iter();
    while let Some(session_room) = remaining.next() {
        let mut join = pin!(join_or_defer(ctx, prepared, slots, user, session_room, connection));
        if let Some(outcome) = poll_immediate(join.as_mut()).await {
            outcomes.push(outcome?);
            continue;
        }
        let others = stream::iter(remaining).map(|session_room| join_or_defer(ctx, prepared, slots, user, session_room, connection));
        let (outcome, others) = try_join(join, others.buffered(JOINS_MAX - 1).try_collect::<Vec<_>>()).await?;
        outcomes.push(outcome);
        outcomes.extend(others);
        break;
    }
    Ok(outcomes)
}

/// Returns `None` if the room does not exist or the user has left it.
async fn join_or_defer(
    ctx: &Connector,
    prepared: &PreparedJoins<'_>,
    slots: &UnavailableSlots,
    user: UserId,
    session_room: SessionRoom,
    connection: ConnectionId,
) -> Result<Option<ListedRoom>, store::Error> {
    let reader: &Reader = &prepared.reader;
    let room = session_room.room;
    let omission = prepared.omission(room);
    let joined = slots.attempt(ctx, room, omission, pin!(ctx.delivery.join_with(reader, user, &session_room, connection))).await;
    match empty_if_damaged(joined)? {
        Some(Some(view)) => {
            let stored = session_room.marker;
            let session_room = reader.with_mentions(user, session_room, &view).await;
            ctx.subscribers.record_skipped(user, connection, stored, &session_room);
            Ok(Some(ListedRoom { state: room_state(user, &session_room, &view), deferred: None }))
        }
        Some(None) => Ok(None),
        None => {
            ctx.subscribers.deferred.lock().reserve(connection, session_room.room);
            let view = match unavailable::last_known_view(ctx, user, &session_room).await {
                Err(store::Error::Corrupt(_)) => unavailable::blank_view(),
                view => view?,
            };
            Ok(Some(ListedRoom::deferred(user, session_room, &view)))
        }
    }
}

/// Looks up the resumed rooms that the session owner did not list. The user may be in such a room if it is between owners; its next owner
/// notifies the session. Returns the rooms that the user is in, and those that are unavailable.
async fn unlisted(
    ctx: &Arc<Connector>,
    slots: &UnavailableSlots,
    user: UserId,
    listed: &[SessionRoom],
    resume: &[Resume],
) -> Result<(Vec<SessionRoom>, BTreeSet<RoomId>), store::Error> {
    let listed: HashSet<RoomId> = listed.iter().map(|entry| entry.room).collect();
    let missing = resume.iter().map(|resume| resume.room).filter(|room| !listed.contains(room));
    let missing: BTreeSet<RoomId> = missing.take(UNLISTED_MAX).collect();
    let lookups = missing.clone().into_iter().map(|room| async move {
        let lookup = pin!(ctx.reader.visible_role(room, user));
        empty_if_damaged(slots.attempt(ctx, room, None, lookup).await)
    });
    let roles = try_join_all(lookups).await?;
    let mut rooms = BTreeMap::new();
    let mut unverified = BTreeSet::new();
    for (room, role) in missing.into_iter().zip(roles) {
        match role {
            Some(Some(role)) => _ = rooms.insert(room, (role, 0)),
            Some(None) => {}
            None => _ = unverified.insert(room),
        }
    }
    if rooms.is_empty() {
        return Ok((Vec::new(), unverified));
    }
    let snapshot = ctx.sessions.cached_snapshot(user);
    let loaded = load(&ctx.sessions, user, snapshot).await?;
    Ok((Core::new(user, 0, Loaded { rooms, ..loaded }).rooms(), unverified))
}

/// Like `try_attach`, but waits while the session changes owner. Fails with `unavailable` if the connection closes meanwhile.
async fn attach(ctx: &Arc<Connector>, user: UserId, attachment: Attachment) -> Result<Vec<SessionRoom>, ErrorCode> {
    let deadline = Instant::now() + ATTACH_TIMEOUT;
    let mut backoff = ATTACH_BACKOFF;
    loop {
        if let Some(response) = request_attachment(ctx, user, attachment, false).await {
            return response;
        }
        tokio::time::sleep(backoff.next_jittered(rand::random())).await;
        if Instant::now() >= deadline || !ctx.presence.has(user, attachment.connection) {
            schedule_late_detach(ctx, user, attachment.connection);
            return Err(ErrorCode::Unavailable);
        }
    }
}

/// Registers a local connection with the user's session owner and returns the user's rooms. `is_reattach` has the session repeat its recent
/// mentions to the connection.
///
/// Fails with `unavailable` if the session owner does not respond or cannot serve the session.
pub(crate) async fn try_attach(
    ctx: &Arc<Connector>,
    user: UserId,
    attachment: Attachment,
    is_reattach: bool,
) -> Result<Vec<SessionRoom>, ErrorCode> {
    request_attachment(ctx, user, attachment, is_reattach).await.unwrap_or_else(|| {
        schedule_late_detach(ctx, user, attachment.connection);
        Err(ErrorCode::Unavailable)
    })
}

/// Returns `None` if the session owner is unavailable.
async fn request_attachment(
    ctx: &Arc<Connector>,
    user: UserId,
    attachment: Attachment,
    is_reattach: bool,
) -> Option<Result<Vec<SessionRoom>, ErrorCode>> {
    let Some(owner) = ctx.env.router.session_owner(user) else {
        let response = attach_at_session_owner(ctx, user, attachment, is_reattach).await;
        return Some(response).filter(|response| !matches!(response, Err(ErrorCode::Unavailable)));
    };
    let request = PeerRequest::Attach { user, connection: attachment.connection, login: attachment.login, is_reattach };
    let mut rooms = ctx.sessions.fetch_rooms(owner, user, &request).await?;
    // The connection may have closed, and its detach may have reached the session owner before this attach.
    if !ctx.presence.has(user, attachment.connection) {
        ctx.env.peers.send(owner, &PeerMessage::Detached { user, connection: attachment.connection });
    }
    // The session owner may run another release or configuration.
    let lookup = ctx.reader.find_hidden(user, rooms.iter().map(|entry| (entry.room, entry.role)));
    if let Some(lookup) = lookup {
        match lookup.await {
            Ok(hidden) => rooms.retain(|entry| !hidden.contains(&entry.room)),
            Err(error) => return Some(Err(code_of(error))),
        }
    }
    Some(Ok(rooms))
}

/// Repeats the detach later, because a slow session owner may process the attach after the first detach.
fn schedule_late_detach(ctx: &Arc<Connector>, user: UserId, connection: ConnectionId) {
    let ctx = Arc::downgrade(ctx);
    tokio::spawn(async move {
        tokio::time::sleep(LATE_DETACH_DELAY).await;
        let Some(ctx) = ctx.upgrade() else { return };
        if !ctx.presence.has(user, connection) {
            disconnect::detach(&ctx, user, connection);
        }
    });
}

/// Returns the user's rooms from the active session, or else from the session cache or the store.
/// The connection is already attached, so a session that activates concurrently sends it any changes.
///
/// Fails with `unavailable` if another node may own the session by now.
async fn user_rooms(ctx: &Arc<Connector>, user: UserId, attachment: Attachment, is_reattach: bool) -> Result<Vec<SessionRoom>, ErrorCode> {
    // Without the store, confirmations queue up behind one another's timeouts.
    tokio::time::timeout(ATTACH_TIMEOUT, ctx.sessions.confirm_ownership(user)).await.map_err(|_| ErrorCode::Unavailable)??;
    ctx.sessions.ownership.wait_for_handover(ctx.env.router.session_slot(user)).await;
    if let Some(response) = attach_if_active(ctx, user, attachment, is_reattach) {
        return response.await.map_err(|_| ErrorCode::Unavailable);
    }
    let _reading = ctx.sessions.start_reading(user);
    let grant = ctx.env.router.session_grant(user);
    let generation = ctx.sessions.snapshots.generation_for(user);
    let snapshot = ctx.sessions.cached_snapshot(user);
    let loaded = load(&ctx.sessions, user, snapshot).await.map_err(code_of)?;
    if let Some(response) = attach_if_active(ctx, user, attachment, is_reattach) {
        return response.await.map_err(|_| ErrorCode::Unavailable);
    }
    let chosen = loaded.user_state.chosen_status;
    let core = Core::new(user, 0, loaded);
    let rooms = core.rooms();
    // The rooms determine who may see the user's presence, so they are set before the status.
    ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, rooms.iter().map(|entry| entry.room)));
    let is_owner = || ctx.env.router.owns_session(user, grant);
    ctx.delivery.update_online_counts(ctx.presence.set_initial_status(&ctx.subscribers, user, attachment.connection, chosen, is_owner));
    ctx.sessions.cache_while_connected(user, grant, generation, &core.snapshot());
    // A session that activated concurrently overrides the presence and the snapshot that were just set. If the connection has
    // closed, a membership change may have passed without activating one.
    if attach_if_active(ctx, user, attachment, is_reattach).is_some() || !ctx.presence.has(user, attachment.connection) {
        ctx.presence.take_snapshot(user);
    }
    Ok(rooms)
}

/// Returns `None` if the session is passive.
fn attach_if_active(
    ctx: &Connector,
    user: UserId,
    attachment: Attachment,
    is_reattach: bool,
) -> Option<oneshot::Receiver<Vec<SessionRoom>>> {
    let (reply, response) = oneshot::channel();
    ctx.sessions.directory.send_if_active(user, SessionMessage::Attach { attachment, is_reattach, response: reply }).then_some(response)
}

/// Returns what the client missed in the rooms that it resumes: the events if they are few and readable, otherwise a gap. Fails if the
/// client is ahead of this node and the room's confirmed head is too.
async fn missed_events(reader: &Reader, rooms: &[RoomState], resume: Vec<Resume>) -> Result<Vec<EncodedEvent>, store::Error> {
    let heads: HashMap<RoomId, u64> = rooms.iter().map(|room| (room.room, room.head)).collect();
    let mut missed = Vec::new();
    let mut events_left = limits::RESUME_EVENTS_MAX as u64;
    let mut bytes_left = limits::RESUME_BYTES_MAX;
    for Resume { room, seq } in resume {
        let Some(head) = heads.get(&room).copied() else { continue };
        if head < seq && reader.head(room, Confirmation::Now).await? > head {
            return Err(store::Error::Unknown("client's resume position is ahead of this node".into()));
        }
        if head <= seq {
            metrics().resumed(Resumed::Current).increment(1);
            continue;
        }
        let count = head - seq;
        let fits = count <= limits::RESUME_ROOM_EVENTS_MAX && count <= events_left;
        let events = if fits { reader.resumed_events(room, seq + 1, head).await? } else { Vec::new() };
        let bytes: usize = events.iter().map(|event| crate::journal::weight(event)).sum();
        if events.is_empty() || bytes > bytes_left {
            metrics().resumed(Resumed::Gap).increment(1);
            missed.push(EncodedEvent::new(ServerEvent::Gap(Gap { room, from: seq + 1, to: head })));
            continue;
        }
        metrics().resumed(Resumed::Events).increment(1);
        events_left -= count;
        bytes_left -= bytes;
        missed.extend(events.into_iter().map(|event: Arc<Event>| EncodedEvent::new(ServerEvent::Event(Arc::unwrap_or_clone(event)))));
    }
    Ok(missed)
}

/// Released clients try the addresses in the order given. Each connection gets another rotation, so that they do not all choose one node.
fn node_addresses(nodes: &[String], connection: ConnectionId) -> Vec<String> {
    let offset = connection.index as usize + usize::from(connection.worker) + usize::from(connection.generation);
    let mut nodes = nodes.to_vec();
    let first = offset.checked_rem(nodes.len()).unwrap_or(0);
    nodes.rotate_left(first);
    nodes
}

fn client_limits() -> ClientLimits {
    ClientLimits {
        message_bytes_max: limits::MESSAGE_BYTES_MAX as u32,
        text_bytes_max: limits::TEXT_BYTES_MAX as u32,
        requests_in_flight_max: limits::REQUESTS_IN_FLIGHT_MAX,
        resume_events_max: limits::RESUME_ROOM_EVENTS_MAX as u32,
        watch_max: limits::WATCH_MAX as u16,
        page_max: limits::PAGE_MAX as u16,
    }
}
