//! The unread count is the head's ordinal minus the read marker's. Whatever five devices do concurrently, they converge on that number.

use std::collections::VecDeque;

use actors::session::core::{Core, Effect, Input, Loaded};
use proptest::prelude::*;
use schema::{Role, ServerEvent};

use crate::core::session::{attached, connection, room, user};

const DEVICES: u32 = 5;

#[derive(Clone, Debug)]
enum Step {
    /// The room gets an event, which is a message if true.
    Append(bool),
    Read {
        device: u32,
        position: u8,
    },
    MarkUnread {
        device: u32,
        position: Option<u8>,
    },
    /// The device receives the next event that was sent to it.
    Receive {
        device: u32,
    },
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let device = || 0..DEVICES;
    let step = prop_oneof![
        3 => any::<bool>().prop_map(Step::Append),
        3 => (device(), any::<u8>()).prop_map(|(device, position)| Step::Read { device, position }),
        1 => (device(), any::<Option<u8>>()).prop_map(|(device, position)| Step::MarkUnread { device, position }),
        4 => device().prop_map(|device| Step::Receive { device }),
    ];
    prop::collection::vec(step, 1..120)
}

/// One device's state. It receives events in order, but late.
#[derive(Debug, Default)]
struct Device {
    seq: u64,
    ordinal: u64,
    unread_from: Option<u64>,
    /// Requests without a response: the (seq, ordinal) of a read, or `None` for a mark-as-unread.
    pending: VecDeque<Option<(u64, u64)>>,
    inbox: VecDeque<ServerEvent>,
}

impl Device {
    fn receive(&mut self) {
        let (seq, ordinal, unread_from) = match self.inbox.pop_front() {
            Some(ServerEvent::Ok(_)) => match self.pending.pop_front().flatten() {
                Some((seq, ordinal)) => (seq, ordinal, None),
                None => return,
            },
            Some(ServerEvent::Read(read)) => (read.marks[0].seq, read.marks[0].ordinal, read.marks[0].unread_from),
            _ => return,
        };
        let before = self.seq;
        (self.seq, self.ordinal) = (self.seq.max(seq), self.ordinal.max(ordinal));
        self.unread_from = unread_from;
        assert!(self.seq >= before, "the read marker decreased");
    }
}

struct UnreadModel {
    core: Core,
    /// Ordinal by seq, from 0.
    ordinals: Vec<u64>,
    devices: Vec<Device>,
}

impl UnreadModel {
    fn new() -> Self {
        let mut core = Core::new(user(1), 20_000, Loaded { rooms: [(room(5), (Role::Member, 1))].into(), ..Loaded::default() });
        (0..DEVICES).for_each(|n| core.handle(attached(n), 0, &mut Vec::new()));
        Self { core, ordinals: vec![0, 0], devices: (0..DEVICES).map(|_| Device::default()).collect() }
    }
    fn seq(&self, position: u8) -> u64 {
        1 + u64::from(position) % (self.ordinals.len() as u64 - 1)
    }
    fn handle(&mut self, input: Input) {
        let mut effects = Vec::new();
        self.core.handle(input, 0, &mut effects);
        for effect in effects {
            if let Effect::Send { connection, event } = effect {
                self.devices[connection.index as usize].inbox.push_back(event);
            }
        }
    }
    fn step(&mut self, step: &Step) {
        match *step {
            Step::Append(message) => self.ordinals.push(self.ordinals[self.ordinals.len() - 1] + u64::from(message)),
            Step::Read { device, position } => {
                let seq = self.seq(position);
                let ordinal = self.ordinals[seq as usize];
                self.devices[device as usize].pending.push_back(Some((seq, ordinal)));
                self.handle(Input::Read { connection: Some(connection(device)), id: 1, room: room(5), seq, ordinal });
            }
            Step::MarkUnread { device, position } => {
                let from = position.map(|position| self.seq(position));
                self.devices[device as usize].pending.push_back(None);
                self.handle(Input::Unread { connection: connection(device), id: 1, room: room(5), from });
            }
            Step::Receive { device } => self.devices[device as usize].receive(),
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn five_devices_end_with_the_same_unread_count(steps in steps()) {
        let mut model = UnreadModel::new();
        steps.iter().for_each(|step| model.step(step));
        for device in &mut model.devices {
            while !device.inbox.is_empty() {
                device.receive();
            }
        }
        let session_room = model.core.room(room(5)).expect("the user is in the room");
        let head = model.ordinals[model.ordinals.len() - 1];
        prop_assert_eq!(model.ordinals[session_room.marker.seq as usize], session_room.marker.ordinal);
        for device in &model.devices {
            prop_assert_eq!((device.seq, device.unread_from), (session_room.marker.seq, session_room.unread_from));
            prop_assert_eq!(head - device.ordinal, head - session_room.marker.ordinal);
        }
    }
}
