//! Moderation: automatic rules, reports, sanctions, posting limits and user blocks.
//!
//! Settings belong to a *scope*: a workspace, or [`SERVER`]. Each node caches them. `restrictions` supplies them to the permission decision,
//! and `enforce` applies content rules and consent inside the room. Callers check permissions.
//!
//! A workspace's scope covers its channels, and its tenant's groups and direct rooms. A sanction or posting limit for a single room is
//! stored in the channel's workspace, or in the server scope if the room is a group.

mod admission;
mod affiliations;
mod alerts;
mod audit_names;
mod blocks;
mod bulk_delete;
mod carryover;
mod dry_run;
mod enforce;
mod evidence;
mod flags;
mod published;
mod report_queue;
mod reports;
mod requests;
mod restrictions;
mod room_limits;
pub mod room_types;
pub mod rules;
mod scope;
mod scope_items;
mod settings;
mod slow_mode;
mod telemetry;
mod viewer_bans;

use std::sync::Arc;

use schema::error::RequestError;
use schema::{ErrorCode, Event, RoomId};

pub use self::audit_names::AuditNames;
pub use self::blocks::Blocks;
use self::enforce::Enforcer;
pub use self::flags::Flags;
pub use self::reports::Reported;
pub use self::reports::Reports;
pub use self::requests::waive_request;
use self::room_types::RoomTypes;
pub use self::settings::Settings;
use self::slow_mode::SlowMode;
use crate::Host;
use crate::audit::Audit;
pub use crate::platform::SERVER;
use crate::tenants::Tenants;

#[derive(Clone)]
pub struct Moderation {
    pub(crate) host: Host,
    pub settings: Settings,
    pub reports: Reports,
    pub flags: Flags,
    pub blocks: Blocks,
    pub tenants: Tenants,
    pub room_types: RoomTypes,
    enforcer: Arc<Enforcer>,
    /// The host serves it for as long as it exists.
    _slow_mode: Arc<SlowMode>,
}

impl Moderation {
    /// The node's rooms enforce moderation for as long as the result or a clone of it exists.
    pub fn start(host: &Host) -> Self {
        Self::start_with(host, Tenants::new(host.clone()))
    }

    /// Like `start`. The rooms also enforce the policy of `tenants`.
    pub fn start_with(host: &Host, tenants: Tenants) -> Self {
        telemetry::register();
        let settings = Settings::new(host.clone());
        let reports = Reports::new(host.clone());
        let blocks = Blocks::with_open_presence(host.clone(), tenants.has_open_presence);
        let flags = Flags::start(host.clone(), reports.clone());
        let enforcer = Arc::new(Enforcer::new(
            host.clone(),
            settings.clone(),
            blocks.clone(),
            Audit::new(host.clone()),
            flags.clone(),
            tenants.clone(),
        ));
        host.set_policy(Arc::<Enforcer>::downgrade(&enforcer));
        host.set_restriction_source(Arc::<Enforcer>::downgrade(&enforcer));
        let room_types = enforcer.room_types.clone();
        let slow_mode = SlowMode::start(host, enforcer.clone());
        Self { host: host.clone(), settings, reports, flags, blocks, tenants, room_types, enforcer, _slow_mode: slow_mode }
    }

    /// Reads up to `count` events below `before`, or from the head. Also returns the next `before` if older events exist.
    async fn events_before(&self, room: RoomId, before: Option<u64>, count: u64) -> Result<(Vec<Arc<Event>>, Option<u64>), RequestError> {
        let head = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?.head;
        let to = before.map_or(head, |before| head.min(before.saturating_sub(1)));
        let from = to.saturating_sub(count) + 1;
        Ok((self.host.all_events_unchecked(room, from, to).await?, (from > 1).then_some(from)))
    }
}
