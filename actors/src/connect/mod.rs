//! Connecting and disconnecting: the initial sync of a connection, and the cleanup after it.

pub mod deferred;
pub mod disconnect;
pub mod initial_sync;
pub(crate) mod room_limit;
mod unavailable;

use std::sync::Arc;

use schema::client::Resume;
use schema::{ConnectionId, DeviceId, LoginId, UserId};

use crate::delivery::Delivery;
use crate::delivery::presence::Presence;
use crate::delivery::subscribers::Subscribers;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::session::Sessions;

/// A connection whose `hello` has been authenticated.
#[derive(Debug)]
pub struct ConnectRequest {
    pub user: UserId,
    pub device: DeviceId,
    pub login: LoginId,
    pub connection: ConnectionId,
    pub resume: Vec<Resume>,
}

/// Attaches connections to their session and rooms.
pub struct Connector {
    pub env: Arc<NodeEnv>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub delivery: Arc<Delivery>,
    pub sessions: Arc<Sessions>,
}
