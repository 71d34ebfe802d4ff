//! Records when a traced message was written, and to which users.

use actors::trace::{TRACED_USERS_MAX, WriteTrace};
use schema::RoomId;

use super::IoWorker;

impl IoWorker {
    /// Flushes first, to learn which connections got the message and for which it is still queued.
    pub(super) fn record_trace(&mut self, room: RoomId, writing: &WriteTrace) {
        self.flush_writes();
        let Some(number) = self.rooms.number(room) else { return };
        let mut connections = 0;
        let mut waiting = 0;
        let mut users = Vec::new();
        for index in self.rooms.at(number).members.iter().map(|subscriber| subscriber.index()) {
            let is_held = self.held.bytes_of(index) > 0;
            let entry = self.slab.at(index);
            if !entry.accepts_events() {
                continue;
            }
            connections += 1;
            waiting += u32::from(is_held || entry.outbox.as_ref().is_some_and(|outbox| outbox.has_bytes()));
            if users.len() < TRACED_USERS_MAX {
                users.extend(self.slab.client(index).filter(|client| !client.is_anonymous).map(|client| client.user));
            }
        }
        writing.record_write(self.worker_index, connections, waiting, users);
    }
}
