//! Handles one-way peer messages in arrival order. Slow work runs in spawned tasks.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Work;
use schema::peer::{Forwarded, Outcome, PeerMessage, ReadMarker, UserChange, UserFilter};
use schema::server::UserStatus;
use schema::timing::Backoff;
use schema::{RoomId, ServerEvent, UserId};

use super::maintenance::LATE_NOTICE;
use super::{rescan, resubscriptions, resync};
use crate::delivery::subscribers::{PRESSURE_NOTICE, Resubscription, SubscribeRequest};
use crate::remote::Inbound;
use crate::room::Request;
use crate::room::reply::{Destination, Responder};
use crate::routing::{Change, REQUEST_DEADLINE};

/// How long a subscribe request waits for this node to start serving the room's slot. The subscriber does not repeat it soon.
pub(super) const SERVING_TIMEOUT: Duration = Duration::from_secs(30);
pub(super) const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(2));

/// `table` is the sender's table version.
pub fn handle_message(ctx: &Arc<Inbound>, from: NodeId, table: u64, message: PeerMessage) {
    let subscribers = &ctx.subscribers;
    if matches!(message, PeerMessage::Subscribe { .. }) {
        // The subscriber waits in silence, and extends its deadline only while it hears that this node is late.
        ctx.env.peers.recovery.record_work_from(from, SERVING_TIMEOUT);
    }
    match message {
        // `dispatch.rs` handles `Begin`.
        PeerMessage::Begin { .. } | PeerMessage::End {} => {}
        PeerMessage::Requests { room, requests, traced } => {
            requests.iter().for_each(|request| subscribers.tracer.record_forwarded(from.0, request.user, &request.header, &traced));
            handle_requests(ctx, from, room, requests);
        }
        PeerMessage::Outcomes { outcomes } => handle_outcomes(ctx, from, outcomes),
        PeerMessage::Subscribe { room, known: Some(known), request_id, view: Some(view) } if known == view.head => {
            resubscriptions::handle(ctx, table, Resubscription { room, subscriber: from, request_id, view: view.into() })
        }
        PeerMessage::Subscribe { room, known, request_id, view } => {
            handle_subscribe(ctx.clone(), (from, table), room, SubscribeRequest { known, request_id, view: view.map(Into::into) })
        }
        PeerMessage::Unsubscribe { room } => subscribers.remove_remote_subscriber(room, from),
        PeerMessage::Subscribed { room, view, request_id } => {
            subscribers.handle_subscribed(&ctx.reader, room, from, view.into(), request_id)
        }
        PeerMessage::NoRoom { room } => subscribers.handle_no_room(room, from),
        PeerMessage::Events { room, events, followed: traced } => {
            subscribers.tracer.on_remote_events(&events, &traced);
            subscribers.handle_remote_events(room, from, events.into_iter().map(Arc::new).collect());
        }
        PeerMessage::Ephemeral { room, event, .. } if must_come_from_owner(&event) && ctx.reader.owner(room) != Some(from) => {}
        PeerMessage::Ephemeral { room, event: ServerEvent::Online(online), .. } => subscribers.handle_remote_count(room, online.count),
        PeerMessage::Ephemeral { room, event, except } => subscribers.broadcast_ephemeral_locally(room, event, except),
        PeerMessage::RoomHandover { room, state } => ctx.reader.store_handover(room, state),
        PeerMessage::Typing { room, user, on } => ctx.delivery.typing(room, user, on),
        PeerMessage::Signal { room, user, kind, data, connection } => {
            let connection = ctx.env.peers.local_connection_id(from, connection);
            ctx.delivery.signal(schema::server::Signal { room, user, kind, data }, connection);
        }
        PeerMessage::Receipt { room, user, seq, delivered } => ctx.delivery.accept_receipt(room, user, seq, delivered),
        PeerMessage::Online { room, count } => ctx.relay.set_remote_count(room, (from, table), count),
        PeerMessage::Changed { user, room, seq, change } => handle_change(ctx, (from, table), (user, room, seq), change),
        PeerMessage::ClientEvent { user, connection, event, is_beyond_head } => {
            ctx.sessions.handle_client_event(user, ctx.env.peers.local_connection_id(from, connection), event, is_beyond_head, None);
        }
        // Dropped, because nodes with different tables would bounce it between them.
        PeerMessage::ReadMarker { user, .. } if ctx.env.router.session_owner(user).is_some() && table > ctx.env.ring.version() => {}
        PeerMessage::ReadMarker { user, room, seq, ordinal, is_resend, delivered } => {
            let marker = ReadMarker { seq, ordinal, delivered: delivered.max(seq) };
            if is_resend {
                ctx.sessions.resend_marker(user, room, marker);
            } else {
                record_received(ctx, Change::Marker { user, room, seq });
                ctx.sessions.receive_stored_marker(user, room, marker);
            }
        }
        PeerMessage::Detached { user, connection } => {
            let connection = ctx.env.peers.local_connection_id(from, connection);
            crate::connect::disconnect::detach_at_session_owner(&ctx.connector, user, connection, ctx.env.router.elapsed_ms());
        }
        PeerMessage::Watch { users } => {
            ctx.sessions.init_ownership();
            ctx.presence.add_watching_node(subscribers, from, users, |user| ctx.sessions.may_reconnect(user));
        }
        PeerMessage::Unwatch { users } => ctx.presence.remove_watching_node(from, &users),
        PeerMessage::Presence { user, status, last_seen, rooms } => {
            let presence = UserStatus { user, status, last_seen };
            ctx.delivery.update_online_counts(
                ctx.presence.apply_remote_status(subscribers, presence, rooms, || ctx.env.router.session_owner(user) == Some(from)),
            );
        }
        // A former session owner's state may be older than what the reattachment to its successor has sent, or will send.
        PeerMessage::Send { connection, event: ServerEvent::Read(_) | ServerEvent::Draft(_) }
            if subscribers.session_slot(connection).is_some_and(|slot| ctx.env.ring.placement(slot).owner != from) => {}
        PeerMessage::SubscribeConnections { user, .. } | PeerMessage::UnsubscribeConnections { user, .. }
            if ctx.env.router.session_owner(user) != Some(from) => {}
        // A client never lowers its marker, so one that it has seen must survive a crash of the session's owner.
        PeerMessage::Send { connection, event: ServerEvent::Read(read) } => {
            for marker in read.marks.iter().filter(|marker| marker.ordinal > 0) {
                ctx.env.peers.record_marker(
                    marker.user,
                    read.room,
                    ReadMarker { seq: marker.seq, ordinal: marker.ordinal, delivered: marker.seq },
                );
            }
            subscribers.send(connection, ServerEvent::Read(read));
        }
        PeerMessage::Send { connection, event } if ctx.env.peers.should_deliver(connection, &event) => subscribers.send(connection, event),
        PeerMessage::Send { .. } => {}
        PeerMessage::SubscribeConnections { user, room, connections } => {
            drop(tokio::spawn(ctx.delivery.enter_room(user, room, connections)))
        }
        PeerMessage::UnsubscribeConnections { user, room, connections } => ctx.delivery.exit_room(user, room, connections),
        PeerMessage::Notice { kind, data, .. } if kind == PRESSURE_NOTICE => subscribers.record_remote_pressure(from, &data),
        PeerMessage::Notice { kind, .. } if kind == LATE_NOTICE => ctx.env.peers.recovery.record_late_peer(from),
        PeerMessage::Notice { to, kind, data } => ctx.delivery.receive_notice(to, kind, data),
        PeerMessage::Receipts { room, batch } => subscribers.handle_remote_receipts(room, batch),
        PeerMessage::ReadCounts { room, user, connection } => {
            subscribers.send_read_counts(room, user, ctx.env.peers.local_connection_id(from, connection))
        }
        PeerMessage::Viewers { room, count } => ctx.relay.set_remote_viewers(room, (from, table), count),
        PeerMessage::EndViewing { user, scope } => subscribers.end_viewing(user, scope),
        PeerMessage::Batch { messages } => messages.into_iter().for_each(|message| handle_message(ctx, from, table, message)),
        PeerMessage::MuteCounts { rooms, members } => {
            let members = members.into_iter().chain(std::iter::repeat(UserFilter::EVERYONE));
            rooms.into_iter().zip(members).for_each(|(room, members)| subscribers.handle_mute(room, from, members));
        }
        PeerMessage::UnmuteCounts { room } => subscribers.handle_unmute(room, from),
        PeerMessage::Received { process, through } => ctx.env.peers.ledger(from, |ledger, _| ledger.on_acknowledged(process, through)),
        PeerMessage::Renew { topics } => resync::renew(ctx, from, topics),
        PeerMessage::Revoked { user, login } => ctx.handle_revoked(user, login),
    }
}

