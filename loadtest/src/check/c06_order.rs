//! Pure. C6: a request that is sent after another request's acknowledgement is ordered after it in the room.

use super::Tolerances;
use super::index::{Index, highest_before, name, request};

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let acked = index.acked_until(None);
    for (key, _, _, seq) in index.acks() {
        let before = highest_before(acked.get(&key.room), index.submitted[&key].sent_us);
        if before >= seq {
            let what = name(key.room, seq);
            violations.push(format!("{} landed at {what}, sent after seq {before} had been acknowledged", request(key.cmid)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, post};

    #[test]
    fn detects_a_request_ordered_before_an_earlier_ack() {
        let mut script = Script::with_room();
        script.logged(2, 3, message_body("late"));
        script.logged(1, 2, message_body("early"));
        script.sent(1, 2, post("early"));
        script.acked(1, 2, 3);
        script.sent(2, 3, post("late"));
        script.acked(2, 3, 2);
        script.assert_violates(Rule::C6);
    }

    #[test]
    fn concurrent_requests_may_commit_in_either_order() {
        let mut script = Script::with_room();
        script.logged(2, 3, message_body("b"));
        script.logged(1, 2, message_body("a"));
        script.sent(1, 2, post("a"));
        script.sent(2, 3, post("b"));
        script.acked(1, 2, 3);
        script.acked(2, 3, 2);
        script.assert_holds(Rule::C6);
    }
}
