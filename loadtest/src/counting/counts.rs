//! Pure. What the members of a benchmark sent and received.

use std::collections::BTreeMap;

use crate::measure::Latencies;

#[derive(Default)]
pub struct Counts {
    pub offered: u64,
    pub accepted: u64,
    pub refused: u64,
    /// `refused`, by error code.
    pub refused_by_code: BTreeMap<&'static str, u64>,
    pub given_up: u64,
    /// Events that members received as they happened.
    pub live: u64,
    /// Events that members missed and fetched.
    pub paged: u64,
    pub behind: u64,
    /// The posts in all pages of history.
    pub page_posts: u64,
    /// From when a post was due, or from the retry that was accepted, to each live delivery.
    pub deliveries: Latencies,
    /// The same, to each post's last delivery.
    pub completions: Latencies,
    /// From when a post was due to its acknowledgement, including retries.
    pub waits: Latencies,
    /// From when a scheduled post was due until the generator sent it.
    pub send_delays: Latencies,
}

impl Counts {
    pub fn sum(parts: &[Self]) -> Self {
        let mut sum = Self::default();
        for part in parts {
            sum.offered += part.offered;
            sum.accepted += part.accepted;
            sum.refused += part.refused;
            for (code, count) in &part.refused_by_code {
                *sum.refused_by_code.entry(code).or_default() += count;
            }
            sum.given_up += part.given_up;
            sum.live += part.live;
            sum.paged += part.paged;
            sum.behind += part.behind;
            sum.page_posts += part.page_posts;
            sum.deliveries.merge(&part.deliveries);
            sum.completions.merge(&part.completions);
            sum.waits.merge(&part.waits);
            sum.send_delays.merge(&part.send_delays);
        }
        sum
    }
}
