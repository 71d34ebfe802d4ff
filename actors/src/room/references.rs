//! Pure. Lets an imported post name its thread's root or quoted message before that has a seq, so that one commit can hold both.
//!
//! A reference takes the place of the seq and is made from the target's cmid. It exceeds every head, so a room that cannot resolve it
//! refuses the post.

use schema::Cmid;
use schema::client::RoomCommand;

use super::state::State;

const MARK: u64 = 1 << 63;

/// The cmid must end in a hash, as those of imports do.
pub fn reference_to(cmid: Cmid) -> u64 {
    MARK | cmid.0.as_u64_pair().1
}

/// Replaces the references that `seq_of` knows. Returns whether none remains.
pub fn resolve_references(command: &mut RoomCommand, mut seq_of: impl FnMut(u64) -> Option<u64>) -> bool {
    let targets = match command {
        RoomCommand::Post { reply, origin: Some(_), .. } => [reply.as_mut(), None],
        RoomCommand::PostMessage(message) if message.origin.is_some() => {
            let message = &mut **message;
            [message.reply.as_mut(), message.thread.as_mut().map(|thread| &mut thread.root)]
        }
        _ => return true,
    };
    let mut is_resolved = true;
    for target in targets.into_iter().flatten().filter(|target| **target >= MARK) {
        match seq_of(*target) {
            Some(seq) => *target = seq,
            None => is_resolved = false,
        }
    }
    is_resolved
}

/// Resolves references to the messages that the room has indexed, admitted or applied.
pub(super) fn resolve(state: &State, command: &mut RoomCommand) {
    resolve_references(command, |reference| state.imported().find(|(_, cmid)| reference_to(*cmid) == reference).map(|(seq, _)| seq));
}
