//! Pure. C8: a page or room list that is requested after an ack reflects it: always on the same device, and after the tolerated lag on
//! others. A page contains every seq from `from` to `to`, and none above the head.

use super::Tolerances;
use super::index::{Index, current_heads, highest_before, name};
use crate::history::Entry;
use schema::RoomId;

pub fn check(index: &Index<'_>, tolerances: Tolerances, violations: &mut Vec<String>) {
    let all_acks = index.acked_until(None);
    for (number, device) in index.run.devices.iter().enumerate() {
        let own_acks = index.acked_until(Some(number));
        let min_head = |room: &RoomId, requested_us: u64| {
            let others = highest_before(all_acks.get(room), requested_us.saturating_sub(tolerances.lag_us));
            others.max(highest_before(own_acks.get(room), requested_us))
        };
        let mut hello_us = 0;
        for (position, line) in device.lines.iter().enumerate() {
            match &line.1 {
                Entry::Hello { .. } => hello_us = line.0,
                Entry::Ready { heads } => {
                    let heads = current_heads(heads, &device.lines[position + 1..]);
                    for it in heads.iter().filter(|it| it.seq < min_head(&it.room, hello_us)) {
                        violations.push(format!(
                            "device {} received the stale head {}; later events were already acknowledged",
                            device.device,
                            name(it.room, it.seq)
                        ));
                    }
                }
                Entry::Page { room, requested, from, to, head, events, .. } => {
                    if *head < min_head(room, *requested) {
                        violations.push(format!(
                            "device {} read a page with the stale head {}; later events were already acknowledged",
                            device.device,
                            name(*room, *head)
                        ));
                    }
                    let is_consistent = events.iter().map(|it| it.seq).eq(*from..=*to) && *to <= *head;
                    if !events.is_empty() && !is_consistent {
                        violations
                            .push(format!("device {} read an inconsistent page {from}..={to} of room {room}, head {head}", device.device));
                    }
                }
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::Script;
    use super::super::{Tolerances, check};
    use super::*;

    #[test]
    fn detects_a_page_that_misses_an_ack() {
        let mut script = Script::valid();
        script.page(2, 1..=3, 3);
        script.assert_violates(Rule::C8);
    }

    #[test]
    fn detects_a_ready_that_misses_an_ack() {
        let mut script = Script::valid();
        script.hello(2, 4, 3);
        script.assert_violates(Rule::C8);
    }

    #[test]
    fn detects_a_page_with_a_gap() {
        let script = Script::valid().edited(|entry| {
            if let Entry::Page { events, .. } = entry {
                events.remove(1);
            }
        });
        script.assert_violates(Rule::C8);
    }

    #[test]
    fn tolerated_lag_applies_only_to_other_devices() {
        let tolerances = Tolerances { lag_us: 1_000_000, ..Tolerances::default() };
        let mut other = Script::valid();
        other.page(2, 1..=3, 3);
        assert!(!check(&other.run(), tolerances).violates(Rule::C8));
        let mut own = Script::valid();
        own.page(1, 1..=3, 3);
        assert!(check(&own.run(), tolerances).violates(Rule::C8));
    }

    #[test]
    fn page_requested_before_an_ack_may_miss_it() {
        let mut script = Script::with_room();
        let requested = script.now();
        script.posted(1, 2, "hi");
        let events = vec![script.seen(1)];
        let room = super::super::script::room();
        script.add(2, Entry::Page { room, requested, fill: false, from: 1, to: 1, head: 1, events });
        script.assert_holds(Rule::C8);
    }
}
