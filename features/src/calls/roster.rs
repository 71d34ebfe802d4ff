//! Pure. Who is in a call, and when it is over.

use schema::error::{Reason, RequestError};
use schema::id::PeerId;
use schema::rest::{Call, CallOutcome, CallParticipant, CallTransport};
use schema::{ErrorCode, UserId};

/// In a mesh, each participant uploads its media once per other participant.
pub(crate) const MESH_MAX: usize = 4;
/// Every change sends the whole roster to the room. Viewers are not on it.
pub const PARTICIPANTS_MAX: usize = 200;

pub fn user_of(call: &Call, peer: PeerId) -> Option<UserId> {
    call.participants.iter().find(|participant| participant.peer == peer).map(|participant| participant.user)
}

/// Adds the device in place of the user's earlier one. A mesh that overflows moves to LiveKit.
pub fn join(mut call: Call, user: UserId, peer: PeerId, has_livekit: bool, now: u64) -> Result<Call, RequestError> {
    match user_of(&call, peer) {
        Some(owner) if owner == user => return Ok(call),
        Some(_) => return Err(RequestError::new(ErrorCode::BadRequest, "field `peer`: another participant uses this id")),
        None => {}
    }
    call.participants.retain(|participant| participant.user != user || participant.encoder);
    let (limit, reason) = if has_livekit { (PARTICIPANTS_MAX, Reason::CallFull) } else { (MESH_MAX, Reason::CallNeedsLivekit) };
    if call.participants.len() >= limit {
        return Err(reason.into());
    }
    call.participants.push(CallParticipant { user, peer, encoder: false });
    if call.participants.len() > MESH_MAX {
        call.transport = CallTransport::Livekit;
    }
    call.ringing.retain(|other| *other != user);
    call.declined.retain(|other| *other != user);
    if user != call.started_by {
        call.answered_at.get_or_insert(now);
    }
    Ok(call)
}

pub fn decline(call: &mut Call, user: UserId) {
    if call.ringing.contains(&user) {
        call.ringing.retain(|other| *other != user);
        call.declined.push(user);
    }
}

/// Whether the user has answered or declined.
pub fn has_responded(call: &Call, user: UserId) -> bool {
    call.declined.contains(&user) || call.participants.iter().any(|participant| participant.user == user)
}

/// The outcome and duration, if the call is over. `was_ringing` is who rang before the latest change.
pub fn ending(call: &Call, was_ringing: &[UserId], alive_at: u64) -> Option<(CallOutcome, u64)> {
    match call.answered_at {
        Some(answered_at) => call.participants.is_empty().then_some((CallOutcome::Completed, alive_at.saturating_sub(answered_at))),
        None if !call.participants.is_empty() && !call.ringing.is_empty() => None,
        None if was_ringing.iter().all(|user| call.declined.contains(user)) => Some((CallOutcome::Declined, 0)),
        None => Some((CallOutcome::Missed, 0)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_for_a_full_call_states_the_limit() {
        assert!(Reason::CallFull.message().contains(&format!(" {PARTICIPANTS_MAX} participants")));
        assert!(Reason::CallNeedsLivekit.message().contains(&format!(" {MESH_MAX} participants")));
    }
}
