//! Tracks the pushes that have started without a stored record. Only a replay of the feed would repeat them, so cursors wait for them.

use std::collections::{BTreeSet, HashSet};

use schema::{RoomId, UserId};
use tokio::sync::watch;

type Notification = (RoomId, u64, UserId);

#[derive(Default)]
struct State {
    next_ticket: u64,
    tickets: BTreeSet<u64>,
    notifications: HashSet<Notification>,
}

pub(crate) struct Unstored(watch::Sender<State>);

/// Holds back the feed's cursors until it is dropped.
pub struct Ticket {
    state: watch::Sender<State>,
    number: u64,
    notifications: Vec<Notification>,
}

impl Unstored {
    pub fn new() -> Self {
        Self(watch::Sender::new(State::default()))
    }

    pub fn begin(&self, room: RoomId, seq: u64, users: impl Iterator<Item = UserId>) -> Ticket {
        let notifications = users.map(|user| (room, seq, user)).collect::<Vec<_>>();
        let mut number = 0;
        self.0.send_modify(|state| {
            number = state.next_ticket;
            state.next_ticket += 1;
            state.tickets.insert(number);
            state.notifications.extend(notifications.iter().copied());
        });
        Ticket { state: self.0.clone(), number, notifications }
    }

    pub fn contains(&self, room: RoomId, seq: u64, user: UserId) -> bool {
        self.0.borrow().notifications.contains(&(room, seq, user))
    }

    /// Waits for the tickets that exist at the first poll, and not for later ones.
    pub async fn settled(&self) {
        let end = self.0.borrow().next_ticket;
        let mut changes = self.0.subscribe();
        while changes.borrow_and_update().tickets.first().is_some_and(|oldest| *oldest < end) {
            // The sender is `self`, so the channel cannot close.
            let _ = changes.changed().await;
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.state.send_modify(|state| {
            state.tickets.remove(&self.number);
            for notification in &self.notifications {
                state.notifications.remove(notification);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_flush_waits_for_earlier_pushes_only() {
        let (unstored, room, user) = (Unstored::new(), RoomId::default(), UserId::default());
        let earlier = unstored.begin(room, 1, [user].into_iter());
        let mut settled = Box::pin(unstored.settled());
        assert!((&mut settled).now_or_never().is_none());
        let _later = unstored.begin(room, 2, [user].into_iter());
        assert!((&mut settled).now_or_never().is_none());
        drop(earlier);
        assert!(settled.now_or_never().is_some());
        assert_eq!([1, 2].map(|seq| unstored.contains(room, seq, user)), [false, true]);
    }
}
