//! Pure. The released permission decision, which knows only roles.

use crate::authz::{Action, Context, Denial, Facts, Principal, decide};
use crate::{ErrorCode, RoomKind};

/// Decides by roles alone.
#[deprecated(since = "0.3.0", note = "it ignores sanctions, blocks and posting limits; use `decide`, or `permit` on `Node` or `Host`")]
pub fn authorize(principal: Principal, action: Action, context: &Context) -> Result<(), ErrorCode> {
    let facts = Facts { has_peer: context.kind == Some(RoomKind::Direct), ..Facts::of(*context) };
    decide(principal, action, &facts).map_err(Denial::code)
}
