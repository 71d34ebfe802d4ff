//! Subscribes connections to the rooms that were unavailable at their initial sync.
//!
//! One task per node probes one room of each affected slot, so an outage costs the same requests however many connections wait.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use schema::peer::SessionRoom;
use schema::{CloseCode, ConnectionId, RoomId, SlotId, UserId};

use super::unavailable::is_served;
use super::{Connector, initial_sync};
use crate::delivery::subscribers::{DeferredRoom, WaitingConnection};

const ROUND_DELAY: Duration = Duration::from_millis(250);
/// A slot that stays unavailable delays the others by this much.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
const CONCURRENT_CONNECTIONS: usize = 64;
const CONCURRENT_ROOMS: usize = 8;

/// The connection's initial sync must have been queued.
pub(super) fn defer(ctx: &Arc<Connector>, connection: ConnectionId, waiting: WaitingConnection) {
    tracing::debug!(rooms = waiting.rooms.len(), "initial sync completed with unavailable rooms");
    if ctx.subscribers.deferred.lock().add(connection, waiting) {
        tokio::spawn(run(Arc::downgrade(ctx)));
    }
}

async fn run(ctx: Weak<Connector>) {
    loop {
        tokio::time::sleep(ROUND_DELAY).await;
        let Some(ctx) = ctx.upgrade() else { return };
        if !ctx.subscribers.deferred.lock().prune(|user, connection| ctx.presence.has(user, connection)) {
            return;
        }
        let served = served_slots(&ctx).await;
        if served.is_empty() {
            continue;
        }
        let due = ctx.subscribers.deferred.lock().matching(|room| served.contains(&ctx.reader.slot(room)));
        let round = Round { ctx: &ctx, failed: Mutex::default() };
        stream::iter(due).for_each_concurrent(CONCURRENT_CONNECTIONS, |(connection, waiting)| round.join_rooms(connection, waiting)).await;
    }
}

async fn served_slots(ctx: &Connector) -> HashSet<SlotId> {
    let samples: HashMap<SlotId, RoomId> = ctx.subscribers.deferred.lock().rooms().map(|room| (ctx.reader.slot(room), room)).collect();
    let probes = samples.into_iter().map(|(slot, room)| async move {
        let response = tokio::time::timeout(PROBE_TIMEOUT, is_served(ctx, room)).await;
        response.unwrap_or(false).then_some(slot)
    });
    join_all(probes).await.into_iter().flatten().collect()
}

struct Round<'a> {
    ctx: &'a Arc<Connector>,
    /// These rooms wait for the next round.
    failed: Mutex<HashSet<RoomId>>,
}

impl Round<'_> {
    async fn join_rooms(&self, connection: ConnectionId, waiting: WaitingConnection) {
        let WaitingConnection { user, rooms } = waiting;
        let attachment = self.ctx.presence.attachments(user).into_iter().find(|attachment| attachment.connection == connection);
        let Some(attachment) = attachment else { return };
        if rooms.keys().all(|room| self.failed.lock().contains(room)) {
            return;
        }
        // The role, the read marker and the draft may have changed since the initial sync.
        let listed = initial_sync::attach_unless_lost(self.ctx, user, attachment).await.unwrap_or_default();
        let mut listed: HashMap<RoomId, SessionRoom> = listed.into_iter().map(|entry| (entry.room, entry)).collect();
        let rooms: Vec<_> = rooms.into_iter().map(|(room, deferred)| (deferred, listed.remove(&room))).collect();
        let joins = stream::iter(rooms);
        joins.for_each_concurrent(CONCURRENT_ROOMS, |(deferred, listed)| self.join_room(user, connection, deferred, listed)).await;
    }

    async fn join_room(&self, user: UserId, connection: ConnectionId, deferred: DeferredRoom, listed: Option<SessionRoom>) {
        let room = deferred.session_room.room;
        if self.failed.lock().contains(&room) {
            return;
        }
        match self.try_join(user, connection, deferred, listed).await {
            Ok(true) => {}
            // Only `ready` can tell the client that it is not a member, so it has to reconnect.
            Ok(false) => {
                self.ctx.subscribers.deferred.lock().remove(connection, room);
                self.ctx.subscribers.close(connection, CloseCode::Busy);
            }
            Err(error) => {
                tracing::debug!(%room, %error, "failed to subscribe a connection to a deferred room; retrying");
                self.failed.lock().insert(room);
            }
        }
    }

    /// Returns false if the user is not a member.
    async fn try_join(
        &self,
        user: UserId,
        connection: ConnectionId,
        deferred: DeferredRoom,
        listed: Option<SessionRoom>,
    ) -> Result<bool, store::Error> {
        let session_room = match listed {
            Some(listed) => listed,
            None => match self.ctx.reader.role(deferred.session_room.room, user).await? {
                Some(role) => SessionRoom { role, ..deferred.session_room },
                None => return Ok(false),
            },
        };
        self.ctx.delivery.join_deferred(user, &DeferredRoom { session_room, after: deferred.after }, connection).await
    }
}
