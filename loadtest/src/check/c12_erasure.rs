//! Pure. C12: erased content appears neither in a page that is requested after the erasure's acknowledgement nor in the final log.

use std::collections::HashMap;

use schema::{EventBody, RoomId};

use super::Tolerances;
use super::index::{Index, name};
use crate::history::Entry;

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let mut erased: HashMap<(RoomId, u64), u64> = HashMap::new();
    for line in index.run.devices.iter().flat_map(|device| &device.lines) {
        if let Entry::Erased { room, seq } = &line.1 {
            let at_us = erased.entry((*room, *seq)).or_insert(line.0);
            *at_us = (*at_us).min(line.0);
        }
    }
    for (room, seq) in erased.keys() {
        if index.event(*room, *seq).is_some_and(|event| event.body != EventBody::Erased) {
            violations.push(format!("{} was erased and is in the final log", name(*room, *seq)));
        }
    }
    for device in &index.run.devices {
        for line in &device.lines {
            let Entry::Page { room, requested, events, .. } = &line.1 else { continue };
            for it in events.iter().filter(|it| !it.erased) {
                if erased.get(&(*room, it.seq)).is_some_and(|at_us| at_us < requested) {
                    violations.push(format!("device {} read {} after it was erased", device.device, name(*room, it.seq)));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, room};
    use super::*;

    fn erased() -> Script {
        let mut script = Script::valid();
        script.add(1, Entry::Erased { room: room(), seq: 3 });
        script
    }

    #[test]
    fn detects_erased_content_in_a_page() {
        let mut script = erased();
        script.page(2, 2..=4, 4);
        script.log[2].body = EventBody::Erased;
        script.assert_violates(Rule::C12);
    }

    #[test]
    fn detects_erased_content_in_the_final_log() {
        erased().assert_violates(Rule::C12);
    }

    #[test]
    fn accepts_a_page_without_the_erased_content() {
        let mut script = erased();
        script.log[2].body = EventBody::Erased;
        script.page(2, 2..=4, 4);
        script.assert_holds(Rule::C12);
    }
}
