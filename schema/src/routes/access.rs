//! Who may call a route. Every route declares it, and the router enforces it before the handler runs.

use crate::authz::Action;
use crate::rest::ApiScope;

/// A route's callers, and the action that they perform. A user is also one as whom an API key acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Anybody. The request may carry a credential of its own, such as a password or a signed link.
    Public,
    /// Any user. The handler must change only that user's data, and return only what that user may see.
    User,
    /// Any user, to publish something outside a room. The handler must apply sanctions and content rules.
    Publish,
    /// A user who may perform the action in the path's `{room}`. The router decides.
    Room(Action),
    /// Like `Room`, but the router only authenticates, and the room or the function that the handler calls must decide.
    ///
    /// For commands, whose retries must succeed after a right is lost, for actions that depend on the body, and for frequent reads.
    Delegated(Action),
    /// A user, or an API key with the `moderation` scope. The handler must check that the caller moderates the scope.
    Moderator,
    /// A user, or an API key with this scope. The handler must decide for the user.
    UserOrKey(ApiScope),
    /// A server administrator.
    Admin,
    /// A server administrator, or an API key with this scope.
    Operator(ApiScope),
    /// An API key with this scope.
    Key(ApiScope),
}
