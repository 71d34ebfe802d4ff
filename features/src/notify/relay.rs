//! Passes a user's attention reports on to the nodes that hold pushes for the user, and to no others.
//!
//! A report goes to the owner of the user's session. A room's owner that holds a push follows the user there, with the room's slot as its
//! address. If a notice or a follower is lost, the follower's copy lapses with the last report that it knows, and it reads the store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::{RoomId, SlotId, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{Instant, sleep};

use super::attention::{AttentionState, BOUNDS};
use super::{Notifier, profiles};
use crate::now_ms;
use crate::platform::cache::Expiring;

pub const TOPIC: &str = "notify.attention";
/// Following saves reads only while the follower has the user's profile.
const FOLLOW_FOR: Duration = profiles::LIFETIME;
/// A request may be lost, so followers repeat theirs while they hold pushes.
const RENEW_AFTER: Duration = Duration::from_secs(60);
/// Lets a new table reach the other nodes.
const TABLE_DELAY: Duration = Duration::from_secs(1);
/// Per user. The oldest follower makes way.
const FOLLOWERS_MAX: usize = 64;
/// Every active user reports once a minute, so the messages for a slot share a notice.
const SEND_EVERY: Duration = Duration::from_millis(500);
const MESSAGES_PER_NOTICE: usize = 256;
/// One node can own more slots than its topic's backlog has room for.
const SLOTS_PER_BURST: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    /// To the session's owner.
    Report(AttentionState),
    /// To the session's owner. `stamp` is that of the last report that the follower knows.
    Follow { slot: SlotId, stamp: u64 },
    /// To a follower.
    Update(AttentionState),
}

/// The slots that follow one user, each with the time at which that ends. The oldest is first.
#[derive(Clone, Default)]
struct Followers(Vec<(SlotId, u64)>);

impl Followers {
    fn add(&mut self, slot: SlotId, now: u64) {
        self.0.retain(|(other, until)| *other != slot && now < *until);
        if self.0.len() >= FOLLOWERS_MAX {
            self.0.remove(0);
        }
        self.0.push((slot, now + FOLLOW_FOR.as_millis() as u64));
    }

    fn slots(&self, now: u64) -> Vec<SlotId> {
        self.0.iter().filter(|(_, until)| now < *until).map(|(slot, _)| *slot).collect()
    }
}

pub struct Relay {
    /// For the users whose sessions this node owns.
    followers: Mutex<Expiring<UserId, Followers>>,
    /// This node's recent requests to follow.
    requested: Expiring<(UserId, SlotId), ()>,
    unsent: Mutex<BTreeMap<SlotId, Vec<(UserId, Message)>>>,
    queued: Notify,
}

impl Relay {
    pub fn new() -> Self {
        let followers = Expiring::new(BOUNDS, FOLLOW_FOR, |_, followers: &Followers| size_of_val(followers.0.as_slice()));
        Self {
            followers: Mutex::new(followers),
            requested: Expiring::new(BOUNDS, RENEW_AFTER, |_, _| 0),
            unsent: Mutex::default(),
            queued: Notify::new(),
        }
    }

    fn add_follower(&self, user: UserId, slot: SlotId) {
        let by_user = self.followers.lock();
        let mut followers = by_user.get(&user).unwrap_or_default();
        followers.add(slot, now_ms());
        by_user.insert(user, followers, Instant::now());
    }
}

impl Notifier {
    pub(super) fn announce_report(&self, user: UserId, state: AttentionState) {
        self.apply_attention(user, state);
        self.relay_to(self.host.session_slot(user), user, Message::Report(state));
    }

    /// Tells every node at once, because the change is rare and applies to the next message.
    pub(super) fn announce_revision(&self, user: UserId, state: AttentionState) {
        self.apply_attention(user, state);
        self.host.broadcast(TOPIC, serde_json::json!([(user, Message::Update(state))]).to_string());
    }

    /// Asks for the reports of a user whose push in this room is held.
    pub(super) fn follow_attention(&self, user: UserId, room: RoomId) {
        let slot = self.host.slot_of(room);
        if self.relay.requested.get(&(user, slot)).is_some() {
            return;
        }
        self.relay.requested.insert((user, slot), (), Instant::now());
        let stamp = self.attention.get(user).map_or(0, |state| state.stamp);
        self.relay_to(self.host.session_slot(user), user, Message::Follow { slot, stamp });
    }

