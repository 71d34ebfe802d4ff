//! Ends connections with the tokens that they presented. `edge::leases` decides when.

use std::time::SystemTime;

use actors::worker_queue::Lease;
use schema::server::TokenExpiring;
use schema::{CloseCode, ConnectionId, IntegrationId, RoomId, ServerEvent};

use super::IoWorker;
use crate::leases::{Action, Scope};
use crate::rooms::Subscriber;

impl IoWorker {
    pub(super) fn set_lease(&mut self, connection: ConnectionId, room: Option<RoomId>, lease: Lease) {
        let Some(index) = self.slab.find(connection) else { return };
        let scope = match room.map(|room| self.subscriber_in(index, room)) {
            None => Scope::Login,
            Some(Some((number, subscriber))) if subscriber.has(Subscriber::VIEWER) && subscriber.has(Subscriber::TOKEN) => {
                Scope::Viewer(number)
            }
            // The connection does not view the room by a token, although it may have before.
            Some(Some((number, _))) => return self.leases.remove(index, Scope::Viewer(number)),
            Some(None) => return,
        };
        let key = lease.key.map(|key| self.leases.key_number(key));
        // The revocation may have overtaken the check of the token.
        if key.is_some_and(|key| self.leases.is_revoked(key)) {
            return self.end_lease(index, scope);
        }
        if scope == Scope::Login {
            self.slab.client(index).expect("an open connection has client info").key = key;
        }
        let Some(expires_at) = lease.expires_at else { return self.leases.remove(index, scope) };
        let unix_ms = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
        self.leases.set(index, scope, key, self.now, expires_at.saturating_sub(unix_ms), rand::random());
        self.schedule_next_check(index);
    }

    pub(super) fn revoke_key(&mut self, key: IntegrationId) {
        let Some(key) = self.leases.revoke(key) else { return };
        for index in 0..self.slab.index_count() {
            if self.slab.client(index).is_some_and(|client| client.key == Some(key)) {
                self.end_lease(index, Scope::Login);
            }
        }
        for (index, scope) in self.leases.issued_by(key) {
            self.end_lease(index, scope);
        }
    }

    pub(super) fn advance_lease(&mut self, index: u32, scope: Scope) {
        let expires_in_ms = match self.leases.advance(index, scope, self.now, rand::random()) {
            Action::Notify { expires_in_ms } => expires_in_ms,
            Action::Close => return self.end_lease(index, scope),
        };
        let room = match scope {
            Scope::Login => None,
            Scope::Viewer(number) => Some(self.rooms.id(number)),
        };
        self.send_event(index, &ServerEvent::TokenExpiring(TokenExpiring { expires_in_ms, room }));
        self.schedule_next_check(index);
    }

    fn end_lease(&mut self, index: u32, scope: Scope) {
        match scope {
            Scope::Login => self.close(index, CloseCode::Unauthenticated),
            // Clients take 4101 to concern their login, and an anonymous one would stop. After this code they subscribe again, which
            // restores whatever did not rest on the token.
            Scope::Viewer(_) => self.close_with(index, CloseCode::Drain.number(), "a viewer token has ended; reconnect with a new one"),
        }
    }
}
