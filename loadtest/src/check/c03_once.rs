//! Pure. C3: a cmid appears at most once in a room.

use super::Tolerances;
use super::index::{Index, request};

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    for (key, seqs) in index.committed.iter().filter(|(_, seqs)| seqs.len() > 1) {
        violations.push(format!("{} is duplicated in room {} at seqs {seqs:?}", request(key.cmid), key.room));
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body};

    #[test]
    fn detects_a_duplicated_request() {
        let mut script = Script::valid();
        script.logged(1, 4, message_body("hi"));
        script.assert_violates(Rule::C3);
    }

    #[test]
    fn accepts_a_request_sent_twice_and_committed_once() {
        let mut script = Script::valid();
        script.sent(1, 4, super::super::script::post("hi"));
        script.acked(1, 4, 4);
        assert!(script.verdict().is_clean(), "{}", script.verdict());
    }
}
