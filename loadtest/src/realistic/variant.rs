//! Pure. Which features a trial enables, and the evidence that exactly those worked.

use anyhow::{Result, ensure};
use serde::Serialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Feature {
    Tls,
    Search,
    Moderation,
    Notifications,
    Webhook,
}

impl Feature {
    pub const ALL: [Self; 5] = [Self::Tls, Self::Search, Self::Moderation, Self::Notifications, Self::Webhook];
}

/// A name for a set of features: `none`, `all`, or the features themselves.
pub fn name(features: &[Feature]) -> String {
    match features {
        [] => "none".to_owned(),
        _ if features == Feature::ALL => "all".to_owned(),
        _ => features.iter().map(|feature| format!("{feature:?}").to_lowercase()).collect::<Vec<_>>().join(", "),
    }
}

/// What the features did in one trial. It is collected for disabled features too, which must have done nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Evidence {
    /// Messages in the search index.
    pub indexed: u64,
    /// Whether a query of the index returned a message of the load.
    pub search_hit: bool,
    /// Whether a moderation rule refused a probe message.
    pub probe_blocked: bool,
    pub pushes: u64,
    pub webhooks: u64,
}

impl Evidence {
    /// What `features` must have done for a load that caused `posts` and `pushes`.
    pub fn expected(features: &[Feature], posts: u64, pushes: u64) -> Self {
        let count = |feature, count| if features.contains(&feature) { count } else { 0 };
        Self {
            indexed: count(Feature::Search, posts),
            search_hit: features.contains(&Feature::Search),
            probe_blocked: features.contains(&Feature::Moderation),
            pushes: count(Feature::Notifications, pushes),
            webhooks: count(Feature::Webhook, posts),
        }
    }

    pub fn check(&self, expected: &Self) -> Result<()> {
        let Self { indexed, search_hit, probe_blocked, pushes, webhooks } = *self;
        ensure!(indexed == expected.indexed, "the search index has {indexed} messages, expected {}", expected.indexed);
        ensure!(search_hit == expected.search_hit, "the search index {} a posted message", if search_hit { "found" } else { "missed" });
        ensure!(probe_blocked == expected.probe_blocked, "the moderation probe was {}", if probe_blocked { "blocked" } else { "accepted" });
        // Delivery is at least once, and an encrypted push cannot be recognised as a repeat.
        ensure!(
            pushes >= expected.pushes && (pushes == 0) == (expected.pushes == 0),
            "{pushes} pushes arrived, expected {}",
            expected.pushes
        );
        ensure!(webhooks == expected.webhooks, "{webhooks} webhook events arrived, expected {}", expected.webhooks);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_that_did_not_work_or_should_be_off_fails_the_check() {
        let (all, none) = (Evidence::expected(&Feature::ALL, 100, 10), Evidence::expected(&[], 100, 10));
        assert!(all.check(&all).is_ok() && none.check(&none).is_ok());
        let incomplete = [
            Evidence { indexed: 99, ..all },
            Evidence { search_hit: false, ..all },
            Evidence { probe_blocked: false, ..all },
            Evidence { pushes: 9, ..all },
            Evidence { webhooks: 99, ..all },
        ];
        assert!(incomplete.iter().all(|evidence| evidence.check(&all).is_err()));
        for feature in [Feature::Search, Feature::Moderation, Feature::Notifications, Feature::Webhook] {
            assert!(Evidence::expected(&[feature], 100, 10).check(&none).is_err(), "{feature:?}");
        }
    }
}
