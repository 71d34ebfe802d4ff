//! What other nodes say, and what follows from it here. In the order in which it was said; what takes time is a task.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::peer::{Change, Forwarded, Mark, Outcome, Word};
use schema::server::UserStatus;
use schema::{ConnectionId, RoomId, ServerEvent, UserId};

use super::resume;
use crate::delivery::subscribers::Follower;
use crate::limits::admission::Full;
use crate::limits::{RETRY_MS, RETRY_NODE_MS, weight};
use crate::remote::Inbound;
use crate::room::Request;
use crate::room::reply::{Answering, Reply};
use crate::telemetry::metrics::metrics;

/// How long somebody who wants to follow a room that is about to be ours is kept waiting.
const OURS_WITHIN: Duration = Duration::from_secs(2);

/// `table`: the newest that the other side knew.
pub fn hear(ctx: &Arc<Inbound>, from: NodeId, table: u64, word: Word) {
    let subscribers = &ctx.subscribers;
    match word {
        Word::Begin { missed } => resume::begun(ctx, from, missed),
        Word::End {} => ctx.peers.changes.lock().ended(from),
        Word::Requests { room, requests, followed } => {
            requests.iter().for_each(|request| subscribers.tracer.taken(from.0, request.user, &request.order, &followed));
            requested(ctx, from, room, requests);
        }
        Word::Answered { outcomes } => answered(ctx, from, outcomes),
        Word::Follow { room, known, ask, view } => {
            follow(ctx.clone(), (from, table), room, Follower { known, ask, view: view.map(Into::into) })
        }
        Word::Unfollow { room } => subscribers.unfollowed(room, from),
        Word::Following { room, view, ask } => subscribers.following(&ctx.reader, room, from, view.into(), ask),
        Word::NoRoom { room } => subscribers.no_room(room, from),
        Word::Shown { room, events, followed } => {
            subscribers.tracer.shown(&events, &followed);
            subscribers.shown(room, from, events.into_iter().map(Arc::new).collect());
        }
        // Of one who had the room until now nobody would say that it ended.
        Word::Told { room, event: ServerEvent::Typing(_), .. } if ctx.reader.owner(room) != Some(from) => {}
        Word::Told { room, event, except } => subscribers.tell_here(room, event, except),
        Word::Awake { room, state } => ctx.reader.take_awake(room, state),
        Word::Typing { room, user, on } => ctx.delivery.typing(room, user, on),
        Word::Signal { room, user, kind, data, connection } => {
            let connection = ctx.peers.foreign(from, connection);
            ctx.delivery.signal(schema::server::Signal { room, user, kind, data }, connection);
        }
        Word::Receipt { room, user, seq, delivered } if ctx.reader.owner(room).is_none() => {
            ctx.delivery.receipt(room, user, seq, delivered)
        }
        // With the next turn: two that have different tables would say it to each other until they have not.
        Word::Receipt { room, user, seq, delivered } => ctx.relay.receipt(room, user, seq, delivered),
        Word::Online { room, count } => ctx.relay.online_abroad(room, (from, table), count),
        Word::Changed { user, room, seq, change } => {
            ctx.peers.changes.lock().heard(from);
            if ctx.router.home(user).is_some() && table <= ctx.ring.version() {
                // The next home may have asked for what was known here, or is about to.
                ctx.sessions.unheard(user, matches!(change, Change::Mentioned { .. }));
                return ctx.sessions.change(user, room, seq, change);
            }
            ctx.sessions.changed(user, room, seq, change);
        }
        Word::Said { user, connection, event, beyond } => {
            ctx.sessions.said(user, ctx.peers.foreign(from, connection), event, beyond);
        }
        // Two that have different tables would say it to each other until they have not.
        Word::Marked { user, .. } if ctx.router.home(user).is_some() && table > ctx.ring.version() => {}
        Word::Marked { user, room, seq, ordinal, again, delivered } => {
            ctx.sessions.marked(user, room, Mark { seq, ordinal, delivered: delivered.max(seq) }, again);
        }
        Word::Detached { user, connection } => {
            crate::connect::depart::detach_home(&ctx.connector, user, ctx.peers.foreign(from, connection))
        }
        Word::Watch { users } => {
            ctx.sessions.begin_homes();
            ctx.presence.watch_from(subscribers, from, users, |user| ctx.sessions.may_come(user));
        }
        Word::Unwatch { users } => ctx.presence.unwatch_from(from, &users),
        Word::Seen { user, status, last_seen, rooms } => {
            let seen = UserStatus { user, status, last_seen };
            ctx.delivery.count(ctx.presence.seen_abroad(subscribers, seen, rooms, || ctx.router.home(user) == Some(from)));
        }
        Word::Send { connection, event } if ctx.peers.is_awaited(connection, &event) => subscribers.send(connection, event),
        Word::Send { .. } => {}
        Word::Enter { user, room, connections } => enter(ctx.clone(), user, room, connections),
        Word::Exit { user, room, connections } => exit(ctx, user, room, connections),
        Word::Notice { to, kind, data } => ctx.delivery.receive_notice(to, kind, data),
        Word::Revoked { user, login } => ctx.revoked(user, login),
    }
}

