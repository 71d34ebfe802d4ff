//! Pure. C4: all devices and the final log agree on the event at each seq. An erased event may differ only in its body.

use std::collections::HashMap;

use schema::RoomId;

use super::Tolerances;
use super::index::{Index, name, request};
use crate::history::ObservedEvent;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let mut first: HashMap<(RoomId, u64), ObservedEvent> = HashMap::new();
    for (room, log) in &index.run.rooms {
        for seen in log.events.iter().map(ObservedEvent::of) {
            first.insert((*room, seen.seq), seen);
        }
    }
    for observation in index.observations() {
        let room = observation.room;
        let seen = observation.event;
        let agreed = first.entry((room, seen.seq)).or_insert(seen);
        let same_body = agreed.digest == seen.digest || agreed.erased || seen.erased;
        if agreed.cmid != seen.cmid || agreed.user != seen.user || !same_body {
            let one = request(agreed.cmid);
            let other = request(seen.cmid);
            let body = if same_body { "" } else { " with a different body" };
            violations.push(format!("{}: {one} to some, {other}{body} to device {}", name(room, seen.seq), observation.device.device));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::Script;
    use crate::history::Entry;
    use schema::EventBody;

    #[test]
    fn detects_devices_that_saw_different_bodies() {
        let mut corrupted = false;
        let script = Script::valid().edited(|entry| {
            if let Entry::Delivered { event, .. } = entry
                && event.seq == 3
                && !std::mem::replace(&mut corrupted, true)
            {
                event.digest ^= 1;
            }
        });
        script.assert_violates(Rule::C4);
    }

    #[test]
    fn erased_event_may_differ_only_in_its_body() {
        let mut script = Script::valid();
        script.log[2].body = EventBody::Erased;
        script.assert_holds(Rule::C4);
        script.log[2].cmid = super::super::script::cmid(99);
        script.assert_violates(Rule::C4);
    }
}
