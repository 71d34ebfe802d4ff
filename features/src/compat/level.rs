//! Released queries of the feature level.

use std::time::Duration;

use schema::level::FeatureLevel;

use crate::Host;

const POLL: Duration = Duration::from_millis(100);

impl Host {
    /// Whether every node of the cluster supports [`FeatureLevel::WORKSPACES`].
    pub fn is_upgraded(&self) -> bool {
        self.has_level(FeatureLevel::WORKSPACES)
    }

    /// Whether every node of the cluster supports the level.
    pub fn has_level(&self, level: FeatureLevel) -> bool {
        self.node.feature_level() >= level
    }

    /// Waits until every node of the cluster supports the level.
    pub async fn until_level(&self, level: FeatureLevel) {
        while !self.has_level(level) {
            tokio::time::sleep(POLL).await;
        }
    }
}
