//! Pure. C2: every event in the final log was requested and not permanently refused. Events up to a room's base predate the run.

use schema::{ErrorCode, EventBody};

use super::Tolerances;
use super::index::{Index, ResponseKind, name, request};
use crate::client::request::matches_event;
use crate::history::RequestKey;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    for (room, log) in &index.run.rooms {
        for event in log.events.iter().filter(|event| event.seq > log.base) {
            let what = format!("{} ({})", name(*room, event.seq), request(event.cmid));
            let Some(record) = index.submitted.get(&RequestKey { room: *room, cmid: event.cmid }) else {
                violations.push(format!("{what} is in the final log but was never requested"));
                continue;
            };
            let refused = record.answers.iter().find_map(|response| match response.kind {
                // These two codes do not reveal whether an earlier attempt was committed.
                ResponseKind::Refused(ErrorCode::IdConflict | ErrorCode::ExpiredId) | ResponseKind::Acked(_) => None,
                ResponseKind::Refused(code) => Some(code),
            });
            if let Some(code) = refused {
                violations.push(format!("{what} is in the final log but was refused: {}", code.text()));
            } else if event.body != EventBody::Erased
                && (event.user != record.user || !matches_event(&record.command, record.user, &event.body))
            {
                violations.push(format!(
                    "{what}: {} requested {:?}, the final log has {:?} by {}",
                    record.user, record.command, event.body, event.user
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, post};
    use super::*;

    #[test]
    fn detects_an_unrequested_event() {
        let mut script = Script::valid();
        script.logged(1, 9, message_body("ghost"));
        script.assert_violates(Rule::C2);
    }

    #[test]
    fn detects_a_refused_request_in_the_log() {
        let mut script = Script::valid();
        script.sent(1, 9, post("x"));
        script.refused(1, 9, ErrorCode::Forbidden);
        script.assert_holds(Rule::C2);
        script.logged(1, 9, message_body("x"));
        script.assert_violates(Rule::C2);
    }

    #[test]
    fn accepts_an_unanswered_request_in_the_log() {
        let mut script = Script::valid();
        script.sent(1, 9, post("x"));
        script.logged(1, 9, message_body("x"));
        script.assert_holds(Rule::C2);
    }
}
