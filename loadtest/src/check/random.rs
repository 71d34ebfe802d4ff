//! Property tests of the checker: a correct model's history passes despite any disconnects, and fails after one injected corruption.

use proptest::prelude::*;
use schema::client::Resume;
use schema::{ErrorCode, EventBody, Role};

use super::script::{Script, message_body, post, room, user};
use super::{Rule, check};
use crate::history::Entry;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The device and the outcome: 0 acknowledged, 1 resent and then acknowledged, 2 delivered but never answered, 3 refused.
    Post(u8, u8),
    /// The device disconnects and resumes, with a gap if the flag is set.
    Disconnect(u8, bool),
    Read(u8),
    /// The user of device 2 is removed and rejoins.
    KickAndRejoin,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (1u8..=2, prop_oneof![16 => Just(0u8), 3 => Just(1), 1 => Just(2), 1 => Just(3)]).prop_map(|(device, outcome)| Step::Post(device, outcome)),
        2 => (1u8..=2, any::<bool>()).prop_map(|(device, gap)| Step::Disconnect(device, gap)),
        2 => (1u8..=2).prop_map(Step::Read),
        1 => Just(Step::KickAndRejoin),
    ]
}

/// A correct model of a room: its history and each device's last seq.
struct Model {
    script: Script,
    next_id: u8,
    last_seq: [u64; 2],
    unknown: [Option<u8>; 2],
    acked: u32,
    sent: u32,
}

impl Model {
    fn new() -> Self {
        Self { script: Script::with_room(), next_id: 2, last_seq: [1, 1], unknown: [None, None], acked: 1, sent: 1 }
    }

    fn new_request_id(&mut self) -> u8 {
        self.next_id += 1;
        self.sent += 1;
        self.next_id - 1
    }

    fn deliver(&mut self) {
        let head = self.script.log.len() as u64;
        for device in 1..=2u8 {
            for seq in self.last_seq[device as usize - 1] + 1..=head {
                self.script.delivered(device, seq);
            }
            self.last_seq[device as usize - 1] = head;
        }
    }

    fn step(&mut self, step: Step) {
        match step {
            Step::Post(device, outcome) => self.post(device, outcome),
            Step::Disconnect(device, gap) => self.disconnect(device, gap),
            Step::Read(device) => {
                let head = self.script.log.len() as u64;
                self.script.page(device, head.saturating_sub(3).max(1)..=head, head);
            }
            Step::KickAndRejoin => self.kick_and_rejoin(),
        }
    }

    fn post(&mut self, device: u8, outcome: u8) {
        // A device with an unanswered request sends nothing more, and lists that request at the end of its history.
        if self.unknown[device as usize - 1].is_some() {
            return;
        }
        let id = self.new_request_id();
        self.script.sent(device, id, post("x"));
        if outcome == 3 {
            return self.script.refused(device, id, ErrorCode::Forbidden);
        }
        self.script.logged(device, id, message_body("x"));
        if outcome == 1 {
            self.script.sent(device, id, post("x"));
        }
        self.deliver();
        if outcome == 2 {
            self.unknown[device as usize - 1] = Some(id);
        } else {
            self.acked += 1;
            self.script.acked(device, id, self.script.log.len() as u64);
        }
    }

    /// The other device posts during the outage. This one then gets the event by replay or by filling a gap.
    fn disconnect(&mut self, device: u8, gap: bool) {
        let other = 3 - device;
        let have = self.last_seq[device as usize - 1];
        self.script.add(device, Entry::Lost {});
        if self.unknown[other as usize - 1].is_none() {
            let id = self.new_request_id();
            self.script.sent(other, id, post("meanwhile"));
            self.script.logged(other, id, message_body("meanwhile"));
            let head = self.script.log.len() as u64;
            (self.last_seq[other as usize - 1] + 1..=head).for_each(|seq| self.script.delivered(other, seq));
            self.last_seq[other as usize - 1] = head;
            self.script.acked(other, id, head);
            self.acked += 1;
        }
        let head = self.script.log.len() as u64;
        self.script.add(device, Entry::Hello { resume: vec![Resume { room: room(), seq: have }] });
        self.script.add(device, Entry::Ready { heads: vec![Resume { room: room(), seq: head }] });
        if gap && head > have {
            self.script.add(device, Entry::Gap { room: room(), from: have + 1, to: head });
            self.script.page(device, have + 1..=head, head);
            self.last_seq[device as usize - 1] = head;
        }
        self.deliver();
    }

