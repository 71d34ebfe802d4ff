//! Pure. C10: a request has one outcome. Its responses agree. If unanswered, it commits at most once and is observed only at that seq.

use std::collections::{BTreeSet, HashMap};

use super::Tolerances;
use super::index::{Index, ResponseKind, request};
use crate::history::RequestKey;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let mut seen_at: HashMap<RequestKey, BTreeSet<u64>> = HashMap::new();
    for observation in index.observations() {
        let key = RequestKey { room: observation.room, cmid: observation.event.cmid };
        seen_at.entry(key).or_default().insert(observation.event.seq);
    }
    for (key, record) in &index.submitted {
        let responses: Vec<_> = record.answers.iter().map(|response| response.kind).collect();
        if responses.windows(2).any(|pair| pair[0] != pair[1]) {
            violations.push(format!("{} received conflicting responses: {responses:?}", request(key.cmid)));
        }
        let committed = index.committed.get(key).map_or(&[][..], Vec::as_slice);
        let seen = seen_at.remove(key).unwrap_or_default();
        if seen.iter().any(|seq| !committed.contains(seq)) {
            violations.push(format!("{} was seen at {seen:?} and is in the final log at {committed:?}", request(key.cmid)));
        }
        let unanswered = !responses.iter().any(|kind| matches!(kind, ResponseKind::Acked(_)));
        if unanswered && committed.len() > 1 {
            violations.push(format!("{} has no ack and was stored {} times: {committed:?}", request(key.cmid), committed.len()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, post};
    use schema::ErrorCode;

    fn unanswered_post() -> Script {
        let mut script = Script::valid();
        script.sent(1, 9, post("x"));
        script
    }

    #[test]
    fn accepts_an_unanswered_request_committed_at_most_once() {
        let mut script = unanswered_post();
        script.end_unknown(1, 9, 4);
        script.assert_holds(Rule::C10);
        script.logged(1, 9, message_body("x"));
        script.delivered(2, 5);
        script.assert_holds(Rule::C10);
    }

    #[test]
    fn detects_an_unanswered_request_committed_twice() {
        let mut script = unanswered_post();
        script.logged(1, 9, message_body("x"));
        script.logged(1, 9, message_body("x"));
        script.assert_violates(Rule::C10);
    }

    #[test]
    fn detects_an_observed_request_missing_from_the_log() {
        let mut script = unanswered_post();
        script.logged(1, 9, message_body("x"));
        script.delivered(2, 5);
        script.log.pop();
        script.assert_violates(Rule::C10);
    }

    #[test]
    fn detects_conflicting_responses() {
        let mut script = unanswered_post();
        script.logged(1, 9, message_body("x"));
        script.acked(1, 9, 5);
        script.acked(1, 9, 5);
        script.assert_holds(Rule::C10);
        script.refused(1, 9, ErrorCode::NotMember);
        script.assert_violates(Rule::C10);
    }
}
