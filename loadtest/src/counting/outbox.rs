//! Pure. A member's posts that have no outcome yet. With retries, it keeps a window of ordered posts in flight, as the SDKs do.

use std::collections::VecDeque;

use schema::client::RequestHeader;
use schema::{Cmid, RoomId};

/// Without retries, the most posts that a saturating member has unanswered.
pub const WINDOW: usize = 200;
/// The most posts that an SDK has in flight.
pub const IN_FLIGHT_MAX: usize = 16;
/// A post that is not in flight is given up this long after it was due.
const GIVE_UP_AFTER_US: u64 = 1_000_000;
/// A refusal takes one post from the window, and this many acknowledgements give one back.
const ACKS_PER_GROWTH: usize = 16;

#[derive(Clone, Copy, Debug)]
pub struct Post {
    /// The room's index.
    pub room: usize,
    /// The id is 0 unless the post is in flight.
    pub header: RequestHeader,
    /// The number in its text, or 0 before it is first sent.
    pub number: u64,
    pub due_us: u64,
    /// The server may have committed it, so it must be repeated unchanged until it has an outcome.
    pub is_uncertain: bool,
}

#[derive(Default)]
pub struct Outbox {
    /// In order. Unless the outbox is paused, those in flight come first.
    posts: VecDeque<Post>,
    in_flight: usize,
    paused_until_us: Option<u64>,
    /// When the last pause ended.
    resumed_us: u64,
    last_id: u32,
    /// The acknowledgements that would restore the full window.
    deficit: usize,
}

impl Outbox {
    pub fn offer(&mut self, room: usize, id: RoomId, cmid: Cmid, due_us: u64) {
        let header = RequestHeader { id: 0, room: id, cmid, after: 0, prev: None };
        self.posts.push_back(Post { room, header, number: 0, due_us, is_uncertain: false });
    }

    pub fn is_idle(&self) -> bool {
        self.posts.is_empty()
    }

    /// The number of posts without an outcome, whether sent or not.
    pub(crate) fn pending(&self) -> usize {
        self.posts.len()
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.paused_until_us.is_some()
    }

    /// Whether another post fits into the window.
    pub fn has_room(&self) -> bool {
        self.posts.len() + self.deficit.div_ceil(ACKS_PER_GROWTH) < WINDOW
    }

    /// Returns how many posts were given up. With a `retry_window`, which limits the posts in flight, all posts must be for one room.
    /// `send` also gets the start of the attempt: when the post was due, or the end of a later pause.
    pub fn send_due(&mut self, now_us: u64, retry_window: Option<usize>, mut send: impl FnMut(&mut Post, u64)) -> u64 {
        let retries = retry_window.is_some();
        if self.paused_until_us.is_some_and(|until_us| self.in_flight > 0 || now_us < until_us) {
            return 0;
        }
        if self.paused_until_us.take().is_some() {
            self.resumed_us = now_us;
        }
        let mut given_up = 0;
        while let Some(post) = self.posts.get(self.in_flight) {
            if retries && !post.is_uncertain && now_us > post.due_us + GIVE_UP_AFTER_US {
                self.posts.remove(self.in_flight);
                given_up += 1;
                continue;
            }
            if retry_window.is_some_and(|window| self.in_flight >= window) {
                break;
            }
            let prev = self.in_flight.checked_sub(1).filter(|_| retries).map(|index| self.posts[index].header.cmid);
            // Id 1 is Centrifugo's `connect`.
            self.last_id = self.last_id.max(1) + 1;
            let post = &mut self.posts[self.in_flight];
            post.header = RequestHeader { id: self.last_id, prev, ..post.header };
            self.in_flight += 1;
            let attempt_us = post.due_us.max(self.resumed_us);
            send(post, attempt_us);
        }
        given_up
    }

    /// Forgets the posts in flight, for a server that does not respond to them.
    pub(crate) fn forget_sent(&mut self) {
        self.posts.drain(..std::mem::take(&mut self.in_flight));
    }