    fn kick_and_rejoin(&mut self) {
        if self.unknown[0].is_some() {
            return;
        }
        for role in [None, Some(Role::Member)] {
            let id = self.new_request_id();
            let head = self.script.log.len() as u64 + 1;
            let command = if role.is_none() {
                schema::client::RoomCommand::Kick { user: user(2) }
            } else {
                schema::client::RoomCommand::Invite { user: user(2) }
            };
            self.script.sent(1, id, command);
            self.script.logged(1, id, EventBody::Member { user: user(2), role, members: 2, previous: None });
            self.script.delivered(1, head);
            if role.is_none() {
                self.script.delivered(2, head);
            } else {
                self.script.add(2, Entry::Joined { room: room(), head });
                self.script.page(2, head..=head, head);
            }
            self.script.acked(1, id, head);
            (self.last_seq, self.acked) = ([head, head], self.acked + 1);
            if role.is_none() {
                // Posted while the user is removed, and never delivered to that user.
                let id = self.new_request_id();
                let head = self.script.log.len() as u64 + 1;
                self.script.sent(1, id, post("between us"));
                self.script.logged(1, id, message_body("between us"));
                self.script.delivered(1, head);
                self.script.acked(1, id, head);
                self.acked += 1;
            }
        }
    }

    fn end(mut self) -> (Script, bool) {
        for device in 1..=2u8 {
            let have = self.last_seq[device as usize - 1];
            match self.unknown[device as usize - 1] {
                Some(id) => self.script.end_unknown(device, id, have),
                None => self.script.end(device, have),
            }
        }
        (self.script, self.acked * 100 >= self.sent * 95)
    }
}

fn run_model(steps: &[Step]) -> (Script, bool) {
    let mut model = Model::new();
    steps.iter().for_each(|step| model.step(*step));
    model.end()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn correct_history_passes(steps in prop::collection::vec(step(), 1..40)) {
        let (script, enough) = run_model(&steps);
        let verdict = script.verdict();
        let violations: Vec<_> = verdict.violations.iter().filter(|(rule, _)| *rule != Rule::Vacuity).collect();
        prop_assert!(violations.is_empty(), "{verdict}");
        prop_assert!(verdict.violates(Rule::Vacuity) != enough, "{verdict}");
    }

    #[test]
    fn detects_one_lost_duplicated_or_moved_event(steps in prop::collection::vec(step(), 1..40), at in any::<prop::sample::Index>(), corruption in 0..3) {
        let (mut script, _) = run_model(&steps);
        let position = at.index(script.log.len());
        match corruption {
            // An event is lost, and all later seqs shift down.
            0 => drop(script.log.remove(position)),
            1 => {
                let duplicate = script.log[position].clone();
                script.log.push(duplicate);
            }
            _ => {
                let other = (position + 1) % script.log.len();
                prop_assume!(other != position);
                script.log.swap(position, other);
            }
        }
        for (index, event) in script.log.iter_mut().enumerate() {
            event.seq = index as u64 + 1;
            event.ordinal = event.seq;
            event.at = event.seq;
        }
        let verdict = check(&script.run(), super::Tolerances::default());
        prop_assert!(verdict.violations.iter().any(|(rule, _)| *rule != Rule::Vacuity), "{steps:?}: {verdict}");
    }
}
