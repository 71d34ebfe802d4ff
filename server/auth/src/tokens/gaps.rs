//! Pure. Decides at each successful reload of the revocations whether the node may have missed a notice since the previous one.

use super::token::ACCEPTED_FOR_MS;

/// Revocations are reloaded every 30 s. A longer interval means that the node was frozen or the store was unavailable.
pub(crate) const RELOAD_INTERVAL_MAX_MS: u64 = 45_000;
/// For how long the store certainly lists a revocation. The margin covers clock skew and a slow write.
const REMEMBERED_MS: u64 = ACCEPTED_FOR_MS - 60_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gap {
    /// The reload has found every login that ended meanwhile.
    Short,
    /// A revocation may have expired unseen.
    Long,
}

/// The state at the start of a reload.
#[derive(Clone, Copy, Debug)]
pub struct Checkpoint {
    /// By the wall clock, which expires revocations, and which also counts the time that a virtual machine was suspended.
    pub at: u64,
    pub link_changes: u64,
}

impl Checkpoint {
    /// Moves on to the start of a reload that succeeded at `now`.
    pub fn advance(&mut self, next: Self, now: u64) -> Option<Gap> {
        let previous = std::mem::replace(self, next);
        let interval_ms = now.abs_diff(previous.at);
        if interval_ms > REMEMBERED_MS {
            return Some(Gap::Long);
        }
        (interval_ms > RELOAD_INTERVAL_MAX_MS || next.link_changes != previous.link_changes).then_some(Gap::Short)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_change_or_a_late_reload_is_a_gap() {
        let gap = |at, link_changes, now| Checkpoint { at: 0, link_changes: 0 }.advance(Checkpoint { at, link_changes }, now);
        assert_eq!(gap(30_000, 0, 30_010), None);
        assert_eq!(gap(3_000, 1, 3_010), Some(Gap::Short));
        assert_eq!(gap(90_000, 0, 90_010), Some(Gap::Short));
        assert_eq!(gap(600_000, 1, 600_010), Some(Gap::Long));
        assert_eq!(gap(30_000, 0, 600_000), Some(Gap::Long), "the node froze during the reload");
    }
}
