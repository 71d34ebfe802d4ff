//! Pure. What the rules look up among a request's fetched facts. A missing fact is an error that names it.

use schema::authz::Workspace;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};

use super::core::{Fact, Facts, Need};
use super::rules::{Check, Verdict, refuse};
use super::state::State;

pub fn workspace(facts: &Facts, workspace: RoomId, user: UserId) -> Check<(Workspace, bool)> {
    let known = facts.iter().find_map(|fact| match fact {
        Fact::Workspace { access, is_workspace } => Some((*access, *is_workspace)),
        _ => None,
    });
    known.ok_or(Verdict::Need(Need::Workspace { workspace, user }))
}

/// Added users must have accounts, or a mistyped ID would stay a member for ever. Workspace members need no such check.
pub(crate) fn require_accounts(facts: &Facts, users: &[UserId], reason: &'static str) -> Check<()> {
    if users.is_empty() {
        return Ok(());
    }
    match facts.iter().find_map(|fact| match fact {
        Fact::Accounts { users: queried, known } if queried == users => Some(*known),
        _ => None,
    }) {
        Some(true) => Ok(()),
        Some(false) => refuse(RequestError::new(ErrorCode::NotFound, reason)),
        None => Err(Verdict::Need(Need::Accounts { users: users.to_vec() })),
    }
}

/// Errors: `not_found` if a user is not in the workspace, or the fact that must be fetched first.
pub(crate) fn require_workspace_members(facts: &Facts, workspace: RoomId, users: Vec<UserId>) -> Check<()> {
    match facts.iter().find_map(|fact| match fact {
        Fact::WorkspaceMembers { workspace: id, users: queried, are_members } if *id == workspace && *queried == users => {
            Some(*are_members)
        }
        _ => None,
    }) {
        Some(true) => Ok(()),
        Some(false) => refuse(RequestError::new(ErrorCode::NotFound, "the user is not a member of the channel's workspace")),
        None => Err(Verdict::Need(Need::WorkspaceMembers { workspace, users })),
    }
}

/// The author of the message at `target`. Errors: `not_found` if there is no such message or it is deleted.
pub(crate) fn message_author(state: &State, facts: &Facts, target: u64) -> Check<UserId> {
    if target == 0 || target > state.head {
        return refuse(ErrorCode::NotFound);
    }
    if state.is_deleted(target) {
        return refuse(ErrorCode::NotFound);
    }
    if let Some(event) = state.recent(target) {
        return if event.body.is_message() { Ok(event.user) } else { refuse(ErrorCode::NotFound) };
    }
    match facts.iter().find_map(|fact| match fact {
        Fact::Target { seq, author, .. } if *seq == target => Some(*author),
        _ => None,
    }) {
        Some(Some(author)) => Ok(author),
        Some(None) => refuse(ErrorCode::NotFound),
        None => Err(Verdict::Need(Need::Target { seq: target })),
    }
}

/// Whether the message at `target` is silent. `message_author` must have succeeded for it.
pub fn is_silent_message(state: &State, facts: &Facts, target: u64) -> bool {
    let is_fetched = |fact: &Fact| matches!(fact, Fact::Target { seq, is_silent: true, .. } if *seq == target);
    state.recent(target).is_some_and(|event| event.is_silent_message()) || facts.iter().any(is_fetched)
}
