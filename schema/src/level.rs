//! Feature levels, and capabilities: which stored and peer-to-peer formats each release understands.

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
    /// The first level that an encrypted store needs.
    pub const ENCRYPTION: Self = Self(1);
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
///
/// A node runs beside the previous release only, so earlier releases have no variant. The value is the release's feature level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Capability {
    /// Release 0.6.0.
    OwnedReceipts = 4,
    /// Release 0.7.0.
    SafeDefaults = 5,
}

/// The stored kinds that this release adds, by their names in `tests/release/stored_kinds.rs`.
pub const NEW_STORED_KINDS: &[&str] = &[
    "queue flags",
    "queue locations",
    "record location_backfill",
    "record restored_accounts",
    "type LocationBackfill",
    "type ReplyRunRow",
    "event edit_silent",
    "event member_previous",
    "record inbox_row_event",
    "record login_from_provider",
    "record notify_account_issuers",
    "record notify_account_ties",
    "record reply_run_row",
];

/// Why a node, a store process or a migration refuses to start beside a release that lacks [`Capability::PREVIOUS`].
pub const OUTDATED_NODE: &str = "the cluster has a node of a release before 0.6.0, which this release cannot run beside; \
    upgrade every node to 0.6.0 first, or stop all nodes and upgrade them together";

impl Capability {
    /// What this release adds.
    pub const CURRENT: Self = Self::SafeDefaults;
    /// What the previous release added. A node runs beside no older one, so this capability needs no check.
    pub const PREVIOUS: Self = Self::OwnedReceipts;

    /// The feature level from which a cluster may use the capability.
    pub const fn level(self) -> FeatureLevel {
        FeatureLevel(self as u16)
    }

    /// Whether a node that advertises `release` has the capability.
    pub fn is_in(self, release: &str) -> bool {
        FeatureLevel::of_release(release).1 >= self.level()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_has_the_capabilities_up_to_its_level() {
        let capabilities = |release| [Capability::PREVIOUS, Capability::CURRENT].map(|capability| capability.is_in(release));
        for outdated in ["", "0.1.0", "0.4.0+level.2", "0.5.0+level.3"] {
            assert_eq!(capabilities(outdated), [false, false], "{outdated}");
        }
        assert_eq!(capabilities("0.6.0+level.4"), [true, false]);
        assert_eq!(capabilities("0.7.0-rc.1+level.5"), [true, true]);
    }

    #[test]
    fn this_release_has_a_level_of_its_own() {
        let release = (env!("CARGO_PKG_VERSION_MINOR"), FeatureLevel::CURRENT.0);
        assert_eq!(release, ("7", 5), "give the new release a capability, and name the previous one in OUTDATED_NODE");
        assert_eq!(Capability::CURRENT.level().0, Capability::PREVIOUS.level().0 + 1);
    }

    #[test]
    fn a_release_name_carries_its_level_and_defaults_to_the_base() {
        assert_eq!(FeatureLevel::of_release(&FeatureLevel(7).advertise("1.2.3")), ("1.2.3", FeatureLevel(7)));
        for release in ["", "0.1.0", "0.1.0+level.", "0.1.0+level.x"] {
            assert_eq!(FeatureLevel::of_release(release), (release, FeatureLevel::BASE));
        }
    }
}
