//! The interface between features and the core. Only this folder may name `actors`.

mod batch;
mod deletion;
mod encryption;
mod errors;
pub(crate) mod moderation;
mod notices;
mod notify;
mod rpc;
mod selected;
mod transfer;

use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

pub(crate) use actors::error::code_of;
pub use actors::now_ms;
use actors::{Command, Node, Reply};
pub(crate) use actors::{CommitListener, View};
pub use rpc::{Caller, RoomService};
use schema::client::{Act, Order};
use schema::level::FeatureLevel;
use schema::rest::Landed;
use schema::server::Refusal;
use schema::{Cmid, ErrorCode, Event, Role, RoomId, SlotId, UserId};
use store::{Error, Records};
use tokio::sync::oneshot;

const LEVEL_POLL: Duration = Duration::from_millis(100);

/// A node as features see it. Reads and commands work for rooms on any node, and reads check no permission.
#[derive(Clone)]
pub struct Host {
    node: Node,
}

/// A room's refusal of a command.
#[derive(Debug)]
pub struct Rejected(pub Refusal);

impl fmt::Display for Rejected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.0.code.text(), self.0.message)
    }
}

impl std::error::Error for Rejected {}

impl Host {
    pub fn new(node: Node) -> Self {
        Self { node }
    }

    pub fn records(&self) -> &dyn Records {
        &*self.node.reader().records
    }

    /// Submits a command as `user`. `cmid` must be a UUIDv8; commands with the same one take effect once.
    pub async fn submit(&self, user: UserId, room: RoomId, cmid: Cmid, act: Act) -> Result<Landed, Rejected> {
        let (reply, response) = oneshot::channel();
        let order = Order { id: 0, room, cmid, after: 0, prev: None };
        self.node.command(Command { user, order, act, reply: Reply::Once(reply) });
        response.await.unwrap_or_else(|_| Err(Refusal::new(0, ErrorCode::Unavailable))).map_err(Rejected)
    }

    /// Reads that follow include everything committed to the room before this call. Without it, they can be up to three seconds
    /// old during a network partition.
    pub async fn read_barrier(&self, room: RoomId) -> Result<(), Error> {
        self.node.reader().read_barrier(room).await
    }

    /// The committed events `from..=to`. Deleted messages are erased.
    pub async fn events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        self.node.reader().events(room, from, to).await
    }

    pub async fn room(&self, room: RoomId) -> Result<Option<View>, Error> {
        self.node.reader().view(room).await
    }

    pub async fn is_deleted(&self, room: RoomId) -> Result<bool, Error> {
        self.node.reader().is_deleted(room).await
    }

    /// The author of the room's current settings.
    pub async fn settings_author(&self, room: RoomId) -> Result<Option<UserId>, Error> {
        self.node.reader().settings_author(room).await
    }

    /// The role of each user, in the same order.
    pub async fn roles(&self, room: RoomId, users: &[UserId]) -> Result<Vec<Option<Role>>, Error> {
        self.node.reader().roles(room, users).await
    }

    /// A page of members, ordered by id.
    pub async fn members(&self, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<(UserId, Role)>, Error> {
        self.node.reader().members(room, after, limit).await
    }

    /// Checks that the user may perform the action in the room.
    pub async fn authorize(&self, user: UserId, room: RoomId, action: schema::authz::Action) -> Result<(), ErrorCode> {
        self.node.authorize(user, room, action).await
    }

    /// Whether every node of the cluster supports this build's features.
    pub fn is_upgraded(&self) -> bool {
        self.node.feature_level() >= FeatureLevel::CURRENT
    }

    /// Waits until every node of the cluster supports the level.
    pub async fn until_level(&self, level: FeatureLevel) {
        while self.node.feature_level() < level {
            tokio::time::sleep(LEVEL_POLL).await;
        }
    }

    pub(crate) fn slots(&self) -> u16 {
        self.node.reader().slots()
    }

    pub(crate) fn serves(&self, slot: SlotId) -> bool {
        self.node.reader().is_serving(slot)
    }

    /// The heads of the slot's rooms that have events not yet in history. `None` if this node does not serve the slot.
    pub(crate) fn unprojected_heads(&self, slot: SlotId) -> Option<Vec<(RoomId, u64)>> {
        self.node.reader().unprojected_heads(slot)
    }

    pub(crate) fn listen(&self, listener: Weak<dyn CommitListener>) {
        self.node.reader().commits().subscribe(listener);
    }
}
