//! Pure. C9: a room's head never decreases for a device. Every response has at least the head that the device knew at request time.

use std::collections::HashMap;

use schema::RoomId;

use super::Tolerances;
use super::index::{Index, current_heads, name};
use crate::history::{Device, Entry};

/// For each room, the heads that a device learned, as ascending `(time, head)` pairs.
type KnownHeads = HashMap<RoomId, Vec<(u64, u64)>>;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    for device in &index.run.devices {
        check_device(device, violations);
    }
}

fn check_device(device: &Device, violations: &mut Vec<String>) {
    let mut known = KnownHeads::new();
    let mut hello_us = 0;
    for (position, line) in device.lines.iter().enumerate() {
        let at_us = line.0;
        match &line.1 {
            Entry::Hello { .. } => hello_us = at_us,
            Entry::Ready { heads } => {
                for it in current_heads(heads, &device.lines[position + 1..]) {
                    check_response(&mut known, device, (it.room, it.seq), hello_us, at_us, violations);
                }
            }
            Entry::Page { room, requested, head, .. } => check_response(&mut known, device, (*room, *head), *requested, at_us, violations),
            Entry::Delivered { room, event } => learn(&mut known, *room, event.seq, at_us),
            Entry::Acked { room, seq: Some(seq), .. } => learn(&mut known, *room, *seq, at_us),
            Entry::Joined { room, head } | Entry::Behind { room, head } => learn(&mut known, *room, *head, at_us),
            Entry::Gap { room, to, .. } => learn(&mut known, *room, *to, at_us),
            _ => {}
        }
    }
}

fn check_response(
    known: &mut KnownHeads,
    device: &Device,
    (room, head): (RoomId, u64),
    requested_us: u64,
    at_us: u64,
    violations: &mut Vec<String>,
) {
    let known_head = super::index::highest_before(known.get(&room), requested_us);
    if head < known_head {
        violations.push(format!("device {} had seen {} and then received the lower head {head}", device.device, name(room, known_head)));
    }
    learn(known, room, head, at_us);
}

fn learn(known: &mut KnownHeads, room: RoomId, head: u64, at_us: u64) {
    let times = known.entry(room).or_default();
    let highest = times.last().map_or(0, |(_, highest)| *highest);
    if head > highest {
        times.push((at_us, head));
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, room};
    use super::*;

    /// Device 2 has received event 5, which was not acknowledged to any device of the run.
    fn script() -> Script {
        let mut script = Script::valid();
        script.logged(1, 5, message_body("x"));
        script.delivered(2, 5);
        script
    }

    #[test]
    fn detects_a_lower_head_after_reconnecting() {
        let mut script = script();
        script.hello(2, 5, 4);
        script.assert_violates(Rule::C9);
    }

    #[test]
    fn accepts_a_lower_head_only_if_the_room_is_marked_at_once() {
        let behind = || Entry::Behind { room: room(), head: 3 };
        let mut marked = script();
        marked.hello(2, 5, 3);
        let mut marked_late = marked.clone();
        marked.add(2, behind());
        marked.assert_holds(Rule::C8);
        marked.assert_holds(Rule::C9);
        marked_late.delivered(2, 5);
        marked_late.add(2, behind());
        marked_late.assert_violates(Rule::C8);
        marked_late.assert_violates(Rule::C9);
    }

    #[test]
    fn detects_a_page_older_than_a_delivered_event() {
        let mut script = script();
        script.page(2, 1..=4, 4);
        script.assert_violates(Rule::C9);
    }

    #[test]
    fn accepts_a_page_overtaken_by_an_event() {
        let mut script = Script::valid();
        let requested = script.now();
        script.logged(1, 5, message_body("x"));
        script.delivered(2, 5);
        let events = vec![script.seen(4)];
        script.add(2, Entry::Page { room: room(), requested, fill: false, from: 4, to: 4, head: 4, events });
        script.assert_holds(Rule::C9);
    }
}
