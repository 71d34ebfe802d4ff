//! The operations with which a node makes up for notices that it may have missed. `Tokens` decides when.

use cluster::recovery::Work;
use schema::{LoginId, RoomId, UserId};
use tokio::sync::watch;

use super::Node;

impl Node {
    /// Counts the starts and ends of inbound links.
    pub fn link_changes(&self) -> watch::Receiver<u64> {
        self.services.delivery.topics.link_changes.subscribe()
    }

    /// Changes at each [`Self::start_revalidation`].
    pub fn revalidations(&self) -> watch::Receiver<()> {
        self.services.delivery.topics.revalidations.subscribe()
    }

    /// Has everything that notices keep current read again from the store, which must have just responded.
    pub fn start_revalidation(&self) {
        self.services.delivery.topics.revalidations.send_replace(());
        let subscribers = self.services.subscribers.clone();
        let recovery = self.recovery();
        tokio::spawn(async move {
            for (room, _) in subscribers.viewed_rooms() {
                let _permit = recovery.admit(Work::Revalidation, 1).await;
                if let Some(finished) = subscribers.reload_custom_data(room) {
                    finished.await;
                }
            }
        });
    }

    /// Runs one step of a revalidation when the recovery window admits it. Steps must not be nested.
    pub async fn revalidate<T>(&self, step: impl Future<Output = T>) -> T {
        let _permit = self.services.env.peers.recovery.admit(Work::Revalidation, 1).await;
        step.await
    }

    /// The logins that have a socket on this node, each once.
    pub fn local_logins(&self) -> Vec<(UserId, LoginId)> {
        let is_local = |connection| self.services.env.peers.remote_connection(connection).is_none();
        let attachments = self.services.delivery.presence.attachments_matching(is_local);
        let mut logins: Vec<_> = attachments.into_iter().map(|(user, attachment)| (user, attachment.login)).collect();
        logins.sort_unstable();
        logins.dedup();
        logins
    }

    /// Like [`Self::close_login`], on this node only.
    pub fn close_local_login(&self, user: UserId, login: LoginId) {
        self.services.delivery.close_login(user, login);
    }

    /// The rooms that have viewers on this node, each with its workspace if it is a channel.
    pub fn viewed_rooms(&self) -> Vec<(RoomId, Option<RoomId>)> {
        self.services.subscribers.viewed_rooms()
    }

    /// Like [`Self::end_viewing`], on this node only. It is cheap for a user who is not connected.
    pub fn end_local_viewing(&self, user: UserId, scope: RoomId) {
        if self.services.delivery.presence.is_attached(user) {
            self.services.subscribers.end_viewing(user, scope);
        }
    }
}
