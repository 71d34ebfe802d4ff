//! Pure. C11: a user who is removed at seq k sees no event above k until the device learns that the user has rejoined.

use std::collections::HashMap;

use schema::{EventBody, RoomId, UserId};

use super::Tolerances;
use super::index::{Index, name};
use crate::history::{Device, Entry};

/// A period of non-membership, from the seq of the removal to that of the rejoin, if any.
#[derive(Clone, Copy)]
struct Absence {
    from: u64,
    rejoined: Option<u64>,
}

pub fn check(index: &Index<'_>, _: Tolerances, violations: &mut Vec<String>) {
    let absences = find_absences(index);
    for device in &index.run.devices {
        check_device(device, &absences, violations);
    }
}

fn find_absences(index: &Index<'_>) -> HashMap<(RoomId, UserId), Vec<Absence>> {
    let mut all: HashMap<(RoomId, UserId), Vec<Absence>> = HashMap::new();
    for (room, log) in &index.run.rooms {
        for event in &log.events {
            let EventBody::Member { user, role, .. } = &event.body else { continue };
            let periods = all.entry((*room, *user)).or_default();
            match (periods.last_mut(), role) {
                (Some(Absence { rejoined: None, .. }), None) => {}
                (_, None) => periods.push(Absence { from: event.seq, rejoined: None }),
                (Some(last @ Absence { rejoined: None, .. }), Some(_)) => last.rejoined = Some(event.seq),
                _ => {}
            }
        }
    }
    all
}

fn check_device(device: &Device, absences: &HashMap<(RoomId, UserId), Vec<Absence>>, violations: &mut Vec<String>) {
    let mut known_heads: HashMap<RoomId, u64> = HashMap::new();
    for line in &device.lines {
        let (room, head, events) = match &line.1 {
            Entry::Ready { heads } => {
                for it in heads {
                    let head = known_heads.entry(it.room).or_default();
                    *head = (*head).max(it.seq);
                }
                continue;
            }
            Entry::Joined { room, head } => (*room, *head, [].as_slice()),
            Entry::Delivered { room, event: events } => (*room, events.seq, std::slice::from_ref(events)),
            Entry::Page { room, head, events, .. } => (*room, *head, events.as_slice()),
            _ => continue,
        };
        let Some(periods) = absences.get(&(room, device.user)) else { continue };
        let known = known_heads.entry(room).or_default();
        *known = (*known).max(head);
        for seq in events.iter().map(|it| it.seq) {
            let knows_rejoin = |absence: &Absence| absence.rejoined.is_some_and(|rejoin| *known >= rejoin);
            let hidden =
                |absence: &&Absence| seq > absence.from && absence.rejoined.is_none_or(|rejoin| seq < rejoin) && !knows_rejoin(absence);
            if let Some(absence) = periods.iter().find(hidden) {
                violations.push(format!(
                    "{} was delivered to device {}, whose user was removed at seq {}",
                    name(room, seq),
                    device.device,
                    absence.from
                ));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Rule;
    use super::super::script::{Script, message_body, room, user};
    use super::*;
    use schema::Role;

    fn removed() -> Script {
        let mut script = Script::valid();
        script.logged(1, 5, EventBody::Member { user: user(2), role: None, members: 1, previous: None });
        script.logged(1, 6, message_body("secret"));
        script.delivered(2, 5);
        script
    }

    #[test]
    fn detects_an_event_delivered_after_removal() {
        let mut script = removed();
        script.assert_holds(Rule::C11);
        script.delivered(2, 6);
        script.assert_violates(Rule::C11);
    }

    #[test]
    fn detects_a_page_read_after_removal() {
        let mut script = removed();
        script.page(2, 4..=6, 6);
        script.assert_violates(Rule::C11);
    }

    #[test]
    fn rejoined_user_may_read_missed_events() {
        let mut script = removed();
        script.logged(1, 7, EventBody::Member { user: user(2), role: Some(Role::Member), members: 1, previous: None });
        script.add(2, Entry::Joined { room: room(), head: 7 });
        script.page(2, 6..=7, 7);
        script.assert_holds(Rule::C11);
    }
}