fn requested(ctx: &Arc<Inbound>, from: NodeId, room: RoomId, requests: Vec<Forwarded>) {
    let slot = ctx.reader.slot(room);
    if !ctx.ring.is_ours(slot) {
        let outcomes = requests.into_iter().map(|request| (request.token, Outcome::Moved)).collect();
        ctx.peers.say(from, &Word::Answered { outcomes });
        return;
    }
    let mut taken = Vec::with_capacity(requests.len());
    for Forwarded { token, user, order, act } in requests {
        let mut answering = Answering::new(Reply::Node { node: from, token }, room, order.cmid, ctx.subscribers.clone());
        match ctx.rooms.admission.enter(room, slot, weight(&act)) {
            Ok(permit) => {
                answering.hold(permit);
                taken.push(Request { user, order, act, answering });
            }
            Err(full) => {
                metrics().busy(full as usize).increment(1);
                answering.refuse(full, Some(if full == Full::Node { RETRY_NODE_MS } else { RETRY_MS }));
            }
        }
    }
    ctx.rooms.requests_here(room, taken);
}

/// Those of connections go out together.
fn answered(ctx: &Arc<Inbound>, from: NodeId, outcomes: Vec<(u64, Outcome)>) {
    let mut words = Vec::new();
    for (token, outcome) in outcomes {
        if outcome == Outcome::Moved {
            ctx.rooms.forwards.moved(token, from);
        } else if let Some(answering) = ctx.rooms.forwards.answered(token) {
            words.extend(answering.pass_on(outcome));
        }
    }
    ctx.subscribers.answer(words);
}

fn follow(ctx: Arc<Inbound>, (by, table): (NodeId, u64), room: RoomId, follower: Follower) {
    // Where the store is slow they ask again and again: each time read anew, it would never be done with any.
    let Some(answering) = ctx.questions.begin((room, by, follower.ask)) else { return };
    tokio::spawn(async move {
        let _ends_with_this = answering;
        // Whoever asks the wrong node asks the right one as soon as they know.
        if !ctx.reader.serves(ctx.reader.slot(room), table, OURS_WITHIN).await {
            return;
        }
        if let Err(error) = ctx.subscribers.followed(&ctx.reader, room, by, follower).await {
            return tracing::warn!(%room, node = by.0, %error, "failed to subscribe a peer to a room; the peer will retry");
        }
        if ctx.subscribers.view(room).is_some_and(|view| view.online == 0) {
            ctx.delivery.count_soon(room);
        }
    });
}

/// The user's home says that their connections here have one room more.
fn enter(ctx: Arc<Inbound>, user: UserId, own: schema::peer::OwnRoom, connections: Vec<ConnectionId>) {
    tokio::spawn(async move {
        ctx.delivery.count(ctx.presence.entered(&ctx.subscribers, user, own.room));
        ctx.delivery.bring(user, &own, connections).await;
    });
}

fn exit(ctx: &Arc<Inbound>, user: UserId, room: RoomId, connections: Vec<ConnectionId>) {
    ctx.delivery.count(ctx.presence.exited(&ctx.subscribers, user, room));
    connections.into_iter().for_each(|connection| ctx.subscribers.part(room, connection));
}
