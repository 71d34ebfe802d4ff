//! Pure. Collects the results of all checks and adds them to the run's report.

use std::collections::{BTreeMap, BTreeSet};

use schema::RoomId;

use super::judge::{Breach, Fact};
use crate::report::{HeadlineMetric, ReportedViolation, RunReport, Verdict, ViolationKind, judge};

/// The limit applies to each fact.
const DESCRIBED_MAX: usize = 20;

/// One wrong value of one user, however many connections, routes and checks have seen it.
struct Violation {
    context: String,
    user: String,
    breach: Breach,
    sources: BTreeSet<String>,
}

impl Violation {
    fn to_report(&self) -> ReportedViolation {
        let Self { context, user, breach: Breach { fact, room, expected, found, .. }, sources } = self;
        let kind = match fact {
            Fact::Delivery => ViolationKind::Lost,
            Fact::Removal => ViolationKind::Unauthorised,
            _ => ViolationKind::Wrong,
        };
        let room = room.as_ref().map_or_else(|| "(none)".to_owned(), RoomId::to_string);
        let sources = sources.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        ReportedViolation {
            kind,
            room,
            seq: None,
            description: format!("{context}, user {user}: expected {expected}, found {found}; seen by {sources}"),
        }
    }
}

#[derive(Default)]
pub struct Findings {
    violations: BTreeMap<Fact, Vec<Violation>>,
    pub checks: u32,
    pub connections: usize,
    /// The rooms of open connections that were not judged, because the server had sent `behind`.
    pub behind: usize,
    pub changes: u64,
}

impl Findings {
    pub fn count(&self) -> usize {
        self.violations.values().map(Vec::len).sum()
    }

    /// `occasion` says when the check ran.
    pub fn add(&mut self, context: &str, user: &str, breach: Breach) {
        let source = breach.source.clone();
        let violations = self.violations.entry(breach.fact).or_default();
        // The expected values may differ, because each check posts a newer probe.
        let is_same = |known: &&mut Violation| known.user == user && known.breach.room == breach.room && known.breach.found == breach.found;
        match violations.iter_mut().find(is_same) {
            Some(known) => _ = known.sources.insert(source),
            None => violations.push(Violation { context: context.to_owned(), user: user.to_owned(), breach, sources: [source].into() }),
        }
    }

    pub fn add_to(self, report: &mut RunReport) {
        let detail = format!("{} connections, {} acknowledged changes, {} rooms behind", self.connections, self.changes, self.behind);
        report.metrics.push(HeadlineMetric::gain("consistency checks", f64::from(self.checks), "checks").with_detail(detail));
        let integrity = &mut report.integrity;
        for violations in self.violations.values() {
            for (number, violation) in violations.iter().map(Violation::to_report).enumerate() {
                match violation.kind {
                    ViolationKind::Lost => integrity.lost += 1,
                    ViolationKind::Unauthorised => integrity.unauthorised += 1,
                    _ => integrity.wrong += 1,
                }
                integrity.violations.extend((number < DESCRIBED_MAX).then_some(violation));
            }
        }
        if self.count() > 0 {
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
        assert_eq!(report.integrity.violations[0].description, "at the end, user ada: expected seq 7, found nothing; seen by tab");
    }
}
