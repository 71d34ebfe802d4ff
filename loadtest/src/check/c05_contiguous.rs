//! Pure. C5: each connection delivers a room's events contiguously. Skipped events are announced (`gap`, `behind`) and then fetched, and
//! every device ends with all events up to the room's head. The final log has no gaps either.

use std::collections::{BTreeMap, HashMap};

use schema::{EventBody, RoomId, UserId};

use super::Tolerances;
use super::index::{Index, name};
use crate::history::{Device, Entry};

/// One device's progress in one room.
#[derive(Default)]
struct RoomProgress {
    next: ExpectedSeq,
    /// The received seqs, as inclusive ranges from key to value.
    received: BTreeMap<u64, u64>,
}

/// The seq that the connection must deliver next.
#[derive(Default, Clone, Copy)]
enum ExpectedSeq {
    /// The room is new to this connection, so any seq may come first.
    #[default]
    Any,
    Exactly(u64),
    /// This seq or an earlier one. Used when the device knows only the head.
    UpTo(u64),
}

impl RoomProgress {
    fn delivered(&mut self, seq: u64) -> bool {
        let is_expected = match self.next {
            ExpectedSeq::Any => true,
            ExpectedSeq::Exactly(next) => seq == next,
            ExpectedSeq::UpTo(next) => seq <= next,
        };
        self.next = ExpectedSeq::Exactly(seq + 1);
        self.add(seq, seq);
        is_expected
    }

    fn add(&mut self, mut from: u64, mut to: u64) {
        while let Some((start, end)) = self.received.range(..=to + 1).next_back().map(|(start, end)| (*start, *end)) {
            if end + 1 < from {
                break;
            }
            (from, to) = (from.min(start), to.max(end));
            self.received.remove(&start);
        }
        self.received.insert(from, to);
    }

    /// Returns the first seq up to `head` that is missing after the first received range.
    fn first_missing(&self, head: u64) -> Option<u64> {
        let (_, end) = self.received.first_key_value()?;
        (*end < head).then_some(end + 1)
    }
}

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    for (room, log) in &index.run.rooms {
        let is_contiguous = log.events.iter().map(|event| event.seq).eq(1..=log.head);
        if !is_contiguous {
            violations.push(format!("the final log of room {room} is not 1..={}", log.head));
        }
    }
    for device in &index.run.devices {
        check_device(index, device, violations);
    }
}

fn check_device(index: &Index<'_>, device: &Device, violations: &mut Vec<String>) {
    let mut rooms: HashMap<RoomId, RoomProgress> = HashMap::new();
    let mut resumed: HashMap<RoomId, u64> = HashMap::new();
    for line in &device.lines {
        match &line.1 {
            Entry::Hello { resume } => resumed = resume.iter().map(|it| (it.room, it.seq)).collect(),
            Entry::Ready { heads } => {
                rooms.retain(|room, _| heads.iter().any(|head| head.room == *room));
                for head in heads {
                    let progress = rooms.entry(head.room).or_default();
                    progress.next = resumed.get(&head.room).map_or(ExpectedSeq::UpTo(head.seq + 1), |have| ExpectedSeq::Exactly(have + 1));
                }
            }
            Entry::Joined { room, head } => {
                let progress = rooms.entry(*room).or_default();
                if matches!(progress.next, ExpectedSeq::Any) {
                    progress.next = ExpectedSeq::UpTo(head + 1);
                }
            }
            Entry::Lost {} => rooms.values_mut().for_each(|progress| progress.next = ExpectedSeq::Any),
            Entry::Delivered { room, event: events } => {
                let progress = rooms.entry(*room).or_default();
                let expected = progress.next;
                if !progress.delivered(events.seq) {
                    let expected = match expected {
                        ExpectedSeq::Exactly(expected) | ExpectedSeq::UpTo(expected) => expected,
                        ExpectedSeq::Any => 0,
                    };
                    violations.push(format!("{} was delivered to device {}, expected {expected}", name(*room, events.seq), device.device));
                }
                // A user who is removed and rejoins starts afresh.
                if index.event(*room, events.seq).is_some_and(|event| event.body.removed() == Some(device.user)) {
                    rooms.remove(room);
                }
            }
            Entry::Gap { room, from, to } => {
                let progress = rooms.entry(*room).or_default();
                if let ExpectedSeq::Exactly(expected) = progress.next
                    && expected != *from
                {
                    violations.push(format!("device {}: gap reported from {}, expected {expected}", device.device, name(*room, *from)));
                }
                progress.next = ExpectedSeq::Exactly(to + 1);
            }
            Entry::Behind { room, .. } => rooms.entry(*room).or_default().next = ExpectedSeq::Any,
            Entry::Page { room, fill, events, .. } => {
                let progress = rooms.entry(*room).or_default();
                if *fill {
                    events.iter().for_each(|it| progress.add(it.seq, it.seq));
                }
            }
            Entry::End { have, .. } => check_final_state(index, device, have, &rooms, violations),
            _ => {}
        }
    }
}

