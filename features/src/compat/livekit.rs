//! LiveKit's single origin and its read-only check. `config check --connect` uses `LiveKit::check`, which creates a room.

use serde_json::json;

use crate::calls::{Calls, LiveKit};

impl Calls {
    /// The HTTP origin of the media server, which browsers must be allowed to connect to.
    pub fn media_origin(&self) -> Option<String> {
        self.media_origins().into_iter().next()
    }
}

impl LiveKit {
    /// Checks the URL and the credentials.
    pub async fn probe(&self) -> Result<(), String> {
        self.call("ListRooms", &json!({ "roomList": true }), json!({ "names": ["hubbub"] })).await.map(drop)
    }
}
