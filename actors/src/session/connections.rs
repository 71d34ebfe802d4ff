//! Pure. A user's connections on all devices, and the fan-out of events to them.

use schema::{ConnectionId, ServerEvent};

use super::core::Effect;
pub use crate::delivery::presence::Attachment;

#[derive(Debug)]
pub struct Connections {
    all: Vec<ConnectionId>,
}

impl Connections {
    pub fn new(attachments: Vec<Attachment>) -> Self {
        Self { all: attachments.iter().map(|attachment| attachment.connection).collect() }
    }

    pub fn attach(&mut self, attachment: Attachment) {
        // A newly activated session may have the connection already.
        self.detach(attachment.connection);
        self.all.push(attachment.connection);
    }
    pub fn detach(&mut self, connection: ConnectionId) {
        self.all.retain(|other| *other != connection);
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }
    pub fn all(&self) -> Vec<ConnectionId> {
        self.all.clone()
    }

    pub fn broadcast(&self, except: Option<ConnectionId>, event: ServerEvent, effects: &mut Vec<Effect>) {
        for connection in self.all.iter().copied().filter(|connection| Some(*connection) != except) {
            effects.push(Effect::Send { connection, event: event.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use schema::LoginId;

    use super::*;

    fn attachment(index: u32) -> Attachment {
        let connection = ConnectionId { worker: 0, generation: 0, index };
        Attachment { connection, login: LoginId::default() }
    }

    #[test]
    fn reattached_connection_is_listed_once() {
        let mut connections = Connections::new(vec![attachment(1), attachment(2)]);
        connections.attach(attachment(2));
        assert_eq!(connections.all(), [attachment(1).connection, attachment(2).connection]);
    }

    #[test]
    fn broadcast_skips_the_originating_connection() {
        let connections = Connections::new(vec![attachment(1), attachment(2)]);
        let mut effects = Vec::new();
        connections.broadcast(Some(attachment(1).connection), ServerEvent::Draining {}, &mut effects);
        assert_eq!(effects, [Effect::Send { connection: attachment(2).connection, event: ServerEvent::Draining {} }]);
    }
}
