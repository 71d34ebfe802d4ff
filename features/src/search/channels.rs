//! Caches each workspace's public channels, which every search of its members needs.
//!
//! The list only proposes channels. Hits are checked against the channel's current settings.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::level::Capability;
use schema::record::Channel;
use schema::{RoomId, RoomSettings, UserId};
use store::Range;
use uuid::Uuid;

use super::{Search, normalize};
use crate::Host;
use crate::platform::cache::{self, Source};
use crate::platform::rows;

const PAGE: usize = 1_000;

#[derive(Clone)]
pub struct PublicChannel {
    pub room: RoomId,
    /// The name, normalised for searching.
    pub name: String,
    /// The name and the topic, normalised for searching.
    pub text: String,
}

impl PublicChannel {
    fn of(room: RoomId, settings: &RoomSettings) -> Option<Self> {
        let RoomSettings { name, topic, public, .. } = settings;
        public.then(|| Self { room, name: normalize(name), text: normalize(&format!("{name} {topic}")) })
    }

    async fn read(host: &Host, room: RoomId) -> Result<Option<Self>, RequestError> {
        let Some(view) = host.room(room).await? else { return Ok(None) };
        let channel = Self::of(room, &view.settings);
        Ok(if channel.is_some() && host.is_deleted(room).await? { None } else { channel })
    }
}

pub(crate) struct PublicChannels;

impl Source for PublicChannels {
    type Value = Vec<PublicChannel>;
    const TOPIC: &'static str = "search.channels";
    const RELOAD_AFTER_MS: u64 = 300_000;
    const SERVES_OLD: bool = false;

    fn heap_bytes(channels: &Vec<PublicChannel>) -> usize {
        size_of_val(&channels[..]) + channels.iter().map(|channel| channel.name.len() + channel.text.len()).sum::<usize>()
    }

    async fn load(&self, host: &Host, workspace: Uuid) -> Result<Vec<PublicChannel>, RequestError> {
        let range = Range::all(Channel::key_of(RoomId(workspace), RoomId::default()), PAGE);
        let mut channels = Vec::new();
        for Channel { room, settings, .. } in rows::list_all::<Channel>(host, range).await? {
            // The row may be stale if the channel has unprojected events.
            if host.has_unprojected_events(room).await? {
                channels.extend(PublicChannel::read(host, room).await?);
            } else {
                channels.extend(PublicChannel::of(room, &settings));
            }
        }
        Ok(channels)
    }

    async fn load_parts(&self, host: &Host, _: Uuid, old: &Vec<PublicChannel>, rooms: &[Uuid]) -> Result<Vec<PublicChannel>, RequestError> {
        let mut channels = old.clone();
        channels.retain(|channel| !rooms.contains(&channel.room.0));
        for room in rooms {
            channels.extend(PublicChannel::read(host, RoomId(*room)).await?);
        }
        Ok(channels)
    }
}

/// Tells every node that the channel was created, changed or deleted.
pub(crate) fn channel_changed(host: &Host, workspace: RoomId, channel: RoomId) {
    cache::announce_parts::<PublicChannels>(host, workspace.0, &[channel.0]);
}

impl Search {
    /// Empty if the user may not browse the workspace's channels.
    pub async fn public_channels(&self, user: UserId, workspace: RoomId) -> Result<Arc<Vec<PublicChannel>>, RequestError> {
        let host = &self.0.host;
        if !host.may(user, workspace, Action::BrowseChannels).await? {
            return Ok(Arc::default());
        }
        // Nodes of release 0.6.0 announce no changes.
        if !host.supports(Capability::SafeDefaults) {
            return PublicChannels.load(host, workspace.0).await.map(Arc::new);
        }
        self.0.channels.get_or_init(|| cache::Cache::new(host.clone(), PublicChannels)).get(workspace.0).await
    }

    /// The channel's current settings. `None` if it is no longer public.
    pub async fn public_settings(&self, channel: RoomId) -> Result<Option<RoomSettings>, RequestError> {
        let host = &self.0.host;
        let Some(view) = host.room(channel).await?.filter(|view| view.settings.public) else { return Ok(None) };
        Ok(if host.is_deleted(channel).await? { None } else { Some((*view.settings).clone()) })
    }
}
