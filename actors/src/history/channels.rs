//! Lists the channels of a workspace that one of its members may see.

use std::collections::BTreeMap;

use schema::record::Channel;
use schema::{RoomId, UserId, rest};
use store::{Range, RecordsExt};

use super::Reader;

impl Reader {
    /// Returns the public channels and those that the user is in, ordered by ID and starting after `after`.
    pub async fn channels(
        &self,
        user: UserId,
        workspace: RoomId,
        after: Option<RoomId>,
        limit: usize,
    ) -> Result<Vec<rest::ChannelEntry>, store::Error> {
        self.list_channels(user, workspace, after, limit, |entry| entry.settings.public).await
    }

    /// The user's channels, and the others that `is_visible` accepts.
    pub(crate) async fn list_channels(
        &self,
        user: UserId,
        workspace: RoomId,
        after: Option<RoomId>,
        limit: usize,
        is_visible: impl Fn(&rest::ChannelEntry) -> bool,
    ) -> Result<Vec<rest::ChannelEntry>, store::Error> {
        let mut fresh = self.fresh_channels(user, workspace, after).await?;
        let mut entries = Vec::new();
        let mut from = after;
        while entries.len() < limit {
            let sort = from.map(|room| [room.as_bytes().as_slice(), &[0]].concat()).unwrap_or_default();
            let range = Range::all(Channel::key_of(workspace, RoomId::default()), limit).from(sort);
            let rows = self.env.records.list::<Channel>(range).await?;
            let is_last_page = rows.len() < limit;
            from = rows.last().map(|(row, _)| row.room);
            for (Channel { room, settings, .. }, _) in rows {
                while entries.len() < limit
                    && let Some(entry) = fresh.first_entry().filter(|entry| *entry.key() < room)
                {
                    entries.push(entry.remove());
                }
                fresh.remove(&room);
                // The row may be stale if the channel has unprojected events.
                let settings = match self.tail(room).await?.is_empty() {
                    true => settings,
                    false if self.is_deleted(room).await? => continue,
                    false => self.view(room).await?.map_or(settings, |view| (*view.settings).clone()),
                };
                let entry = rest::ChannelEntry { room, settings, joined: self.role(room, user).await?.is_some() };
                if (entry.joined || is_visible(&entry)) && entries.len() < limit {
                    entries.push(entry);
                }
            }
            if is_last_page {
                break;
            }
        }
        entries.extend(fresh.into_values().take(limit - entries.len()));
        Ok(entries)
    }

    /// Returns the channels that the user has just joined or created, which may not be projected yet.
    async fn fresh_channels(
        &self,
        user: UserId,
        workspace: RoomId,
        after: Option<RoomId>,
    ) -> Result<BTreeMap<RoomId, rest::ChannelEntry>, store::Error> {
        let mut fresh = BTreeMap::new();
        for (room, _, _) in self.lookup_memberships(user).await.into_iter().filter(|(room, ..)| after.is_none_or(|after| *room > after)) {
            let Some(view) = self.view(room).await?.filter(|view| view.settings.workspace == Some(workspace)) else { continue };
            if self.role(room, user).await?.is_some() {
                fresh.insert(room, rest::ChannelEntry { room, settings: (*view.settings).clone(), joined: true });
            }
        }
        Ok(fresh)
    }
}