/// Checks that the device has every event up to the head in each room that its user is still in.
fn check_final_state(
    index: &Index<'_>,
    device: &Device,
    have: &[schema::client::Resume],
    rooms: &HashMap<RoomId, RoomProgress>,
    violations: &mut Vec<String>,
) {
    for it in have {
        let Some(room) = index.run.rooms.get(&it.room) else { continue };
        if it.seq != room.head && !was_removed(index, it.room, device.user) {
            violations.push(format!("device {} ended with {} while the head is {}", device.device, name(it.room, it.seq), room.head));
        }
        if let Some(missing) = rooms.get(&it.room).and_then(|progress| progress.first_missing(it.seq)) {
            violations.push(format!("{} was never delivered to device {}", name(it.room, missing), device.device));
        }
    }
}

fn was_removed(index: &Index<'_>, room: RoomId, user: UserId) -> bool {
    let mut events = index.run.rooms[&room].events.iter().rev();
    let last = events.find_map(|event| match &event.body {
        EventBody::Member { user: member, role, .. } if *member == user => Some(role.is_none()),
        _ => None,
    });
    last.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, room};
    use super::*;

    /// The valid run before its end, followed by events 5 to 9, which are not delivered yet.
    fn with_undelivered() -> Script {
        let mut script = Script::with_posts();
        (5..=9).for_each(|id| script.logged(1, id, message_body("more")));
        script
    }

    #[test]
    fn detects_an_unannounced_gap() {
        let mut script = with_undelivered();
        script.delivered(2, 5);
        script.assert_holds(Rule::C5);
        script.delivered(2, 7);
        script.assert_violates(Rule::C5);
    }

    #[test]
    fn detects_a_duplicate_delivery_on_one_connection() {
        let mut script = Script::valid();
        script.delivered(2, 4);
        script.assert_violates(Rule::C5);
    }

    #[test]
    fn resume_may_skip_events_only_if_it_announces_the_gap() {
        let mut script = with_undelivered();
        script.hello(2, 4, 9);
        let mut with_gap = script.clone();
        script.delivered(2, 8);
        script.assert_violates(Rule::C5);
        with_gap.add(2, Entry::Gap { room: room(), from: 5, to: 8 });
        with_gap.delivered(2, 9);
        with_gap.page(2, 5..=8, 9);
        with_gap.end(2, 9);
        with_gap.assert_holds(Rule::C5);
    }

    #[test]
    fn detects_a_gap_that_is_never_filled() {
        let mut script = with_undelivered();
        script.add(2, Entry::Gap { room: room(), from: 5, to: 8 });
        script.delivered(2, 9);
        script.page(2, 5..=7, 9);
        script.end(2, 9);
        script.assert_violates(Rule::C5);
    }

    #[test]
    fn detects_a_device_that_ends_below_the_head() {
        let mut script = with_undelivered();
        script.delivered(2, 5);
        script.end(2, 5);
        script.assert_violates(Rule::C5);
    }

    #[test]
    fn detects_a_gap_in_the_final_log() {
        let mut script = Script::valid();
        script.log.remove(1);
        script.assert_violates(Rule::C5);
    }
}
