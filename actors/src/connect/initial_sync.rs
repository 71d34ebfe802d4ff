//! The initial sync, from an authenticated `hello` to `ready`: the user's rooms, one subscription per room, and missed events. It activates
//! no room and, unless another device missed a room, no passive session, so a reconnect storm reads rows instead of creating actors.
//!
//! A connection subscribes first and then reads missed events up to the head that the subscription returned, which leaves no gap. The I/O
//! worker buffers live events until the initial sync has been written.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::client::Resume;
use schema::peer::{PeerMessage, PeerRequest};
use schema::server::{ClientLimits, Gap, Ready, Refusal, RoomState};
use schema::{ConnectionId, ErrorCode, Event, RoomId, ServerEvent, UserId, limits};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::clock::now_ms;
use crate::connect::ConnectRequest;
use crate::connect::Connector;
use crate::connect::disconnect;
use crate::delivery::room_state;
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand};
use crate::error::code_of;
use crate::history::Confirmation;
use crate::session::core::{Core, Loaded, SessionRoom};
use crate::session::{Attachment, SessionMessage, load, load_rooms};
use crate::telemetry::metrics::{Resumed, metrics};

/// Maximum concurrent room subscriptions per connection.
const JOINS_MAX: usize = 64;
/// Maximum rooms that [`unlisted`] looks up. The client learns of any others when their owners notify the session.
const UNLISTED_MAX: usize = 64;
/// How long an attachment is retried while the session changes owner.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(4);
const ATTACH_RETRY_DELAY: Duration = Duration::from_millis(20);
/// Longer than a session owner takes to respond, or to finish a request that the caller has abandoned.
const LATE_DETACH_DELAY: Duration = Duration::from_secs(10);

/// Attaches the connection and queues its initial sync. On failure, detaches it and returns the refusal to send to the client.
pub async fn sync_connection(ctx: &Arc<Connector>, request: ConnectRequest) -> Result<(), Refusal> {
    let started = Instant::now();
    let ConnectRequest { user, login, connection, .. } = request;
    ctx.presence.attach(user, Attachment { connection, login });
    let events = build_initial_sync(ctx, request).await;
    let events = events.inspect_err(|_| disconnect::detach(ctx, user, connection))?;
    ctx.subscribers.worker_queue(connection).push(WorkerCommand::Greet { connection, user, events });
    metrics().initial_sync_seconds.record(started.elapsed());
    Ok(())
}

/// Attaches a local or remote connection of a user whose session this node owns.
pub async fn attach_at_session_owner(
    ctx: &Arc<Connector>,
    user: UserId,
    attachment: Attachment,
    again: bool,
) -> Result<Vec<SessionRoom>, ErrorCode> {
    ctx.sessions.init_ownership();
    // Local connections were attached at `hello`, and must not be attached again if they have closed since.
    if ctx.peers.remote_connection(attachment.connection).is_some() {
        ctx.presence.attach(user, attachment);
    }
    user_rooms(ctx, user, attachment, again).await
}

async fn build_initial_sync(ctx: &Arc<Connector>, request: ConnectRequest) -> Result<Vec<EncodedEvent>, Refusal> {
    let ConnectRequest { user, device, login, connection, resume } = request;
    let mut session_rooms = attach(ctx, user, Attachment { connection, login }, false).await.map_err(|code| Refusal::new(0, code))?;
    if session_rooms.len() > limits::CONNECTED_ROOMS_MAX {
        let (rooms, max) = (session_rooms.len(), limits::CONNECTED_ROOMS_MAX);
        let message = format!("this user is in {rooms} rooms, but a connection supports at most {max}; leave some, or use webhooks");
        return Err(Refusal { message, ..Refusal::new(0, ErrorCode::TooLong) });
    }
    session_rooms.extend(unlisted(ctx, user, &session_rooms, &resume).await.map_err(|error| Refusal::new(0, code_of(error)))?);
    if ctx.router.session_owner(user).is_some() {
        ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, session_rooms.iter().map(|entry| entry.room)));
    }
    // Concurrent, so that subscriptions to remote rooms overlap.
    let joins = stream::iter(session_rooms).map(async |session_room| {
        let view = ctx.delivery.join(user, &session_room, connection).await?;
        let Some(view) = view else { return Ok::<_, store::Error>(None) };
        Ok(Some(room_state(user, &ctx.reader.with_mentions(user, session_room, &view).await, &view)))
    });
    let rooms = joins.buffered(JOINS_MAX).try_filter_map(async |room| Ok(room)).try_collect().await;
    let rooms: Vec<RoomState> = rooms.map_err(|error| Refusal::new(0, code_of(error)))?;
    let missed = missed_events(ctx, &rooms, resume).await.map_err(|error| Refusal::new(0, code_of(error)))?;
    let ready = Ready {
        level: limits::LEVEL,
        user,
        login,
        device,
        installation: ctx.config.installation,
        now: now_ms(),
        heartbeat_ms: ctx.config.heartbeat.as_millis() as u32,
        limits: client_limits(),
        rooms,
        nodes: ctx.config.nodes.clone(),
    };
    let mut events = vec![EncodedEvent::new(ServerEvent::Ready(ready))];
    events.extend(missed);
    Ok(events)
}

