//! Pure. The membership changes that this node recently forwarded to other nodes, by user.
//!
//! A room owner's acknowledgement can overtake its notification to the session owner, because they use different links. A lookup on the
//! node that forwarded the request therefore also asks the room's owner.

use std::collections::HashMap;

use schema::client::RoomCommand;
use schema::{SlotId, UserId};

use super::directory::shrink_if_sparse;

/// Longer than a request waits for its response (5 s) plus the time in which a stalled link is closed (3 s).
const TTL_MS: u64 = 10_000;

/// Each slot with the time at which it expires.
#[derive(Debug, Default)]
pub(crate) struct ForwardedChanges(HashMap<UserId, Vec<(SlotId, u64)>>);

/// The users whose membership a request of `sender` can change.
pub(crate) fn affected_users(sender: UserId, command: &RoomCommand) -> Vec<UserId> {
    match command {
        RoomCommand::Join | RoomCommand::Leave => vec![sender],
        RoomCommand::Invite { user } | RoomCommand::Kick { user } | RoomCommand::Role { user, .. } => vec![*user],
        RoomCommand::Create { members, .. } => members.iter().copied().chain([sender]).collect(),
        RoomCommand::Post { .. }
        | RoomCommand::PostMessage(_)
        | RoomCommand::Edit { .. }
        | RoomCommand::EditEncrypted { .. }
        | RoomCommand::EditCustom { .. }
        | RoomCommand::UpdateSettings(_)
        | RoomCommand::Delete { .. }
        | RoomCommand::React { .. }
        | RoomCommand::Pin { .. }
        | RoomCommand::Settings { .. }
        | RoomCommand::SetAccess(_)
        | RoomCommand::ExpireMessage { .. }
        | RoomCommand::ImportEdit { .. }
        | RoomCommand::ImportReaction { .. }
        | RoomCommand::DropHistory { .. }
        | RoomCommand::DeleteRoom
        | RoomCommand::EnableEncryption
        | RoomCommand::AnnounceDevices { .. } => Vec::new(),
    }
}

impl ForwardedChanges {
    pub fn record(&mut self, user: UserId, slot: SlotId, now_ms: u64) {
        let slots = self.0.entry(user).or_default();
        slots.retain(|(other, _)| *other != slot);
        slots.push((slot, now_ms + TTL_MS));
    }

    pub fn slots_of(&self, user: UserId) -> Vec<SlotId> {
        self.0.get(&user).into_iter().flatten().map(|(slot, _)| *slot).collect()
    }

    pub fn expire(&mut self, now_ms: u64) {
        self.0.retain(|_, slots| {
            slots.retain(|(_, until_ms)| *until_ms > now_ms);
            !slots.is_empty()
        });
        shrink_if_sparse(&mut self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_is_listed_once_until_its_last_change_expires() {
        let (mut changes, user) = (ForwardedChanges::default(), UserId::default());
        for (slot, now_ms) in [(1, 0), (2, 0), (1, 5)] {
            changes.record(user, SlotId(slot), now_ms);
        }
        assert_eq!(changes.slots_of(user), [SlotId(2), SlotId(1)]);
        changes.expire(TTL_MS);
        assert_eq!(changes.slots_of(user), [SlotId(1)]);
        changes.expire(TTL_MS + 5);
        assert!(changes.0.is_empty());
    }
}
