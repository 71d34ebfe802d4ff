//! Moderation: automatic rules, reports, sanctions, posting limits and user blocks.
//!
//! Settings belong to a *scope*: a workspace, or [`SERVER`]. Each node caches them, and `enforce` applies them inside the room.
//! Callers check permissions.

mod blocks;
mod bulk_delete;
mod cache;
mod dry_run;
mod enforce;
mod flags;
mod load_once;
mod reports;
mod restrictions;
pub mod rules;
mod scope;
mod settings;
mod streamed;
mod telemetry;
mod update;

use std::sync::Arc;

use schema::{ErrorCode, Event, RoomId};

pub use self::blocks::Blocks;
use self::enforce::Enforcer;
pub use self::reports::Reports;
pub use self::settings::Settings;
use crate::audit::Audit;
use crate::{Error, Host};

/// The scope that covers every room.
pub const SERVER: RoomId = RoomId::from_bytes([0; 16]);
const READ_EVENTS: u64 = 500;

#[derive(Clone)]
pub struct Moderation {
    host: Host,
    pub settings: Settings,
    pub reports: Reports,
    pub blocks: Blocks,
    _enforcer: Arc<Enforcer>,
}

impl Moderation {
    /// The node's rooms enforce moderation for as long as the result or a clone of it exists.
    pub fn start(host: &Host) -> Self {
        telemetry::register();
        let (settings, reports, blocks) = (Settings::new(host.clone()), Reports::new(host.clone()), Blocks::new(host.clone()));
        let flags = flags::start(host.clone(), reports.clone());
        let enforcer = Arc::new(Enforcer::new(host.clone(), settings.clone(), blocks.clone(), Audit::new(host.clone()), flags));
        host.set_policy(Arc::<Enforcer>::downgrade(&enforcer));
        Self { host: host.clone(), settings, reports, blocks, _enforcer: enforcer }
    }

    /// Reads up to `count` events below `before`, or from the head. Also returns the next `before` if older events exist.
    async fn events_before(&self, room: RoomId, before: Option<u64>, count: u64) -> Result<(Vec<Arc<Event>>, Option<u64>), Error> {
        let head = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?.head;
        let to = before.map_or(head, |before| head.min(before.saturating_sub(1)));
        let (from, mut events) = (to.saturating_sub(count) + 1, Vec::new());
        for start in (from..=to).step_by(READ_EVENTS as usize) {
            events.extend(self.host.events(room, start, to.min(start + READ_EVENTS - 1)).await?);
        }
        Ok((events, (from > 1).then_some(from)))
    }
}
