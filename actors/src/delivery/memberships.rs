//! Keeps the subscriptions of open connections in step with their users' memberships.
//!
//! A removal ends a subscription through the room's own events. Everything else is decided by asking the I/O worker, which alone knows
//! what a connection is subscribed to.

use std::collections::HashSet;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use schema::peer::SessionRoom;
use schema::{CloseCode, ConnectionId, RoomId, UserId};

use super::Delivery;
use super::subscribers::{Fetch, Scope};

/// Only a worker that has stopped takes this long.
const ROOMS_QUERY_TIMEOUT: Duration = Duration::from_secs(30);

impl Delivery {
    pub(crate) fn start_fetch(&self, user: UserId, connection: ConnectionId, scope: Scope) -> Fetch {
        self.subscribers.start_fetch((user, self.env.router.session_slot(user)), connection, scope)
    }

    /// Handles a session's `SubscribeConnections` for local connections. The call must be made in the order of the session's
    /// messages, but the returned future may run at any time.
    pub(crate) fn enter_room(
        self: &Arc<Self>,
        user: UserId,
        entry: SessionRoom,
        connections: Vec<ConnectionId>,
    ) -> impl Future<Output = ()> + Send + use<> {
        self.update_online_counts(self.presence.add_room(&self.subscribers, user, entry.room));
        connections.iter().for_each(|connection| _ = self.subscribers.outdate_room_list(*connection));
        let mut fetches: Vec<Fetch> = connections.iter().map(|connection| self.start_fetch(user, *connection, Scope::Rooms)).collect();
        // The session has yet to handle the connection's own change, which it will not repeat to that connection.
        fetches.iter_mut().filter(|fetch| self.env.peers.session_requests.lock().has_any(fetch.connection)).for_each(Fetch::mark_outdated);
        let ctx = self.clone();
        async move {
            ctx.add_room_to_connections(user, &entry, connections).await;
            drop(fetches);
        }
    }

    /// Handles a session's `UnsubscribeConnections` for local connections. It ends no subscription, because it could overtake the
    /// room's last events.
    pub(crate) fn exit_room(self: &Arc<Self>, user: UserId, room: RoomId, connections: Vec<ConnectionId>) {
        self.update_online_counts(self.presence.remove_room(&self.subscribers, user, room));
        connections.iter().for_each(|connection| _ = self.subscribers.outdate_room_list(*connection));
        self.close_if_hidden(user, room, connections);
    }

    /// Subscribes those of the user's connections that lack the room, and sends them its state.
    pub(crate) async fn add_room_to_connections(&self, user: UserId, entry: &SessionRoom, connections: Vec<ConnectionId>) {
        for connection in connections {
            self.add_missing_rooms(user, std::slice::from_ref(entry), connection).await;
        }
    }

    /// Subscribes the connection to those of `rooms` that it lacks, or closes it. Returns the rooms that it had before, or `None` if it
    /// has closed.
    pub(crate) async fn add_missing_rooms(&self, user: UserId, rooms: &[SessionRoom], connection: ConnectionId) -> Option<HashSet<RoomId>> {
        let result = async {
            // A subscription proves nothing while a removal that preceded the membership can still end it.
            for entry in rooms.iter().filter(|entry| self.subscribers.head(entry.room).is_some_and(|head| head < entry.since)) {
                self.unless_deferred(connection, entry.room, self.subscribers.catch_up(&self.reader, entry.room, entry.since)).await?;
            }
            let query = tokio::time::timeout(ROOMS_QUERY_TIMEOUT, self.subscribers.worker_queue(connection).subscriptions(connection));
            let answer = query.await.map_err(|_| store::Error::Unknown("the I/O worker did not respond".into()))?;
            let Some(subscribed) = answer.map(HashSet::from_iter) else { return Ok(None) };
            for entry in rooms.iter().filter(|entry| !HashSet::contains(&subscribed, &entry.room)) {
                self.add_room(user, entry, connection).await?;
            }
            Ok(Some(subscribed))
        };
        result.await.unwrap_or_else(|error: store::Error| {
            // The client gets its rooms with its next initial sync.
            tracing::warn!(%error, "failed to subscribe a connection to a room; closing the connection");
            self.subscribers.close(connection, CloseCode::Busy);
            None
        })
    }

    async fn add_room(&self, user: UserId, entry: &SessionRoom, connection: ConnectionId) -> Result<(), store::Error> {
        let join = self.subscribers.join_with_state(&self.reader, user, entry, connection);
        if let Some(view) = self.unless_deferred(connection, entry.room, join).await? {
            if view.online == 0 {
                self.schedule_online_count(entry.room);
            }
            self.correct_room_state(user, entry, connection, &view).await;
        }
        Ok(())
    }

    /// A deferred join replaces any other, because it also replays missed events. The room may be deferred while `work` waits.
    async fn unless_deferred<T: Default>(
        &self,
        connection: ConnectionId,
        room: RoomId,
        work: impl Future<Output = Result<T, store::Error>>,
    ) -> Result<T, store::Error> {
        let mut work = pin!(work);
        let is_deferred = || self.subscribers.deferred.lock().contains(connection, room);
        poll_fn(|cx| if is_deferred() { Poll::Ready(Ok(T::default())) } else { work.as_mut().poll(cx) }).await
    }

    /// A room that becomes hidden has no removal event to end its subscriptions, and only `ready` can tell a client that it is gone. The
    /// local `connections` are therefore closed, also if the check fails.
    pub(crate) fn close_if_hidden(self: &Arc<Self>, user: UserId, room: RoomId, connections: Vec<ConnectionId>) {
        if connections.is_empty() || !self.reader.has_customers() {
            return;
        }
        let ctx = self.clone();
        tokio::spawn(async move {
            let is_visible = ctx.reader.without_hidden(user, vec![room]).await.is_ok_and(|rooms| !rooms.is_empty());
            if !is_visible {
                connections.into_iter().for_each(|connection| ctx.subscribers.close(connection, CloseCode::Busy));
            }
        });
    }
}
