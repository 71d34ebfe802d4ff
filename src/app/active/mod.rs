//! How many people are active, on all nodes together: on a day, in a week, in a month. Active is who signs on over a socket, or asks
//! something of a room. Each node notes whom it sees in a sketch (`sketch.rs`) and merges that into the store's once a minute
//! (`days.rs`): a few places' maxima, so that nodes need not agree on anything.
//!
//! Invariant: nobody can be found in what is stored, nor be looked for, without the key that only nodes have.

mod days;
mod engagement;
mod sketch;

use std::sync::Arc;
use std::time::Duration;

use actors::now_ms;
use metrics::{Gauge, gauge};
use parking_lot::Mutex;
use schema::UserId;
use schema::record::ActiveDay;
use sha2::{Digest, Sha256};
use store::{Put, Range, Records, RecordsExt};

use crate::admin::canary::is_canary;
use days::{Merged, Seen, WINDOWS, day_of, merge};

/// What a node that is killed may have seen for nothing. Who was on it comes again, elsewhere.
const SAVED_EVERY: Duration = Duration::from_secs(60);
/// Other nodes write the same row.
const TRIES: usize = 8;
/// Far above those of thirty days, and of some keys.
const ROWS_MAX: usize = 512;

/// Of one node; a clone is the same.
#[derive(Clone)]
pub struct Active(Arc<Inner>);

struct Inner {
    key: [u8; 32],
    records: Arc<dyn Records>,
    seen: Mutex<Seen>,
    people: [Gauge; WINDOWS.len()],
}

impl Active {
    /// `key`: the same on all nodes that share the records.
    pub fn new(key: [u8; 32], records: Arc<dyn Records>) -> Self {
        let people = WINDOWS.map(|(window, _)| {
            gauge!(
                description: "Estimated active users today (UTC), in 7 and in 30 days. Cluster-wide: aggregate with max, not sum.",
                "hubbub_users_active", "window" => window
            )
        });
        Self(Arc::new(Inner { key, records, seen: Mutex::default(), people }))
    }

    /// One short hash and one register each, so that nobody has to ask whether it was said before.
    pub fn saw(&self, users: impl IntoIterator<Item = UserId>) {
        let hashes: Vec<u64> = users.into_iter().filter(|user| !is_canary(*user)).map(|user| self.hash(user)).collect();
        if !hashes.is_empty() {
            let (today, mut seen) = (day_of(now_ms()), self.0.seen.lock());
            hashes.into_iter().for_each(|hash| seen.add(today, hash));
        }
    }

    /// Keeps store and metrics up to date until it is dropped.
    pub async fn run(self) {
        let mut minutes = tokio::time::interval(SAVED_EVERY);
        loop {
            minutes.tick().await;
            self.save().await;
        }
    }

    /// What cannot be written now is written later.
    pub async fn save(&self) {
        if let Err(error) = self.merge().await {
            tracing::warn!(%error, "failed to save active-user counts; will retry");
        }
    }

    async fn merge(&self) -> Result<(), store::Error> {
        let today = day_of(now_ms());
        self.0.seen.lock().forget(today);
        for _ in 0..TRIES {
            let rows = self.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await?;
            let seen = self.0.seen.lock().clone();
            let Merged { people, news, over } = merge(&seen, rows, self.hash(UserId::default()), today)?;
            self.0.people.iter().zip(people).for_each(|(gauge, people)| gauge.set(people as f64));
            let mut is_saved = true;
            for (day, expect) in news {
                is_saved &= matches!(self.0.records.store(&day, expect).await?, Put::Done { .. });
            }
            for key in over {
                self.0.records.delete(key).await?;
            }
            if is_saved {
                self.0.seen.lock().saved(today);
                break;
            }
        }
        Ok(())
    }

    /// SHA-256 over a secret and an id. Both have always the same length, so that this is all a MAC needs.
    fn hash(&self, user: UserId) -> u64 {
        let digest = Sha256::new_with_prefix(self.0.key).chain_update(user.as_bytes()).finalize();
        u64::from_be_bytes(digest[..8].try_into().expect("eight of 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use store::SimStore;
    use store::sim::Fault;

    use super::*;

    /// With a time in it, as accounts have.
    fn user(number: u128) -> UserId {
        UserId::from_bytes((0x0194_0000_0000_u128 << 80 | number).to_be_bytes())
    }

    async fn people(node: &Active) -> [u64; 3] {
        let rows = node.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await.unwrap();
        merge(&Seen::default(), rows, node.hash(UserId::default()), day_of(now_ms())).unwrap().people
    }

    #[tokio::test]
    async fn nodes_that_save_at_once_lose_nobody_and_count_nobody_twice() {
        let store = SimStore::new(|_| Fault::Slow);
        let nodes = [(); 4].map(|()| Active::new([1; 32], Arc::new(store.clone())));
        for number in 0..100 {
            nodes[number % 4].saw([user(number as u128)]);
            nodes[(number + 1) % 4].saw([user(number as u128)]);
        }
        let saves: Vec<_> = nodes
            .iter()
            .map(|node| {
                tokio::spawn({
                    let node = node.clone();
                    async move { node.save().await }
                })
            })
            .collect();
        while store.held().len() < 4 {
            tokio::task::yield_now().await;
        }
        store.set_faults(|_| Fault::None);
        store.release_all();
        for save in saves {
            save.await.unwrap();
        }
        let [day, week, month] = people(&nodes[0]).await;
        assert!(week.abs_diff(100) <= 3 && week == month && day <= week, "{day} {week} {month}");
    }

    #[tokio::test]
    async fn what_is_stored_names_nobody_counts_no_canary_and_says_nothing_without_the_key() {
        let store = Arc::new(SimStore::default());
        let (node, stranger) = (Active::new([1; 32], store.clone()), Active::new([2; 32], store.clone()));
        node.saw([user(5)]);
        node.saw([UserId::from_bytes(5_u128.to_be_bytes())]);
        node.save().await;
        assert_ne!(node.hash(user(5)), stranger.hash(user(5)));
        assert_eq!((people(&node).await[0], people(&stranger).await[0]), (1, 0));
    }
}