    /// A session's new owner knows no followers, and the last report may have gone to its predecessor.
    pub(super) async fn follow_moved_sessions(self: Arc<Self>) {
        let mut previous = self.host.slot_grants();
        loop {
            let moved = self.host.slots_moved();
            let grants = self.host.slot_grants();
            if grants == previous {
                moved.await;
                continue;
            }
            sleep(TABLE_DELAY).await;
            self.relay.requested.clear();
            let users = self.holds.held.lock().users();
            for user in users {
                let slot = usize::from(self.host.session_slot(user).0);
                if grants[slot] != previous[slot] {
                    self.attention.forget(user);
                    self.holds.check_at(user, 0);
                }
            }
            previous = grants;
        }
    }

    fn relay_to(&self, slot: SlotId, user: UserId, message: Message) {
        if self.host.serves(slot) {
            self.receive_relayed(user, message);
        } else {
            self.relay.unsent.lock().entry(slot).or_default().push((user, message));
            self.relay.queued.notify_one();
        }
    }

    fn receive_relayed(&self, user: UserId, message: Message) {
        match message {
            Message::Report(state) => {
                self.apply_attention(user, state);
                let followers = self.relay.followers.lock().get(&user).unwrap_or_default();
                for slot in followers.slots(now_ms()) {
                    self.relay_to(slot, user, Message::Update(state));
                }
            }
            Message::Follow { slot, stamp } => {
                self.relay.add_follower(user, slot);
                // A report may have passed between the follower's read and its request.
                if let Some(state) = self.attention.get(user).filter(|state| state.stamp > stamp) {
                    self.relay_to(slot, user, Message::Update(state));
                }
            }
            Message::Update(state) => self.apply_attention(user, state),
        }
    }

    pub(super) async fn send_attention_notices(self: Arc<Self>) {
        loop {
            self.relay.queued.notified().await;
            let unsent = std::mem::take(&mut *self.relay.unsent.lock());
            for (index, (slot, messages)) in unsent.into_iter().enumerate() {
                for chunk in messages.chunks(MESSAGES_PER_NOTICE) {
                    self.host.send_to_slot_owner(slot, TOPIC, &serde_json::json!(chunk).to_string());
                }
                if (index + 1).is_multiple_of(SLOTS_PER_BURST) {
                    sleep(Duration::from_millis(1)).await;
                }
            }
            sleep(SEND_EVERY).await;
        }
    }

    pub(super) async fn receive_attention_notices(self: Arc<Self>, mut notices: Receiver<String>) {
        loop {
            match notices.recv().await {
                Ok(notice) => {
                    for (user, message) in serde_json::from_str::<Vec<(UserId, Message)>>(&notice).unwrap_or_default() {
                        self.receive_relayed(user, message);
                    }
                }
                Err(RecvError::Lagged(_)) => self.attention.clear(),
                Err(RecvError::Closed) => return,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_is_listed_once_and_ends_unless_it_renews() {
        let mut followers = Followers::default();
        for (slot, now) in [(1, 0), (2, 0), (1, 10)] {
            followers.add(SlotId(slot), now);
        }
        assert_eq!(followers.slots(10), [SlotId(2), SlotId(1)]);
        assert_eq!(followers.slots(FOLLOW_FOR.as_millis() as u64), [SlotId(1)]);
    }

    #[test]
    fn the_oldest_follower_makes_way() {
        let mut followers = Followers::default();
        let slots: Vec<SlotId> = (0..=FOLLOWERS_MAX as u16).map(SlotId).collect();
        slots.iter().for_each(|slot| followers.add(*slot, 0));
        assert_eq!(followers.slots(0), slots[1..]);
    }

    #[test]
    fn every_message_survives_a_notice() {
        let state = AttentionState::default();
        let messages = [Message::Report(state), Message::Follow { slot: SlotId(3), stamp: 7 }, Message::Update(state)];
        let sent = messages.map(|message| (UserId::from_bytes([1; 16]), message));
        let notice = serde_json::json!(sent).to_string();
        assert_eq!(serde_json::from_str::<Vec<(UserId, Message)>>(&notice).unwrap(), sent);
    }
}