    /// Removes a post that has its outcome. Returns `None` if `id` is not in flight.
    pub fn remove(&mut self, id: u32, is_accepted: bool) -> Option<Post> {
        let post = self.posts.remove(self.posts.iter().position(|post| post.header.id == id)?)?;
        self.in_flight -= 1;
        let deficit = if is_accepted { self.deficit.saturating_sub(1) } else { self.deficit + ACKS_PER_GROWTH };
        self.deficit = deficit.min((WINDOW - 1) * ACKS_PER_GROWTH);
        Some(post)
    }

    /// Pauses until `retry_at_us`, and until the other posts in flight have their responses.
    pub fn defer(&mut self, id: u32, retry_at_us: u64, is_uncertain: bool) -> Option<()> {
        let post = self.posts.iter_mut().find(|post| post.header.id == id && id != 0)?;
        post.header.id = 0;
        post.is_uncertain |= is_uncertain;
        self.in_flight -= 1;
        self.paused_until_us = self.paused_until_us.max(Some(retry_at_us));
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_posts(count: usize) -> Outbox {
        let mut outbox = Outbox::default();
        (0..count).for_each(|n| outbox.offer(0, RoomId::default(), Cmid(uuid::Uuid::from_u128(n as u128)), 1));
        outbox
    }

    fn sent(outbox: &mut Outbox, now_us: u64, retries: bool) -> (Vec<RequestHeader>, u64) {
        let mut headers = Vec::new();
        let given_up = outbox.send_due(now_us, retries.then_some(IN_FLIGHT_MAX), |post, _| headers.push(post.header));
        (headers, given_up)
    }

    #[test]
    fn a_refusal_pauses_the_window_and_the_retry_keeps_the_order() {
        let mut outbox = with_posts(20);
        let (first, _) = sent(&mut outbox, 10, true);
        assert_eq!((first.len(), first[0].prev, first[1].prev), (IN_FLIGHT_MAX, None, Some(first[0].cmid)));
        assert_eq!(outbox.remove(first[0].id, true).unwrap().due_us, 1);
        outbox.defer(first[1].id, 500, false).unwrap();
        assert!(sent(&mut outbox, 600, true).0.is_empty(), "other posts are still in flight");
        first[2..].iter().for_each(|post| outbox.defer(post.id, 800, false).unwrap());
        assert!(sent(&mut outbox, 700, true).0.is_empty());
        let (second, _) = sent(&mut outbox, 800, true);
        assert!(second.len() == IN_FLIGHT_MAX && second.iter().zip(&first[1..]).all(|(again, post)| again.cmid == post.cmid));
    }

    #[test]
    fn an_attempt_starts_when_its_post_was_due_or_when_a_pause_ended() {
        let mut outbox = with_posts(1);
        let mut attempts = Vec::new();
        for now_us in [10, 600] {
            outbox.send_due(now_us, Some(1), |post, attempt_us| attempts.push((post.header.id, attempt_us)));
            outbox.defer(attempts.last().unwrap().0, 500, false).unwrap();
        }
        assert_eq!(attempts, [(2, 1), (3, 600)]);
    }

    #[test]
    fn only_posts_that_were_certainly_not_committed_are_given_up() {
        let mut outbox = with_posts(3);
        let (first, _) = sent(&mut outbox, 10, true);
        first.iter().for_each(|post| outbox.defer(post.id, 0, post.id == first[0].id).unwrap());
        let (second, given_up) = sent(&mut outbox, 2 * GIVE_UP_AFTER_US, true);
        assert_eq!((second.len(), second[0].cmid, given_up), (1, first[0].cmid, 2));
    }

    #[test]
    fn refusals_shrink_the_window_to_one_post_and_acknowledgements_widen_it() {
        let mut outbox = Outbox::default();
        let mut fill_and_answer = |is_accepted| {
            while outbox.has_room() {
                outbox.offer(0, RoomId::default(), Cmid::default(), 1);
            }
            sent(&mut outbox, 10, false).0.iter().filter_map(|post| outbox.remove(post.id, is_accepted)).count()
        };
        assert_eq!([false, false].map(&mut fill_and_answer), [WINDOW, 1]);
        assert!((0..ACKS_PER_GROWTH).all(|_| fill_and_answer(true) == 1));
        assert_eq!(fill_and_answer(true), 2);
    }
}
