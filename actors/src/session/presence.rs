//! Pure. Derives a user's visible status from their connections and their chosen status.

use schema::client::Status;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct PresenceState {
    /// The status that the user chose; `Online` by default.
    pub chosen_status: Status,
    pub connections: usize,
    /// When the last connection closed, in milliseconds since the node started.
    pub disconnected_at: Option<u64>,
}

impl PresenceState {
    /// A session that was activated without connections, over REST, stays offline.
    pub fn set_connections(&mut self, connections: usize, elapsed_ms: u64) {
        if connections > 0 {
            self.disconnected_at = None;
        } else if self.connections > 0 {
            self.disconnected_at = Some(elapsed_ms);
        }
        self.connections = connections;
    }

    /// A user stays visible for `offline_after_ms` after their last connection closed, so that a reconnect is not seen.
    pub fn status(&self, elapsed_ms: u64, offline_after_ms: u64) -> Status {
        if self.connections == 0 && self.disconnected_at.is_none_or(|disconnected| elapsed_ms >= disconnected + offline_after_ms) {
            return Status::Offline;
        }
        match self.chosen_status {
            Status::Invisible => Status::Offline,
            chosen => chosen,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_disconnect_is_hidden_and_invisible_user_is_offline() {
        let mut presence = PresenceState::default();
        presence.set_connections(1, 500);
        assert_eq!(presence.status(1_000, 20_000), Status::Online);
        presence.set_connections(0, 1_000);
        presence.set_connections(0, 15_000);
        assert_eq!(presence.status(20_999, 20_000), Status::Online);
        assert_eq!(presence.status(21_000, 20_000), Status::Offline);
        presence = PresenceState { chosen_status: Status::Invisible, connections: 2, disconnected_at: None };
        assert_eq!(presence.status(0, 20_000), Status::Offline);
    }

    #[test]
    fn user_who_never_connected_is_offline() {
        let mut presence = PresenceState::default();
        presence.set_connections(0, 1_000);
        assert_eq!(presence.status(1_001, 20_000), Status::Offline);
    }
}