/// A former owner's event could follow its successor's newer one, and no stop notice would follow its typing notice. A system notice may
/// come from any node.
fn must_come_from_owner(event: &ServerEvent) -> bool {
    match event {
        ServerEvent::Typing(_) | ServerEvent::Online(_) | ServerEvent::Viewers(_) => true,
        ServerEvent::Signal(signal) => signal.user != UserId::SYSTEM,
        _ => false,
    }
}

fn handle_requests(ctx: &Arc<Inbound>, from: NodeId, room: RoomId, requests: Vec<Forwarded>) {
    let slot = ctx.reader.slot(room);
    if !ctx.env.ring.is_local(slot) {
        let outcomes = requests.into_iter().map(|request| (request.token, Outcome::Moved)).collect();
        ctx.env.peers.send(from, &PeerMessage::Outcomes { outcomes });
        return;
    }
    let mut permitted = Vec::with_capacity(requests.len());
    for Forwarded { token, user, header, command } in requests {
        let responder = Responder::to(Destination::Node { node: from, token }, room, header.cmid, ctx.subscribers.clone());
        if let Some(responder) = ctx.rooms.admit(room, &command, responder) {
            permitted.push(Request { user, header, command, responder });
        }
    }
    ctx.rooms.submit_local(room, permitted);
}

