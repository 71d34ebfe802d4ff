//! Lets a feature refuse events that a room would otherwise admit.
//!
//! The room consults the policy last, after duplicate detection and authorisation. A retry of an admitted request never reaches it.

use futures_util::future::BoxFuture;
use schema::access::ViewerBudget;
use schema::error::RequestError;
use schema::{ErrorCode, Event};

use super::state::State;
use crate::restrictions::{Load, RestrictionSource};

pub trait Policy: Send + Sync {
    /// Runs in the room's actor, so it must not block. After [`Ruling::Allow`] the event is submitted, but may still fail to commit.
    fn review(&self, candidate: &Candidate<'_>) -> Ruling;
}

/// An event that is about to be admitted.
pub struct Candidate<'a> {
    pub event: &'a Event,
    /// The room before the event.
    pub room: &'a State,
    /// Whether the sender moderates the room. `None` until the policy returns [`Ruling::NeedRole`].
    pub is_moderator: Option<bool>,
    /// If set, a denial is reviewed again once the node has confirmed that it owns the room, and must have no side effects yet.
    pub is_provisional: bool,
}

pub enum Ruling {
    Allow,
    Deny(RequestError),
    /// Review again with [`Candidate::is_moderator`] set. In a channel this reads the workspace.
    NeedRole,
    /// Review again when the future completes. The sender's later requests wait, and other users continue.
    Wait(BoxFuture<'static, Result<(), ErrorCode>>),
}

/// What the core consults, and how it hands back what only the actor can do.
pub(super) struct ReviewContext<'a> {
    pub source: Option<&'a dyn RestrictionSource>,
    pub policy: Option<&'a dyn Policy>,
    /// The budget that the `access_changed` event at this seq set.
    pub budget: &'a dyn Fn(u64) -> Result<Option<ViewerBudget>, Load>,
    /// The time since the room's activation, in microseconds.
    pub uptime_us: u64,
    /// Runs the future of a [`Ruling::Wait`] for the request with this token.
    pub spawn_load: &'a mut dyn FnMut(Load, u64),
}
