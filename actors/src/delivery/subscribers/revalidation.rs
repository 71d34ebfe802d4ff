//! Lists and reloads what the audiences of open rooms learn only from notices.

use std::sync::Arc;

use schema::RoomId;
use tokio::sync::futures::OwnedNotified;

use super::Subscribers;

impl Subscribers {
    /// The rooms that have viewers on this node or are admitting one, each with its workspace if it is a channel.
    pub(crate) fn viewed_rooms(&self) -> Vec<(RoomId, Option<RoomId>)> {
        let mut rooms = Vec::new();
        for shard in &self.shards {
            for (room, entry) in shard.lock().iter() {
                if entry.audience.is_some() {
                    rooms.push((*room, entry.view.as_ref().and_then(|view| view.settings.workspace)));
                }
            }
        }
        rooms
    }

    /// Reads the room's custom data again, if viewers see it. The result completes when the audience's current read ends.
    pub(crate) fn reload_custom_data(&self, room: RoomId) -> Option<OwnedNotified> {
        let mut shard = self.shard(room).lock();
        let audience = shard.get_mut(&room)?.audience.as_deref_mut()?;
        if !audience.options.as_ref()?.show_custom {
            return None;
        }
        audience.wants_options = true;
        audience.start_load(room);
        audience.is_loading.then(|| Arc::clone(&audience.load_finished).notified_owned())
    }
}
