//! Lets a feature refuse events that a room would otherwise admit.
//!
//! The room consults the policy last, after duplicate detection and authorisation. A retry of an admitted request never reaches it.

use futures_util::future::BoxFuture;
use schema::access::ViewerBudget;
use schema::refusal::RequestError;
use schema::server::Refusal;
use schema::{ErrorCode, Event};

use super::state::State;
use crate::error::Refused;
pub use crate::restrictions::Explanation as Denial;
use crate::restrictions::{Load, RestrictionSource};

/// Stands for a [`Ruling::Deny`] in the core's outcome.
pub(super) const DENIED: Refused = Refused { code: ErrorCode::Forbidden, reason: "refused by moderation" };

pub trait Policy: Send + Sync {
    /// Runs in the room's actor, so it must not block. After [`Review::Allow`] the event is submitted, but may still fail to commit.
    fn review(&self, candidate: &Candidate<'_>) -> Review;

    /// What the room calls. A policy overrides it to give its denials a reason.
    fn rule(&self, candidate: &Candidate<'_>) -> Ruling {
        match self.review(candidate) {
            Review::Allow => Ruling::Allow,
            Review::Deny(Denial { message, retry_after_ms }) => {
                Ruling::Deny(Refusal { id: 0, code: DENIED.code, message, retry_after_ms }.into())
            }
            Review::NeedRole => Ruling::NeedRole,
            Review::Wait(work) => Ruling::Wait(work),
        }
    }
}

/// An event that is about to be admitted.
pub struct Candidate<'a> {
    pub event: &'a Event,
    /// The room before the event.
    pub room: &'a State,
    /// Whether the sender moderates the room. `None` until the policy returns [`Review::NeedRole`].
    pub is_moderator: Option<bool>,
    /// If set, a denial is reviewed again once the node has confirmed that it owns the room, and must have no side effects yet.
    pub is_provisional: bool,
}

pub enum Review {
    Allow,
    Deny(Denial),
    /// Review again with [`Candidate::is_moderator`] set. In a channel this reads the workspace.
    NeedRole,
    /// Review again when the future completes. The sender's later requests wait, and other users continue.
    Wait(BoxFuture<'static, Result<(), ErrorCode>>),
}

/// A [`Review`] whose denial is a whole error.
pub enum Ruling {
    Allow,
    Deny(RequestError),
    NeedRole,
    Wait(BoxFuture<'static, Result<(), ErrorCode>>),
}

impl From<Ruling> for Review {
    fn from(ruling: Ruling) -> Self {
        match ruling {
            Ruling::Allow => Self::Allow,
            Ruling::Deny(RequestError { message, retry_after_ms, .. }) => Self::Deny(Denial { message, retry_after_ms }),
            Ruling::NeedRole => Self::NeedRole,
            Ruling::Wait(work) => Self::Wait(work),
        }
    }
}

/// What the core consults, and how it hands back what only the actor can do.
pub(super) struct ReviewContext<'a> {
    pub source: Option<&'a dyn RestrictionSource>,
    pub policy: Option<&'a dyn Policy>,
    /// The budget that the `access_changed` event at this seq set.
    pub budget: &'a dyn Fn(u64) -> Result<Option<ViewerBudget>, Load>,
    /// The time since the room's activation, in microseconds.
    pub uptime_us: u64,
    /// Attaches a denial to the responses of a request and of the retries that wait with it, or runs a future for the request.
    pub apply: &'a mut dyn FnMut(Ruling, u64, &[u64]),
}
