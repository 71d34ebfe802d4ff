//! Pure. The history checker, with one file per rule. Each rule is tested with a history that violates it and with a similar one that does
//! not. The checker reads only histories, so it works with any cluster.

mod c01_acks;
mod c02_phantoms;
mod c03_once;
mod c04_agreement;
mod c05_contiguous;
mod c06_order;
mod c07_fifo;
mod c08_reads;
mod c09_heads;
mod c10_unknown;
mod c11_removal;
mod c12_erasure;
pub(crate) mod index;
#[cfg(test)]
mod random;
#[cfg(test)]
mod script;
mod vacuity;

use std::fmt;

pub use index::Index;

use crate::history::Run;

macro_rules! rules {
    ($($name:ident = $file:ident, $guarantee:literal;)*) => {
        /// A guarantee that every run must satisfy.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Rule { $(#[doc = $guarantee] $name,)* Vacuity }

        impl Rule {
            pub const ALL: &[Rule] = &[$(Rule::$name,)* Rule::Vacuity];
            pub fn guarantee(self) -> &'static str {
                match self { $(Self::$name => $guarantee,)* Self::Vacuity => "the run generated enough traffic and all planned faults occurred" }
            }
            fn apply(self, index: &Index<'_>, tolerances: Tolerances) -> Vec<String> {
                let mut found = Vec::new();
                match self { $(Self::$name => $file::check(index, tolerances, &mut found),)* Self::Vacuity => vacuity::check(index, tolerances, &mut found) }
                found
            }
        }
    };
}

rules! {
    C1 = c01_acks, "every ack is in the final log: same seq, same body";
    C2 = c02_phantoms, "the final log contains no unrequested or refused event";
    C3 = c03_once, "each cmid appears at most once per room";
    C4 = c04_agreement, "all devices see the same event at each seq";
    C5 = c05_contiguous, "delivery is contiguous, except for gaps that are reported and filled";
    C6 = c06_order, "a request sent after an ack is ordered after it";
    C7 = c07_fifo, "a device's requests to a room are stored in the order sent";
    C8 = c08_reads, "a read after an ack contains it";
    C9 = c09_heads, "a room's head never decreases for a device";
    C10 = c10_unknown, "each request has one outcome and takes effect at most once";
    C11 = c11_removal, "nothing is delivered after the seq of a removal";
    C12 = c12_erasure, "nothing is readable after its erasure was acknowledged";
}

/// The read staleness and the share of unacknowledged requests that the checker accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tolerances {
    /// How long a read may lag another device's acknowledged write: 0 on one node, 4 s if a node can be partitioned.
    pub lag_us: u64,
    /// The minimum share of requests that must be acknowledged.
    pub acks_min_percent: u32,
}

impl Tolerances {
    /// Tolerances for a cluster, in which a node may be partitioned without knowing it yet.
    pub fn for_cluster() -> Self {
        Self { lag_us: 4_000_000, ..Self::default() }
    }
}

impl Default for Tolerances {
    fn default() -> Self {
        Self { lag_us: 0, acks_min_percent: 95 }
    }
}

/// The violations found, and counts of what was checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The violations, by rule.
    pub violations: Vec<(Rule, Vec<String>)>,
    pub devices: usize,
    /// The number of requests.
    pub submitted: usize,
    pub acked: usize,
    /// The number of times that a device observed an event.
    pub observations: usize,
    pub events: usize,
}

/// Maximum violations printed per rule.
const PRINTED_VIOLATIONS_MAX: usize = 5;

pub fn check(run: &Run, tolerances: Tolerances) -> Verdict {
    let index = Index::of(run);
    let violations = Rule::ALL.iter().map(|rule| (*rule, rule.apply(&index, tolerances))).filter(|(_, texts)| !texts.is_empty()).collect();
    Verdict {
        violations,
        devices: run.devices.len(),
        submitted: index.submitted.len(),
        acked: index.submitted.values().filter(|record| record.is_acked()).count(),
        observations: index.observations().count(),
        events: run.rooms.values().map(|room| room.events.len()).sum(),
    }
}

impl Verdict {
    pub fn is_clean(&self) -> bool {
        self.violations.is_empty()
    }
    pub fn violates(&self, rule: Rule) -> bool {
        self.violations.iter().any(|(violated, _)| *violated == rule)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { devices, submitted, acked, observations, events, .. } = self;
        writeln!(f, "{devices} devices · {submitted} requests, {acked} acknowledged · {observations} observations of {events} events")?;
        for (rule, texts) in &self.violations {
            writeln!(f, "{rule:?} violated {} times: {}", texts.len(), rule.guarantee())?;
            texts.iter().take(PRINTED_VIOLATIONS_MAX).try_for_each(|text| writeln!(f, "  {text}"))?;
        }
        if self.is_clean() { writeln!(f, "every rule holds") } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::script::Script;

    #[test]
    fn valid_run_of_two_devices_violates_no_rule() {
        let verdict = Script::valid().verdict();
        assert!(verdict.is_clean(), "{verdict}");
        assert_eq!((verdict.devices, verdict.submitted, verdict.acked), (2, 4, 4));
    }
}
