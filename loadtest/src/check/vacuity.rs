//! Pure. Fails a run that proves nothing: it sent no requests, got too few acks, observed no events, or its planned faults did not occur.

use super::Tolerances;
use super::index::Index;

pub fn check(index: &Index<'_>, tolerances: Tolerances, violations: &mut Vec<String>) {
    let sent = index.submitted.len();
    let acked = index.submitted.values().filter(|record| record.is_acked()).count();
    if sent == 0 {
        violations.push("no requests were sent".to_owned());
    }
    if acked * 100 < sent * tolerances.acks_min_percent as usize {
        violations.push(format!("{acked} of {sent} requests were acknowledged, less than {} %", tolerances.acks_min_percent));
    }
    if index.observations().next().is_none() {
        violations.push("no events were observed".to_owned());
    }
    for (fault, (planned, happened)) in &index.run.faults {
        if happened < planned || *happened == 0 {
            violations.push(format!("the fault `{fault}` was planned {planned} times and happened {happened} times"));
        }
    }
    let is_incomplete =
        |device: &&crate::history::Device| !device.lines.iter().any(|line| matches!(line.1, crate::history::Entry::End { .. }));
    for device in index.run.devices.iter().filter(is_incomplete) {
        violations.push(format!("the history of device {} is incomplete", device.device));
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, post};
    use crate::history::{Entry, Line};

    #[test]
    fn run_without_enough_acks_is_vacuous() {
        let mut script = Script::valid();
        script.sent(1, 9, post("never answered"));
        script.assert_violates(Rule::Vacuity);
    }

    #[test]
    fn run_without_its_planned_faults_is_vacuous() {
        let mut script = Script::valid();
        script.lines.push(Line(0, Entry::Plan { fault: "kill".into(), times: 2 }));
        script.lines.push(Line(0, Entry::Fault { fault: "kill".into() }));
        script.assert_violates(Rule::Vacuity);
        script.lines.push(Line(0, Entry::Fault { fault: "kill".into() }));
        script.assert_holds(Rule::Vacuity);
    }

    #[test]
    fn run_with_a_truncated_history_is_vacuous() {
        let mut script = Script::valid();
        script.lines.retain(|line| !matches!(line.1, Entry::End { .. }));
        script.assert_violates(Rule::Vacuity);
    }
}
