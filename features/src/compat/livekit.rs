//! The read-only check of LiveKit. `config check --connect` uses `LiveKit::check`, which creates a room.

use serde_json::json;

use crate::calls::LiveKit;

impl LiveKit {
    /// Checks the URL and the credentials.
    pub async fn probe(&self) -> Result<(), String> {
        self.call("ListRooms", &json!({ "roomList": true }), json!({ "names": ["hubbub"] })).await.map(drop)
    }
}
