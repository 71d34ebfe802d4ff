//! Handlers for the server API, webhooks and bots.

mod access;
pub mod acting;
pub mod api_keys;
pub mod bots;
pub mod commands;
mod external;
pub(crate) mod external_fields;
pub mod files;
pub mod incoming;
pub mod lists;
pub mod message_batch;
pub mod messages;
pub mod room_types;
pub mod rooms;
pub mod signals;
pub mod streams;
pub mod users;
pub mod viewers;
pub mod webhooks;

use std::sync::Arc;

use features::Host;
use features::server_api::{ApiKeys, AppData, ServerRooms};
use store::Ephemeral;
use store::ephemeral::Budget;

pub(crate) use access::refuse_admin;
pub use access::{Operator, ServerKey, api_key};
pub(crate) use external::room_of_user;

/// What the handlers of the server API use.
pub struct ServerApi {
    pub host: Host,
    pub keys: ApiKeys,
    pub rooms: ServerRooms,
    pub data: AppData,
    /// The issuer of users whose request names none.
    pub issuer: String,
    pub ephemeral: Arc<dyn Ephemeral>,
    /// The rate limit of each key.
    pub budget: Option<Budget>,
}

type Api = super::service::Service<Arc<ServerApi>>;
