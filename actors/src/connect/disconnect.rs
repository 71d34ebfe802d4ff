//! Cleanup after a connection closes.
//!
//! An active session is notified and decides the user's status. A passive session is not activated, because all users may disconnect at
//! once. The presence table instead records users without a connection, and those who do not reconnect in time are set offline.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use schema::client::Status;
use schema::peer::PeerMessage;
use schema::{ConnectionId, UserId};
use tokio::time::Instant;

use crate::connect::Connector;
use crate::session::SessionMessage;
use crate::session::core::Input;

/// Maximum interval between checks for users who are due to go offline.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);
const CONCURRENT_USERS: usize = 64;

/// Detaches a local connection. Must be called for every attachment, and ends an initial sync that is in progress.
pub fn detach(ctx: &Connector, user: UserId, connection: ConnectionId) {
    ctx.subscribers.forget_connection(connection);
    match ctx.env.router.session_owner(user) {
        None => detach_at_session_owner(ctx, user, connection, ctx.env.router.elapsed_ms()),
        Some(owner) => {
            let unwatched = ctx.presence.detach(user, connection);
            ctx.delivery.unwatch(unwatched);
            ctx.env.peers.send(owner, &PeerMessage::Detached { user, connection });
        }
    }
}

/// Detaches a local or remote connection of a user whose session this node owns. `since_ms` is when it was lost.
pub(crate) fn detach_at_session_owner(ctx: &Connector, user: UserId, connection: ConnectionId, since_ms: u64) {
    // A repeated notification (see `initial_sync.rs`) must not restart the offline delay.
    if !ctx.presence.has(user, connection) {
        return;
    }
    let unwatched = ctx.presence.detach(user, connection);
    ctx.delivery.unwatch(unwatched);
    // Recorded first, so that a session that activates concurrently sees it. If the session has moved, its new owner runs the delay.
    if ctx.env.router.session_owner(user).is_none() {
        ctx.presence.mark_disconnected(user, since_ms);
    }
    ctx.sessions.directory.send_if_active(user, SessionMessage::Event(Input::Detached(connection)));
}

/// Periodically sets users with a passive session offline once the delay has passed. Active sessions do this themselves.
pub async fn run(ctx: Weak<Connector>, offline_after: Duration) {
    let period = (offline_after / 4).clamp(Duration::from_millis(10), POLL_INTERVAL_MAX);
    loop {
        crate::tick::sleep(period).await;
        let Some(ctx) = ctx.upgrade() else { return };
        set_due_users_offline(&ctx, ctx.env.router.elapsed_ms(), offline_after.as_millis() as u64).await;
        let Some(signal) = ctx.presence.signal_if_none_disconnected() else { continue };
        drop(ctx);
        let _ = tokio::time::timeout_at(crate::tick::next(SLEEP_MAX), signal.notified()).await;
    }
}

async fn set_due_users_offline(ctx: &Arc<Connector>, elapsed_ms: u64, after_ms: u64) {
    let due = Instant::now();
    let set_offline = |user| async move {
        let last_seen = ctx.delivery.last_seen(user, Status::Offline, due).await;
        if ctx.sessions.directory.is_passive(user) {
            ctx.delivery.update_online_counts(ctx.presence.set_offline_if_due(&ctx.subscribers, user, (elapsed_ms, after_ms), last_seen));
        }
    };
    stream::iter(ctx.presence.due_offline(elapsed_ms, after_ms)).for_each_concurrent(CONCURRENT_USERS, set_offline).await;
}

#[cfg(test)]
mod tests {
    use schema::{DeviceId, LoginId};
    use store::SimStore;

    use super::*;
    use crate::delivery::worker_queue::WorkerQueue;
    use crate::{Config, ConnectRequest, Node};

    const USER: UserId = UserId::from_bytes([1; 16]);
    const AFTER_MS: u64 = 3_600_000;

    fn connection(index: u32) -> ConnectionId {
        ConnectionId { worker: 0, generation: 0, index }
    }

    async fn connect(node: &Node, index: u32) {
        let (device, login) = (DeviceId::default(), LoginId::default());
        node.attach(ConnectRequest { user: USER, device, login, connection: connection(index), resume: Vec::new() }).await.unwrap();
    }

    /// Starts a node with one connected user whose session is passive.
    async fn node_with_one_user() -> Node {
        let store = Arc::new(SimStore::default());
        let config = Config { slots: 4, offline_after: Duration::from_millis(AFTER_MS), ..Config::default() };
        let node = Node::start(config, store.clone(), store, vec![WorkerQueue::new(0, 1 << 20, || {})]).await.unwrap();
        connect(&node, 1).await;
        node
    }

    fn status_and_is_passive(node: &Node) -> (Status, bool) {
        (node.services.presence.status(USER), node.services.sessions.directory.is_passive(USER))
    }

    #[tokio::test]
    async fn disconnected_user_goes_offline_later_without_activating_the_session() {
        let node = node_with_one_user().await;
        assert_eq!(status_and_is_passive(&node), (Status::Online, true));
        node.detach(USER, connection(1));
        assert_eq!(status_and_is_passive(&node), (Status::Online, true));
        set_due_users_offline(&node.services.connector, node.services.env.router.elapsed_ms(), AFTER_MS).await;
        assert_eq!(status_and_is_passive(&node), (Status::Online, true));
        set_due_users_offline(&node.services.connector, node.services.env.router.elapsed_ms() + AFTER_MS, AFTER_MS).await;
        assert_eq!(status_and_is_passive(&node), (Status::Offline, true));
        assert!(node.services.presence.due_offline(u64::MAX / 2, 0).is_empty());
    }

    #[tokio::test]
    async fn user_who_reconnects_or_has_another_connection_stays_online() {
        let node = node_with_one_user().await;
        connect(&node, 2).await;
        node.detach(USER, connection(1));
        set_due_users_offline(&node.services.connector, node.services.env.router.elapsed_ms() + AFTER_MS, AFTER_MS).await;
        assert_eq!(status_and_is_passive(&node), (Status::Online, true));
        node.detach(USER, connection(2));
        connect(&node, 3).await;
        set_due_users_offline(&node.services.connector, node.services.env.router.elapsed_ms() + AFTER_MS, AFTER_MS).await;
        assert_eq!(status_and_is_passive(&node), (Status::Online, true));
    }

    #[tokio::test]
    async fn active_session_decides_when_its_user_goes_offline() {
        let node = node_with_one_user().await;
        node.detach(USER, connection(1));
        node.rooms(USER).await.unwrap();
        set_due_users_offline(&node.services.connector, node.services.env.router.elapsed_ms() + AFTER_MS, AFTER_MS).await;
        assert_eq!(status_and_is_passive(&node), (Status::Online, false));
    }
}
