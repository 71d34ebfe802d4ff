//! Slash commands, answered by an HTTP endpoint or by code in the server.

mod invite;
mod me;
mod remote;
mod shrug;

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use schema::authz::Action;
use schema::content::Thread;
use schema::error::RequestError;
use schema::rest::SlashCommand;
use schema::{Cmid, ErrorCode, RoomId, UserId, limits};

pub use invite::Invite;
pub use me::Me;
pub use shrug::Shrug;

use crate::integrations::Registry;
use crate::outbound::Outbound;
use crate::server_api::AppData;

/// A command that runs in the server. Every node must register the same ones at start-up.
pub trait BuiltIn: Send + Sync + 'static {
    fn describe(&self) -> SlashCommand;

    /// The caller is known to be allowed to post in the room. Long work should return at once and post its result later.
    fn run(&self, invocation: Invocation) -> BoxFuture<'_, Result<Reply, RequestError>>;
}

pub struct Invocation {
    /// The same when the caller retries with the same idempotency key.
    pub id: Cmid,
    pub user: UserId,
    pub room: RoomId,
    pub thread: Option<Thread>,
    /// Everything after the command's name.
    pub text: String,
}

pub enum Reply {
    None,
    /// Shown to the caller and not stored.
    Private(String),
    /// Posted to the room.
    Public {
        author: UserId,
        text: String,
    },
}

#[derive(Clone)]
pub struct Commands {
    registry: Registry,
    outbound: Outbound,
    data: AppData,
    built_in: Arc<RwLock<BTreeMap<String, Arc<dyn BuiltIn>>>>,
}

impl Commands {
    pub fn new(registry: Registry, outbound: Outbound, data: AppData) -> Self {
        Self { registry, outbound, data, built_in: Arc::default() }
    }

    /// A remote command of the same name takes precedence, so that an upgrade never replaces one.
    pub fn register(&self, command: Arc<dyn BuiltIn>) {
        self.built_in.write().insert(command.describe().name, command);
    }

    /// Ordered by name.
    pub fn list(&self) -> Vec<SlashCommand> {
        let mut all: BTreeMap<_, _> = self.built_in.read().iter().map(|(name, command)| (name.clone(), command.describe())).collect();
        for remote in self.remote() {
            all.insert(remote.name.clone(), SlashCommand { name: remote.name, description: remote.description, usage: remote.usage });
        }
        all.into_values().collect()
    }

    pub async fn run(&self, name: &str, invocation: Invocation) -> Result<Reply, RequestError> {
        self.registry.host.permit(invocation.user, invocation.room, Action::RunCommand).await?;
        if invocation.text.len() > limits::TEXT_BYTES_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, "field `text`: exceeds `text_bytes_max`"));
        }
        let name = name.trim_start_matches('/').to_lowercase();
        let snapshot = self.registry.current();
        let remote = snapshot.commands.iter().find(|record| record.command.name == name);
        let built_in = self.built_in.read().get(&name).cloned();
        match (remote, built_in) {
            (Some(record), _) => self.call(record, invocation).await,
            (None, Some(command)) => command.run(invocation).await,
            (None, None) => Err(RequestError::new(ErrorCode::NotFound, "field `command`: no such command")),
        }
    }
}
