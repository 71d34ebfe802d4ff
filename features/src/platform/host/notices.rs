//! Best-effort notices. A client refetches after a reconnect. Whatever a node keeps current with notices must also follow
//! [`Host::revalidations`].

use schema::peer::Audience;
use schema::{LoginId, RoomId, SlotId, UserId};
use tokio::sync::{broadcast, watch};

use super::Host;

impl Host {
    /// Sends a signal from the system user, with the nil room, to all connections of the user.
    pub fn signal_user(&self, user: UserId, kind: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::User(user), kind.to_owned(), data.into());
    }

    /// Sends a signal from the system user to the room's connected members.
    pub fn signal_room(&self, room: RoomId, kind: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::Room(room), kind.to_owned(), data.into());
    }

    /// Sends `data` to the topic's subscribers on every node, including this one.
    pub fn broadcast(&self, topic: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::Nodes, topic.to_owned(), data.into());
    }

    /// Sends `data` to the topic's subscribers on the slot's owner.
    pub(crate) fn send_to_slot_owner(&self, slot: SlotId, topic: &str, data: &str) {
        self.node.send_notice_to_owners(&[slot], topic, data);
    }

    /// Sends `data` to the topic's subscribers on the nodes that own these users' sessions.
    pub(crate) fn send_to_session_owners(&self, users: impl IntoIterator<Item = UserId>, topic: &str, data: &str) {
        let slots: Vec<SlotId> = users.into_iter().map(|user| self.session_slot(user)).collect();
        self.node.send_notice_to_owners(&slots, topic, data);
    }

    pub(crate) fn session_slot(&self, user: UserId) -> SlotId {
        self.node.env().router.session_slot(user)
    }

    pub fn subscribe(&self, topic: &'static str) -> broadcast::Receiver<String> {
        self.node.subscribe(topic)
    }
}

/// Makes up for missed notices. See the methods of the same names on `Node`.
impl Host {
    /// Changes when this node may have missed a notice, and the store responds. The receiver must then drop or reload what it holds.
    pub fn revalidations(&self) -> watch::Receiver<()> {
        self.node.revalidations()
    }

    /// Every read of a revalidation that no request waits for must go through this.
    pub async fn revalidate<T>(&self, step: impl Future<Output = T>) -> T {
        self.node.revalidate(step).await
    }

    pub fn start_revalidation(&self) {
        self.node.start_revalidation();
    }

    pub fn link_changes(&self) -> watch::Receiver<u64> {
        self.node.link_changes()
    }

    pub fn local_logins(&self) -> Vec<(UserId, LoginId)> {
        self.node.local_logins()
    }

    pub fn close_local_login(&self, user: UserId, login: LoginId) {
        self.node.close_local_login(user, login);
    }

    pub(crate) fn viewed_rooms(&self) -> Vec<(RoomId, Option<RoomId>)> {
        self.node.viewed_rooms()
    }

    pub(crate) fn end_local_viewing(&self, user: UserId, scope: RoomId) {
        self.node.end_local_viewing(user, scope);
    }
}

/// Whether a revalidation has begun since the last call, for a cache that applies its notices before each use.
pub(crate) fn take_revalidation(revalidations: &mut watch::Receiver<()>) -> bool {
    let is_due = revalidations.has_changed().unwrap_or(false);
    if is_due {
        revalidations.mark_unchanged();
    }
    is_due
}

