//! Pure. C1: every acknowledged request is in the final log, at the acknowledged seq, with its author and the requested body.

use schema::EventBody;

use super::Tolerances;
use super::index::{Index, name, request};
use crate::client::request::matches_event;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    for (key, _, _, seq) in index.acks() {
        let record = &index.submitted[&key];
        let what = format!("{} acknowledged at {}", request(key.cmid), name(key.room, seq));
        match index.event(key.room, seq) {
            None if !index.run.rooms.contains_key(&key.room) => violations.push(format!("{what}: the room's final log is missing")),
            None => violations.push(format!("{what}: missing from the final log")),
            Some(event) if event.cmid != key.cmid => violations.push(format!("{what}: the final log has {} there", request(event.cmid))),
            Some(event) if event.user != record.user => violations.push(format!("{what}: the final log has author {}", event.user)),
            Some(event) if event.body != EventBody::Erased && !matches_event(&record.command, record.user, &event.body) => {
                violations.push(format!("{what}: requested {:?}, stored {:?}", record.command, event.body));
            }
            Some(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body};
    use super::*;

    #[test]
    fn detects_an_ack_missing_from_the_log() {
        let mut script = Script::valid();
        script.log.pop();
        script.assert_violates(Rule::C1);
    }

    #[test]
    fn detects_an_ack_with_the_wrong_seq() {
        let mut script = Script::valid();
        script.sent(1, 9, super::super::script::post("x"));
        script.logged(1, 9, message_body("x"));
        script.acked(1, 9, 4);
        script.assert_violates(Rule::C1);
    }

    #[test]
    fn detects_an_ack_whose_body_changed() {
        let mut script = Script::valid();
        script.log[3].body = message_body("something else");
        script.assert_violates(Rule::C1);
    }

    #[test]
    fn accepts_an_erased_body() {
        let mut script = Script::valid();
        script.log[3].body = EventBody::Erased;
        script.assert_holds(Rule::C1);
    }
}