/// Responses to connections are sent as one batch.
fn handle_outcomes(ctx: &Arc<Inbound>, from: NodeId, outcomes: Vec<(u64, Outcome)>) {
    let mut responses = Vec::new();
    for (token, outcome) in outcomes {
        if outcome == Outcome::Moved {
            ctx.rooms.forwards.handle_moved(token, from);
        } else if let Some(responder) = ctx.rooms.forwards.complete(token) {
            responses.extend(responder.relay(outcome));
        }
    }
    ctx.subscribers.respond(responses);
}

pub(super) fn handle_subscribe(ctx: Arc<Inbound>, (from, table): (NodeId, u64), room: RoomId, request: SubscribeRequest) {
    // While the store is slow, the subscriber retries. Starting a read for each retry would keep all of them from finishing.
    let Some(in_flight) = ctx.subscribes.try_start((room, from, request.request_id)) else { return };
    tokio::spawn(async move {
        let _in_flight = in_flight;
        let started = tokio::time::Instant::now();
        let mut backoff = BACKOFF;
        let mut permit = None;
        // A subscriber that asked the wrong node asks again when it gets the new table.
        while ctx.reader.wait_until_served(ctx.reader.slot(room), table, SERVING_TIMEOUT).await
            && let Err(error) = subscribe(&ctx, from, room, request.clone()).await
        {
            if !matches!(error, store::Error::Unknown(_)) || started.elapsed() >= REQUEST_DEADLINE {
                return tracing::warn!(%room, node = from.0, %error, "failed to subscribe a peer to a room; the peer will retry");
            }
            drop(permit);
            tokio::time::sleep(backoff.next_jittered(rand::random())).await;
            permit = Some(ctx.env.peers.recovery.admit(Work::Renewal, 1).await);
        }
    });
}

pub(super) async fn subscribe(ctx: &Inbound, from: NodeId, room: RoomId, request: SubscribeRequest) -> Result<(), store::Error> {
    ctx.subscribers.add_remote_subscriber(&ctx.reader, room, from, request).await?;
    if ctx.subscribers.view(room).is_some_and(|view| view.online == 0) {
        ctx.delivery.schedule_online_count(room);
    }
    Ok(())
}

fn handle_change(ctx: &Arc<Inbound>, (from, table): (NodeId, u64), (user, room, seq): (UserId, RoomId, u64), change: UserChange) {
    let is_mention = matches!(change, UserChange::Mentioned { .. });
    if ctx.env.router.session_owner(user).is_some() && table <= ctx.env.ring.version() {
        // The new session owner may be about to fetch the cached session.
        ctx.sessions.invalidate_cached_updates(user, is_mention);
        // The room's owner resends a membership change once it has the table, but not a mention.
        if is_mention {
            ctx.sessions.notify(user, room, seq, change);
        }
        return;
    }
    // A former owner's join may have been undone so long ago that the session no longer knows the removal's seq.
    let newest_table = ctx.env.peers.tail_users.lock().newest_table();
    let may_be_former_owner =
        (table <= ctx.env.ring.version() && ctx.reader.owner(room) != Some(from)) || table.max(ctx.env.ring.version()) < newest_table;
    if matches!(change, UserChange::Joined { .. }) && may_be_former_owner {
        return rescan::schedule_outdated(ctx, user);
    }
    if !is_mention {
        record_received(ctx, Change::Membership { user, room, seq });
    }
    ctx.sessions.handle_notification(user, room, seq, change);
}

/// Spares the session a reread when the sender asks for its confirmation.
fn record_received(ctx: &Inbound, change: Change) {
    if ctx.env.router.session_owner(change.user()).is_none() {
        ctx.env.peers.received_changes.lock().record(change, tokio::time::Instant::now().into_std());
    }
}
