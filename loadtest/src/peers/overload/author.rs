//! The outbox of a room's author: a window of ordered posts in flight, and a pause after a refusal.

use std::collections::VecDeque;

use schema::Cmid;
use uuid::Uuid;

/// As in the SDKs.
const IN_FLIGHT_MAX: usize = 16;
/// A post that is not in flight is given up this long after it was offered.
const PATIENCE_US: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
pub struct Post {
    pub id: u32,
    pub cmid: Cmid,
    pub prev: Option<Cmid>,
    pub after: u64,
    /// The time at which it was sent, in microseconds, made unique within the room. The text contains it.
    pub number: u64,
    offered_us: u64,
    /// The server may have committed it, so it must be repeated unchanged until it has an outcome.
    is_uncertain: bool,
}

/// Identifies a set of post numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checksum {
    pub count: u64,
    sum: u64,
}

impl Checksum {
    pub fn add(&mut self, number: u64) {
        self.count += 1;
        self.sum = self.sum.wrapping_add(number);
    }
}

#[derive(Default)]
pub struct Author {
    /// In order. A post has an id other than 0 while it is in flight; unless the author is paused, those come first.
    posts: VecDeque<Post>,
    in_flight: usize,
    paused_until_us: Option<u64>,
    last_id: u32,
    last_number: u64,
    pub acknowledged: Checksum,
}

impl Author {
    pub fn offer(&mut self, offered_us: u64) {
        self.posts.push_back(Post { id: 0, cmid: Cmid::default(), prev: None, after: 0, number: 0, offered_us, is_uncertain: false });
    }

    pub fn is_idle(&self) -> bool {
        self.posts.is_empty()
    }

    /// Returns how many posts were given up. `head` is the room's latest seq that the author knows.
    pub fn send_due(&mut self, now_us: u64, head: u64, mut send: impl FnMut(&Post)) -> u64 {
        if self.paused_until_us.is_some_and(|until_us| self.in_flight > 0 || now_us < until_us) {
            return 0;
        }
        self.paused_until_us = None;
        let mut given_up = 0;
        while let Some(post) = self.posts.get(self.in_flight) {
            if !post.is_uncertain && now_us > post.offered_us + PATIENCE_US {
                self.posts.remove(self.in_flight);
                given_up += 1;
                continue;
            }
            if self.in_flight == IN_FLIGHT_MAX {
                break;
            }
            let prev = self.in_flight.checked_sub(1).map(|index| self.posts[index].cmid);
            let post = &mut self.posts[self.in_flight];
            if post.number == 0 {
                post.cmid = Cmid(Uuid::now_v7());
                post.after = head;
            }
            if !post.is_uncertain {
                self.last_number = now_us.max(self.last_number + 1);
                post.number = self.last_number;
            }
            // Id 1 is Centrifugo's `connect`.
            self.last_id = self.last_id.max(1) + 1;
            post.id = self.last_id;
            post.prev = prev;
            self.in_flight += 1;
            send(post);
        }
        given_up
    }

    /// Returns when the post was offered, or `None` if `id` is not in flight.
    pub fn accept(&mut self, id: u32) -> Option<u64> {
        let post = self.posts.remove(self.posts.iter().position(|post| post.id == id)?)?;
        self.in_flight -= 1;
        self.acknowledged.add(post.number);
        Some(post.offered_us)
    }

    /// Pauses until `retry_at_us`, and until the other posts in flight have their responses.
    pub fn refuse(&mut self, id: u32, retry_at_us: u64, is_uncertain: bool) -> Option<()> {
        let post = self.posts.iter_mut().find(|post| post.id == id)?;
        post.id = 0;
        post.is_uncertain |= is_uncertain;
        self.in_flight -= 1;
        self.paused_until_us = self.paused_until_us.max(Some(retry_at_us));
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(author: &mut Author, now_us: u64) -> (Vec<Post>, u64) {
        let mut posts = Vec::new();
        let given_up = author.send_due(now_us, 7, |post| posts.push(*post));
        (posts, given_up)
    }

    #[test]
    fn a_refusal_pauses_the_window_and_the_retry_keeps_the_order() {
        let mut author = Author::default();
        (0..20).for_each(|_| author.offer(1));
        let (first, _) = sent(&mut author, 10);
        assert_eq!((first.len(), first[0].prev, first[1].prev), (IN_FLIGHT_MAX, None, Some(first[0].cmid)));
        assert_eq!(author.accept(first[0].id), Some(1));
        author.refuse(first[1].id, 500, false).unwrap();
        assert!(sent(&mut author, 600).0.is_empty(), "other posts are still in flight");
        first[2..].iter().for_each(|post| author.refuse(post.id, 800, false).unwrap());
        assert!(sent(&mut author, 700).0.is_empty());
        let (second, _) = sent(&mut author, 800);
        assert!(second.iter().zip(&first[1..]).all(|(again, post)| again.cmid == post.cmid));
        assert!(second.is_sorted_by(|a, b| a.number < b.number) && second[0].number == 800);
    }

    #[test]
    fn only_posts_that_were_certainly_not_committed_are_given_up() {
        let mut author = Author::default();
        (0..3).for_each(|_| author.offer(1));
        let (first, _) = sent(&mut author, 10);
        first.iter().for_each(|post| author.refuse(post.id, 0, post.id == first[0].id).unwrap());
        let (second, given_up) = sent(&mut author, 2 * PATIENCE_US);
        assert_eq!((second.len(), second[0].number, given_up), (1, first[0].number, 2));
    }
}
