//! Feature levels, and the table of capabilities: which stored and peer-to-peer formats each release understands.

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
    pub const CURRENT: Self = Capability::CURRENT.level();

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

/// What a release added. `Ring::supports` says whether a cluster may use it, and [`Self::is_in`] whether one node has it.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Capability {
    /// Rooms, messages and members.
    Chat,
    /// Workspace-wide authorisation, the change feed, durable jobs and encryption.
    Workspaces,
    /// Open rooms, tenants, custom data and history that retention can drop.
    Applications,
    /// Tenant suspension, room types, account recovery, halted journals and batched peer messages.
    AccessRules,
    /// Nodes report their release to each other, and the data refuses every release that would ignore its access rules.
    ReleaseCheck,
    /// A room's owner stores read receipts, a reattachment returns the user's markers and drafts, and messages can be silent.
    OwnedReceipts,
}

struct Row {
    capability: Capability,
    level: u16,
    /// The version that the release advertises. It tells releases of one level apart.
    version: [u32; 3],
    /// The stored kinds that the release added, by their names in `tests/release/stored_kinds.rs`. The release fixtures list those up
    /// to 0.5.0.
    stores: &'static [&'static str],
}

/// One row per release, oldest first.
const CAPABILITIES: [Row; 6] = [
    Row { capability: Capability::Chat, level: 0, version: [0, 0, 0], stores: &[] },
    // Release 0.2.0 advertises the version 0.1.0.
    Row { capability: Capability::Workspaces, level: 1, version: [0, 1, 0], stores: &[] },
    Row { capability: Capability::Applications, level: 2, version: [0, 3, 0], stores: &[] },
    Row { capability: Capability::AccessRules, level: 2, version: [0, 4, 0], stores: &[] },
    Row { capability: Capability::ReleaseCheck, level: 3, version: [0, 5, 0], stores: &[] },
    Row {
        capability: Capability::OwnedReceipts,
        level: 4,
        version: [0, 6, 0],
        stores: &["record owned_page", "record owned_shard", "type OwnedPage", "type OwnedShard", "event message_silent"],
    },
];

/// Why a node, a store process or a migration refuses to start beside a release that lacks [`Capability::PREVIOUS`].
#[doc(hidden)]
pub const OUTDATED_NODE: &str = "the cluster has a node of a release before 0.5.0, which this release cannot run beside; \
    upgrade every node to 0.5.0 first, or stop all nodes and upgrade them together";

impl Capability {
    /// What this release adds.
    pub const CURRENT: Self = CAPABILITIES[CAPABILITIES.len() - 1].capability;
    /// What the previous release added. A node runs beside no older one, so this and all earlier capabilities need no check.
    pub const PREVIOUS: Self = CAPABILITIES[CAPABILITIES.len() - 2].capability;

    /// The feature level from which a cluster may use the capability.
    pub const fn level(self) -> FeatureLevel {
        FeatureLevel(CAPABILITIES[self as usize].level)
    }

    pub const fn stored_kinds(self) -> &'static [&'static str] {
        CAPABILITIES[self as usize].stores
    }

    /// Whether a node that advertises `release` has the capability.
    pub fn is_in(self, release: &str) -> bool {
        let (version, level) = FeatureLevel::of_release(release);
        let mut numbers = version.split(['.', '-']).map(|number| number.parse().unwrap_or(0));
        let version: [u32; 3] = std::array::from_fn(|_| numbers.next().unwrap_or(0));
        let row = &CAPABILITIES[self as usize];
        (level.0, version) >= (row.level, row.version)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_release_has_its_own_and_all_earlier_capabilities() {
        let releases =
            ["0.1.0", "0.1.0+level.1", "0.3.0+level.2", "0.4.0+level.2", "0.5.0+level.3", "0.6.0+level.4", "0.10.0-rc.1+level.4"];
        for (position, release) in releases.into_iter().enumerate() {
            for (index, row) in CAPABILITIES.iter().enumerate() {
                assert_eq!(row.capability as usize, index);
                assert_eq!(row.capability.is_in(release), index <= position, "{:?} in {release}", row.capability);
            }
        }
        assert!(!Capability::Workspaces.is_in(""));
    }

    #[test]
    fn this_release_has_a_row_and_a_level_of_its_own() {
        let [major, minor, _] = CAPABILITIES[Capability::CURRENT as usize].version;
        assert!(env!("CARGO_PKG_VERSION").starts_with(&format!("{major}.{minor}.")), "add this release to CAPABILITIES");
        assert!(Capability::CURRENT.level() > Capability::PREVIOUS.level());
        let [major, minor, _] = CAPABILITIES[Capability::PREVIOUS as usize].version;
        assert_eq!(OUTDATED_NODE.matches(&format!("{major}.{minor}.0")).count(), 2);
    }

    #[test]
    fn a_release_name_carries_its_level_and_defaults_to_the_base() {
        assert_eq!(FeatureLevel::of_release(&FeatureLevel(7).advertise("1.2.3")), ("1.2.3", FeatureLevel(7)));
        for release in ["", "0.1.0", "0.1.0+level.", "0.1.0+level.x"] {
            assert_eq!(FeatureLevel::of_release(release), (release, FeatureLevel::BASE));
        }
    }
}
