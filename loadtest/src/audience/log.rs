//! Pure. What a worker's viewers saw at each seq. Cursors prove that each viewer had every seq; the log proves what those seqs contained.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// The publisher's post with this number.
    Post(u64),
    Erased,
    /// The deletion of the message at this seq.
    Deletion(u64),
    Other,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Log {
    /// The post number at each seq, or `None` for another event.
    posts: BTreeMap<u64, Option<u64>>,
    erased: BTreeSet<u64>,
    deleted: BTreeSet<u64>,
    /// The highest head at which a viewer first subscribed.
    latest_start: u64,
}

impl Log {
    pub fn record_start(&mut self, head: u64) {
        self.latest_start = self.latest_start.max(head);
    }

    /// Fails if another viewer got something else at this seq.
    pub fn record(&mut self, seq: u64, content: Content) -> Result<()> {
        let post = match content {
            Content::Post(number) => Some(number),
            Content::Erased => {
                self.erased.insert(seq);
                return Ok(());
            }
            Content::Deletion(target) => {
                self.deleted.insert(target);
                None
            }
            Content::Other => None,
        };
        let known = *self.posts.entry(seq).or_insert(post);
        ensure!(known == post, "seq {seq} was delivered as {} and as {}", describe(known), describe(post));
        Ok(())
    }

    /// Compares the log with the acknowledged seqs of the posts 1, 2, ….
    pub fn verify(&self, seqs: &[u64]) -> Result<()> {
        ensure!(seqs.is_sorted_by(|earlier, later| earlier < later), "the posts were not committed in the order in which they were sent");
        ensure!(seqs.first().is_none_or(|first| *first > self.latest_start), "a viewer's stream started after the first post");
        for (number, seq) in (1..).zip(seqs) {
            let is_erased = self.erased.contains(seq);
            ensure!(!is_erased || self.deleted.contains(seq), "post {number} at seq {seq} was delivered as erased, but was not deleted");
            let is_intact = self.posts.get(seq).map_or(is_erased, |post| *post == Some(number));
            ensure!(is_intact, "post {number} was acknowledged at seq {seq}, but was not delivered there");
        }
        for (seq, number) in self.posts.iter().filter_map(|(seq, post)| Some((seq, (*post)?))) {
            let acknowledged = number.checked_sub(1).and_then(|index| seqs.get(index as usize));
            ensure!(acknowledged == Some(seq), "post {number} was delivered at seq {seq}, where it was not acknowledged");
        }
        Ok(())
    }
}

fn describe(post: Option<u64>) -> String {
    post.map_or_else(|| "another event".to_owned(), |number| format!("post {number}"))
}

#[cfg(test)]
mod tests {
    use super::Content::*;
    use super::*;

    fn log(contents: &[Content]) -> Log {
        let mut log = Log::default();
        (1..).zip(contents).for_each(|(seq, content)| log.record(seq, *content).unwrap());
        log
    }

    #[test]
    fn other_events_and_deleted_posts_are_accepted() {
        assert!(log(&[Post(1), Other, Erased, Deletion(3), Post(3)]).verify(&[1, 3, 5]).is_ok());
    }

    #[test]
    fn a_missing_repeated_or_reordered_post_is_a_violation() {
        assert!(log(&[Post(1), Other]).verify(&[1, 2]).is_err());
        assert!(log(&[Post(1), Erased]).verify(&[1, 2]).is_err());
        assert!(log(&[Post(1), Post(1), Post(2)]).verify(&[1, 3]).is_err());
        assert!(log(&[Post(2), Post(1)]).verify(&[2, 1]).is_err());
        assert!(log(&[Post(1)]).record(1, Post(2)).is_err());
    }

    #[test]
    fn a_stream_must_start_before_the_first_post() {
        let mut late = log(&[Post(1)]);
        late.record_start(1);
        assert!(late.verify(&[1]).is_err());
    }
}