/// Returns resumed rooms that the user is in but the session owner did not list. Such a room is between owners, and its next owner notifies
/// the session. Fails if the user's membership of one of them cannot be determined.
async fn unlisted(ctx: &Arc<Connector>, user: UserId, listed: &[SessionRoom], resume: &[Resume]) -> Result<Vec<SessionRoom>, store::Error> {
    let listed: HashSet<RoomId> = listed.iter().map(|entry| entry.room).collect();
    let missing: Vec<RoomId> = resume.iter().map(|resume| resume.room).filter(|room| !listed.contains(room)).take(UNLISTED_MAX).collect();
    let roles = try_join_all(missing.iter().map(|room| ctx.reader.role(*room, user))).await?;
    let rooms: BTreeMap<_, _> = missing.into_iter().zip(roles).filter_map(|(room, role)| Some((room, (role?, 0)))).collect();
    if rooms.is_empty() {
        return Ok(Vec::new());
    }
    let snapshot = ctx.sessions.cached_snapshot(user);
    Ok(Core::new(user, 0, Loaded { rooms, ..load(&ctx.sessions, user, snapshot).await? }).rooms())
}

/// Registers a local connection with the user's session owner and returns the user's rooms. `again` means that the connection has its rooms
/// already, so read markers and drafts may be omitted.
///
/// Fails with `unavailable` if no session owner responds in time or the connection closes meanwhile.
pub async fn attach(ctx: &Arc<Connector>, user: UserId, attachment: Attachment, again: bool) -> Result<Vec<SessionRoom>, ErrorCode> {
    let deadline = Instant::now() + ATTACH_TIMEOUT;
    loop {
        let request = PeerRequest::Attach { user, connection: attachment.connection, login: attachment.login, again };
        match ctx.router.session_owner(user) {
            None => match attach_at_session_owner(ctx, user, attachment, again).await {
                Err(ErrorCode::Unavailable) => {}
                response => return response,
            },
            Some(owner) => {
                if let Some(rooms) = ctx.sessions.fetch_rooms(owner, user, &request).await {
                    // The connection may have closed, and its detach may have reached the session owner before this attach.
                    if !ctx.presence.has(user, attachment.connection) {
                        ctx.peers.send(owner, &PeerMessage::Detached { user, connection: attachment.connection });
                    }
                    return Ok(rooms);
                }
            }
        }
        tokio::time::sleep(ATTACH_RETRY_DELAY).await;
        if Instant::now() >= deadline || !ctx.presence.has(user, attachment.connection) {
            schedule_late_detach(ctx, user, attachment.connection);
            return Err(ErrorCode::Unavailable);
        }
    }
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

/// Returns the user's rooms from the active session, or else from the session cache or the store: a passive session has no unsaved state.
/// The connection is already attached, so a session that activates concurrently sends it any changes.
///
/// Fails with `unavailable` if another node may own the session by now.
async fn user_rooms(ctx: &Arc<Connector>, user: UserId, attachment: Attachment, again: bool) -> Result<Vec<SessionRoom>, ErrorCode> {
    ctx.sessions.confirm_ownership(user).await?;
    ctx.sessions.homes.wait_for_handover(ctx.router.session_slot(user)).await;
    if let Some(response) = attach_if_active(ctx, user, attachment, again) {
        return response.await.map_err(|_| ErrorCode::Unavailable);
    }
    let (grant, generation, snapshot) =
        (ctx.router.session_grant(user), ctx.sessions.asleep.generation_for(user), ctx.sessions.cached_snapshot(user));
    let is_fully_cached = snapshot.as_ref().is_some_and(|snapshot| snapshot.told.is_some());
    let loaded = if again { load_rooms(&ctx.sessions, user, snapshot).await } else { load(&ctx.sessions, user, snapshot).await };
    let loaded = loaded.map_err(code_of)?;
    // Another device may lack a room if it connected earlier or was synced from older state during this read. The session subscribes it.
    let announced: HashSet<RoomId> = ctx.presence.rooms_of(user).into_iter().collect();
    let is_room_missing = ctx.presence.attachments(user).len() > 1 && loaded.rooms.keys().any(|room| !announced.contains(room));
    if is_room_missing && ctx.sessions.directory.is_passive(user) {
        // Any message activates the session, which then sends the missing rooms.
        ctx.sessions.send_to_session(user, if is_fully_cached { SessionMessage::Tick } else { SessionMessage::Reload });
    }
    if let Some(response) = attach_if_active(ctx, user, attachment, again) {
        return response.await.map_err(|_| ErrorCode::Unavailable);
    }
    let chosen = loaded.personal.chosen;
    let core = Core::new(user, 0, loaded);
    let rooms = core.rooms();
    // The rooms determine who may see the user's presence, so they are set before the status.
    ctx.delivery.update_online_counts(ctx.presence.set_rooms(&ctx.subscribers, user, rooms.iter().map(|entry| entry.room)));
    let is_owner = || ctx.router.owns_session(user, grant);
    ctx.delivery.update_online_counts(ctx.presence.set_initial_status(&ctx.subscribers, user, attachment.connection, chosen, is_owner));
    if is_fully_cached || !again {
        ctx.sessions.cache_while_connected(user, grant, generation, &core.snapshot());
    }
    // A session that activated concurrently overrides the presence and the snapshot that were just set.
    if attach_if_active(ctx, user, attachment, again).is_some() {
        ctx.presence.take_snapshot(user);
    }
    Ok(rooms)
}

/// Returns `None` if the session is passive.
fn attach_if_active(ctx: &Connector, user: UserId, attachment: Attachment, again: bool) -> Option<oneshot::Receiver<Vec<SessionRoom>>> {
    let (reply, response) = oneshot::channel();
    ctx.sessions.directory.send_if_active(user, SessionMessage::Attach { attachment, again, answer: reply }).then_some(response)
}

/// Returns what the client missed in the rooms that it resumes: the events if there are few, otherwise a gap. Fails if the client is ahead
/// of this node and the room's confirmed head is too.
async fn missed_events(ctx: &Connector, rooms: &[RoomState], resume: Vec<Resume>) -> Result<Vec<EncodedEvent>, store::Error> {
    let heads: HashMap<RoomId, u64> = rooms.iter().map(|room| (room.room, room.head)).collect();
    let mut missed = Vec::new();
    let (mut events_left, mut bytes_left) = (limits::RESUME_EVENTS_MAX as u64, limits::RESUME_BYTES_MAX);
    for Resume { room, seq } in resume {
        let Some(head) = heads.get(&room).copied() else { continue };
        if head < seq && ctx.reader.head(room, Confirmation::Now).await? > head {
            return Err(store::Error::Unknown("client's resume position is ahead of this node".into()));
        }
        if head <= seq {
            metrics().resumed(Resumed::Current).increment(1);
            continue;
        }
        let count = head - seq;
        let fits = count <= limits::RESUME_ROOM_EVENTS_MAX && count <= events_left;
        let events = if fits { ctx.reader.events(room, seq + 1, head).await? } else { Vec::new() };
        let bytes: usize = events.iter().map(|event| crate::journal::weight(event)).sum();
        if !fits || bytes > bytes_left {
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
