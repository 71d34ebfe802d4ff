//! Lets a feature supply what a permission decision needs besides roles, and hide a user's presence.

use std::sync::{Arc, OnceLock, Weak};

use futures_util::future::BoxFuture;
use schema::authz::{Action, Denial, Denials, Impact, Restrictions};
use schema::error::RequestError;
use schema::{Cmid, ErrorCode, RoomId, UserId};

/// Brings data into memory. The caller asks again when it completes.
pub type Load = BoxFuture<'static, Result<(), ErrorCode>>;

/// Data that is invalidated as fast as it loads must not hold a request forever.
pub(crate) const LOADS_MAX: usize = 16;

/// An action that is about to be decided.
#[derive(Clone, Copy, Debug)]
pub struct Subject<'a> {
    pub user: UserId,
    pub room: RoomId,
    /// The room's workspace, or the room itself if it is one.
    pub workspace: Option<RoomId>,
    pub action: Action,
    /// The other user of a direct room.
    pub peer: Option<UserId>,
    /// The users whom the action adds to the room.
    pub added: &'a [UserId],
    /// The id of the command, if the action is one.
    pub cmid: Option<Cmid>,
}

/// Sent as `forbidden`, which every released client decodes and does not retry.
#[derive(Clone, Debug)]
pub struct Explanation {
    pub message: String,
    pub retry_after_ms: Option<u32>,
}

impl Explanation {
    pub fn into_error(self, denial: Denial) -> RequestError {
        RequestError { message: self.message, retry_after_ms: self.retry_after_ms, ..denial.into() }
    }
}

/// How much of a user's presence a viewer may not see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Concealed {
    Everything,
    /// Sharing only these rooms does not reveal it. Usually empty.
    Rooms(Vec<RoomId>),
}

/// Runs in room actors and under a presence lock, so no method may block.
pub trait RestrictionSource: Send + Sync {
    fn restrictions(&self, subject: &Subject<'_>) -> Result<Restrictions, Load>;

    /// What a decision asks for: the restrictions that can affect the action, and what the room's type denies.
    fn constraints(&self, subject: &Subject<'_>) -> Result<(Restrictions, Denials), Load> {
        let restrictions = if subject.action.impact() > Impact::Private { self.restrictions(subject)? } else { Restrictions::default() };
        Ok((restrictions, Denials::default()))
    }

    /// Describes a denial that a restriction caused. `is_final` is false if the same request will be decided again.
    fn explain(&self, subject: &Subject<'_>, denial: Denial, is_final: bool) -> Explanation;

    /// What the decision calls instead of [`Self::explain`]. A source overrides it to give a denial a more specific reason.
    fn refuse(&self, subject: &Subject<'_>, denial: Denial, is_final: bool) -> RequestError {
        self.explain(subject, denial, is_final).into_error(denial)
    }

    /// `None` if the answer is not in memory. The source then loads it and calls `Node::refresh_presence`, as it does after every change.
    fn concealed(&self, user: UserId, viewer: UserId) -> Option<Concealed>;

    /// `None` if [`Self::concealed`] can already answer for all these users.
    fn load_concealed(&self, users: &[UserId]) -> Option<Load>;

    /// Whether [`Self::is_presence_open`] can be true. The answer must not change while the node runs.
    fn has_open_presence(&self) -> bool {
        false
    }

    /// Whether the viewer sees the user's presence even without a shared room. `None` as for [`Self::concealed`], until
    /// [`Self::load_concealed`] has loaded both users.
    fn is_presence_open(&self, _user: UserId, _viewer: UserId) -> Option<bool> {
        Some(false)
    }

    /// Whether any user may have rooms in [`Concealed::Rooms`]. It spares receipts a look-up per user.
    fn conceals_rooms(&self) -> bool;

    /// Whether the room's online count would reveal a concealed member. `None` until it is loaded; the caller asks again later.
    fn hides_online_count(&self, room: RoomId) -> Option<bool>;

    /// Whether any user may be a customer, that is, denied the directory. The answer must not change while the node runs.
    fn has_customers(&self) -> bool {
        false
    }

    /// Whether the user is a customer, from memory.
    fn is_customer(&self, _user: UserId) -> Result<bool, Load> {
        Ok(false)
    }

    /// The workspaces among `rooms` if the user is a customer, and otherwise none.
    fn customer_workspaces(&self, _user: UserId, _rooms: Vec<RoomId>) -> BoxFuture<'static, Result<Vec<RoomId>, store::Error>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// The direct rooms that the user has declined, and is still in because nobody can leave one.
    fn declined_rooms(&self, _user: UserId) -> BoxFuture<'_, Result<Vec<RoomId>, ErrorCode>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

/// The node's source, shared by its services. It is weak, because the source holds the node.
#[derive(Clone, Default)]
pub(crate) struct SharedSource(Arc<OnceLock<Weak<dyn RestrictionSource>>>);

impl SharedSource {
    pub fn set(&self, source: Weak<dyn RestrictionSource>) {
        let _ = self.0.set(source);
    }

    pub fn get(&self) -> Option<Arc<dyn RestrictionSource>> {
        self.0.get()?.upgrade()
    }
}
