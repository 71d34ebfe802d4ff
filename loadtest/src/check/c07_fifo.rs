//! Pure. C7: a device's requests to a room commit in the order in which it first sent them, despite refusals, retries and reconnects.

use std::collections::HashMap;

use schema::{Cmid, RoomId};

use super::Tolerances;
use super::index::{Index, name, request};

/// A request's position in its device's send order, its seq and its cmid.
type CommittedRequest = (usize, u64, Cmid);

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let mut by_device: HashMap<(usize, RoomId), Vec<CommittedRequest>> = HashMap::new();
    for (key, seqs) in &index.committed {
        if let Some(record) = index.submitted.get(key) {
            by_device.entry((record.device, key.room)).or_default().push((record.position, seqs[0], key.cmid));
        }
    }
    for ((_, room), mut requests) in by_device {
        requests.sort_unstable();
        for pair in requests.windows(2) {
            let [(_, earlier, first), (_, later, second)] = pair else { continue };
            if earlier >= later {
                violations.push(format!(
                    "{} was sent after {} and landed at {}, before seq {earlier}",
                    request(*second),
                    request(*first),
                    name(room, *later)
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, post};

    fn pipelined(commit_order: [u8; 2]) -> Script {
        let mut script = Script::with_room();
        script.sent(1, 2, post("x"));
        script.sent(1, 3, post("x"));
        commit_order.into_iter().for_each(|id| script.logged(1, id, message_body("x")));
        script
    }

    #[test]
    fn detects_a_request_that_overtakes_an_earlier_one() {
        pipelined([3, 2]).assert_violates(Rule::C7);
    }

    #[test]
    fn accepts_requests_committed_in_send_order() {
        pipelined([2, 3]).assert_holds(Rule::C7);
    }
}
