//! Calls and live streams. Media never passes through Hubbub: it flows between the participants, or through LiveKit.
//!
//! A room's owner node serves its call. The roster is one conditional row, so a new owner continues the call; heartbeats stay in
//! memory. `roster` decides, `room` stores and announces, and `supervisor` handles time-outs and lost access.

mod access;
mod history;
mod ice;
mod join;
mod livekit;
mod requests;
mod room;
mod roster;
mod running;
mod supervisor;
mod watchdog;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::FutureExt;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::{RoomId, UserId};
use tokio::task::JoinSet;

pub use self::ice::{Ice, Relays};
pub use self::livekit::LiveKit;
pub use self::requests::Request;
use crate::moderation::Moderation;
use crate::notify::Notifier;
use crate::{Host, jobs};

pub struct Config {
    pub ice: Ice,
    pub livekit: Option<LiveKit>,
    pub ring_time: Duration,
    pub participant_timeout: Duration,
}

pub struct Calls {
    host: Host,
    config: Config,
    relays: Relays,
    moderation: Moderation,
    notifier: Arc<Notifier>,
    jobs: jobs::Queue,
    /// An entry lives as long as a request or its supervisor holds it.
    rooms: Mutex<HashMap<RoomId, Weak<tokio::sync::Mutex<room::RoomCall>>>>,
    /// The number of calls started, by user and minute.
    starts: Cache<(UserId, u64), u32>,
}

impl Calls {
    pub fn start(
        host: Host,
        moderation: Moderation,
        notifier: Arc<Notifier>,
        config: Config,
        relays: Relays,
        tasks: &mut JoinSet<()>,
    ) -> Arc<Self> {
        let jobs = jobs::Queue::new(host.clone(), "calls");
        let calls =
            Arc::new(Self { host, config, relays, moderation, notifier, jobs, rooms: Mutex::default(), starts: Cache::new(10_000) });
        calls.host.serve(&calls);
        tasks.spawn(jobs::run(calls.jobs.clone(), watchdog::Watchdog(calls.clone())).boxed());
        calls
    }

    /// Runs the request on the room's owner node.
    pub async fn request(&self, user: UserId, room: RoomId, request: Request) -> Result<serde_json::Value, RequestError> {
        self.host.rpc::<Self>(user, room, &request).await
    }

    /// The HTTP origins that browsers must be allowed to connect to: the media server's own, and then any wildcard for its regions.
    pub fn media_origins(&self) -> Vec<String> {
        self.config.livekit.as_ref().map(LiveKit::origins).unwrap_or_default()
    }
}