/// The next notice, skipping any that were lost. `None` once the node has stopped.
pub(crate) async fn next_notice(notices: &mut broadcast::Receiver<String>) -> Option<String> {
    loop {
        match notices.recv().await {
            Err(broadcast::error::RecvError::Lagged(_)) => {}
            received => return received.ok(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    use schema::ErrorCode;
    use schema::error::RequestError;
    use store::SimStore;
    use uuid::Uuid;

    use super::*;
    use crate::now_ms;
    use crate::platform::cache::{Cache, Source};

    /// Its value is the number of the load. The second load fails.
    struct Counting(AtomicU32);

    impl Source for Counting {
        type Value = u32;
        const TOPIC: &'static str = "test";
        const RELOAD_AFTER_MS: u64 = 60_000;
        const IN_USE_MS: u64 = 10_000;

        fn has_data_of(value: &u32, user: UserId) -> bool {
            user.0.as_u128() == u128::from(*value)
        }

        async fn load(&self, _host: &Host, _key: Uuid) -> Result<u32, RequestError> {
            match self.0.fetch_add(1, Ordering::Relaxed) {
                2 => Err(ErrorCode::Unavailable.into()),
                number => Ok(number),
            }
        }
    }

    async fn loaded_cache() -> (Host, Arc<Cache<Counting>>) {
        let store = Arc::new(SimStore::default());
        let host = Host::new(actors::Node::start(actors::Config::default(), store.clone(), store, Vec::new()).await.unwrap());
        let cache = Cache::new(host.clone(), Counting(AtomicU32::new(1)));
        assert_eq!(*cache.get(Uuid::nil()).await.unwrap(), 1);
        (host, cache)
    }

    async fn value_after_use(cache: &Arc<Cache<Counting>>, now: u64) -> Option<u32> {
        cache.peek(Uuid::nil(), now);
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
        cache.peek(Uuid::nil(), now).map(|value| *value)
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_reload_does_not_count_as_a_fresh_one() {
        let (_host, cache) = loaded_cache().await;
        let now = now_ms();
        assert_eq!(value_after_use(&cache, now + 61_000).await, Some(1));
        assert_eq!(value_after_use(&cache, now + 65_000).await, Some(1), "the retry waits");
        assert_eq!(value_after_use(&cache, now + 72_000).await, Some(3));
    }

    /// Counts its loads. Only the first one succeeds.
    struct Failing(Arc<AtomicU32>);

    impl Source for Failing {
        type Value = ();
        const TOPIC: &'static str = "failing";
        const RELOAD_AFTER_MS: u64 = 60_000;

        async fn load(&self, _host: &Host, _key: Uuid) -> Result<(), RequestError> {
            if self.0.fetch_add(1, Ordering::Relaxed) == 0 { Ok(()) } else { Err(ErrorCode::Unavailable.into()) }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn failing_reloads_back_off_to_the_reload_period() {
        let (host, _) = loaded_cache().await;
        let loads = Arc::new(AtomicU32::new(0));
        let cache = Cache::new(host, Failing(loads.clone()));
        cache.get(Uuid::nil()).await.unwrap();
        let now = now_ms();
        for second in 61..=660 {
            assert!(cache.peek(Uuid::nil(), now + second * 1_000).is_some());
        }
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
        let reloads = loads.load(Ordering::Relaxed) - 1;
        assert!((12..=23).contains(&reloads), "{reloads} reloads in ten minutes");
    }

    #[tokio::test(start_paused = true)]
    async fn an_entry_in_use_is_served_until_its_revalidation_succeeds() {
        let (host, cache) = loaded_cache().await;
        host.start_revalidation();
        tokio::time::sleep(Duration::from_millis(500)).await; // poll: paused time
        assert_eq!(cache.peek(Uuid::nil(), now_ms()).as_deref(), Some(&1));
        tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time
        assert_eq!(cache.peek(Uuid::nil(), now_ms()).as_deref(), Some(&3));
    }

    #[tokio::test(start_paused = true)]
    async fn an_erasure_evicts_only_the_values_with_that_users_data() {
        let (_host, cache) = loaded_cache().await;
        for (user, expected) in [(2, Some(1)), (1, None)] {
            cache.erase(UserId(Uuid::from_u128(user)));
            assert_eq!(value_after_use(&cache, now_ms()).await, expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_revalidation_drops_an_unused_entry() {
        let (host, cache) = loaded_cache().await;
        cache.peek(Uuid::nil(), now_ms() - 30_000);
        host.start_revalidation();
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
        assert_eq!(cache.peek(Uuid::nil(), now_ms()), None);
    }
}
