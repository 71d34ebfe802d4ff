//! Released functions that lack a parameter or a result of their successors.

use std::sync::Arc;

use schema::access::{RoomAccess, ViewerSettings};
use schema::authz::Action;
use schema::record::RoomAppData;
use schema::rest::RoomAccessSettings;
use schema::{RoomId, UserId};
use tokio::task::JoinSet;

use crate::calls::{Calls, Config, Relays};
use crate::inbox::stored_room_data;
use crate::moderation::Moderation;
use crate::notify::Notifier;
use crate::search::{IndexPolicy, OpenSearchConfig, Search};
use crate::server_api::ServerRooms;
use crate::{Error, Host};

/// The external ID and custom data of each room, in the same order.
pub async fn room_data(host: &Host, rooms: &[RoomId]) -> Result<Vec<RoomAppData>, store::Error> {
    Ok(stored_room_data(host, rooms).await?.into_iter().map(|stored| stored.record).collect())
}

/// The id of the room with this external id, whether or not it exists. Concurrent requests therefore create one room.
pub fn room_id(external_id: &str) -> RoomId {
    crate::tenants::room_id_in(None, external_id)
}

impl Calls {
    pub fn start(host: Host, moderation: Moderation, notifier: Arc<Notifier>, config: Config, tasks: &mut JoinSet<()>) -> Arc<Self> {
        Self::start_with_relays(host, moderation, notifier, config, Relays::default(), tasks)
    }
}

impl Moderation {
    #[deprecated(since = "0.3.0", note = "use `Host::permit`")]
    pub async fn authorize(&self, user: UserId, room: RoomId, action: Action) -> Result<(), Error> {
        self.host.permit(user, room, action).await
    }
}

impl Search {
    pub fn opensearch(host: Host, client: reqwest::Client, config: OpenSearchConfig) -> Self {
        Self::opensearch_with_policy(host, client, config, IndexPolicy::default())
    }
}

impl ServerRooms {
    /// Adds no event if the room already has this policy, so a backend can call it at every start.
    pub async fn set_access(&self, room: RoomId, access: RoomAccess) -> Result<(), Error> {
        self.set_access_settings(room, RoomAccessSettings::new(access, ViewerSettings::default())).await
    }
}
