//! Pure. Collects the results of all checks and adds them to the run's report.

use std::collections::BTreeSet;

use super::judge::{Breach, Fact};
use crate::report::{Figure, Offence, Offending, RunReport, Verdict, judge};

/// The limit applies to each fact.
const DESCRIBED_MAX: usize = 20;

#[derive(Default)]
pub struct Findings {
    /// A breach that lasts through several checks counts once.
    seen: BTreeSet<(String, Breach)>,
    offences: Vec<(Fact, Offence)>,
    pub checks: u32,
    pub connections: usize,
    /// The rooms of open connections that were not judged, because the server had sent `behind`.
    pub behind: usize,
    pub changes: u64,
}

impl Findings {
    pub fn count(&self) -> usize {
        self.offences.len()
    }

    /// `occasion` says when the check ran.
    pub fn add(&mut self, occasion: &str, user: &str, breach: Breach) {
        // Each check expects a newer probe.
        if !self.seen.insert((user.to_owned(), Breach { expected: String::new(), ..breach.clone() })) {
            return;
        }
        let Breach { fact, room, source, expected, found } = breach;
        let kind = match fact {
            Fact::Delivery => Offending::Lost,
            Fact::Removal => Offending::Unauthorised,
            _ => Offending::Wrong,
        };
        let room = room.map_or_else(|| "(none)".to_owned(), |room| room.to_string());
        let what = format!("{occasion}, user {user}, {source}: expected {expected}, found {found}");
        self.offences.push((fact, Offence { kind, room, seq: None, what }));
    }

    pub fn add_to(self, report: &mut RunReport) {
        let detail = format!("{} connections, {} acknowledged changes, {} rooms behind", self.connections, self.changes, self.behind);
        report.figures.push(Figure::gain("consistency checks", f64::from(self.checks), "checks").with_detail(detail));
        let mut facts: Vec<Fact> = Vec::new();
        for (fact, offence) in self.offences {
            let integrity = &mut report.integrity;
            match offence.kind {
                Offending::Lost => integrity.lost += 1,
                Offending::Unauthorised => integrity.unauthorised += 1,
                _ => integrity.wrong += 1,
            }
            if facts.iter().filter(|other| **other == fact).count() < DESCRIBED_MAX {
                facts.push(fact);
                integrity.offences.push(offence);
            }
            report.verdict = Verdict::Red;
            report.exit_code = judge::RED;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_breach_fails_the_run_once() {
        let green = || RunReport { verdict: Verdict::Green, ..RunReport::default() };
        let mut report = green();
        Findings::default().add_to(&mut report);
        assert_eq!((report.verdict, report.exit_code), (Verdict::Green, judge::GREEN));

        let mut findings = Findings::default();
        for probe in ["seq 7", "seq 9"] {
            let breach = Breach { fact: Fact::Delivery, room: None, source: "tab".into(), expected: probe.into(), found: "nothing".into() };
            findings.add("at the end", "ada", breach);
        }
        let mut report = green();
        findings.add_to(&mut report);
        assert_eq!((report.verdict, report.exit_code, report.integrity.lost), (Verdict::Red, judge::RED, 1));
        assert_eq!(report.integrity.offences[0].what, "at the end, user ada, tab: expected seq 7, found nothing");
    }
}
