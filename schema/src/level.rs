//! Feature levels: which stored and peer-to-peer formats every node of a cluster understands.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A node must write a format only once the cluster's level has reached the level that introduced it. The cluster's level never falls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FeatureLevel(pub u16);

const RELEASE_SUFFIX: &str = "+level.";

impl FeatureLevel {
    /// Nodes that advertise no level.
    pub const BASE: Self = Self(0);
    /// Workspace-wide authorisation, the system principal, channel deletion, the change feed and durable jobs.
    pub const WORKSPACES: Self = Self(1);
    /// Open rooms, and receipts that go only to the authors they concern.
    pub const OPEN_ROOMS: Self = Self(2);
    /// Tables that spread features' writes over the cluster, and history that retention can drop.
    pub const SCALABLE_FEATURES: Self = Self(2);
    /// Tenants, edits of custom data, system messages and streamed answers from bots.
    pub const APPLICATIONS: Self = Self(2);
    /// The highest level that this build supports.
    pub const CURRENT: Self = Self::OPEN_ROOMS;

    /// The release name that a node advertises, such as `0.1.0+level.1`.
    ///
    /// The level is part of the name because older nodes decode and re-encode Raft entries, which would drop a new field.
    pub fn advertise(self, version: &str) -> String {
        format!("{version}{RELEASE_SUFFIX}{self}")
    }

    /// Splits an advertised release name into its version and level.
    pub fn of_release(release: &str) -> (&str, Self) {
        let parsed = release.rsplit_once(RELEASE_SUFFIX).and_then(|(version, level)| Some((version, Self(level.parse().ok()?))));
        parsed.unwrap_or((release, Self::BASE))
    }
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_name_carries_its_level_and_defaults_to_the_base() {
        assert_eq!(FeatureLevel::of_release(&FeatureLevel(7).advertise("1.2.3")), ("1.2.3", FeatureLevel(7)));
        for release in ["", "0.1.0", "0.1.0+level.", "0.1.0+level.x"] {
            assert_eq!(FeatureLevel::of_release(release), (release, FeatureLevel::BASE));
        }
    }
}
