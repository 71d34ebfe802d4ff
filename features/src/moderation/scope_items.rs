//! A scope's sanctions and posting limits in memory. They change often, so a change is applied to them singly.

use std::collections::HashMap;
use std::hash::Hash;

use parking_lot::RwLock;
use schema::record::ModerationItem;
use schema::rest::{PostingLimits, Sanction, SanctionKind};
use schema::{RoomId, UserId};

/// Each item has the version of its row, because a change can arrive before or after a load has read that row.
type Versioned<K, V> = RwLock<HashMap<K, (u64, V)>>;

#[derive(Default)]
pub struct ScopeItems {
    limits: Versioned<RoomId, PostingLimits>,
    /// By user and by channel or group.
    sanctions: Versioned<(UserId, Option<RoomId>), Sanction>,
}

impl ScopeItems {
    pub fn set(&self, item: ModerationItem, version: u64) {
        match item {
            ModerationItem::Posting { channel, limits } => set_if_newer(&self.limits, channel, limits, version),
            ModerationItem::Sanction(sanction) => set_if_newer(&self.sanctions, (sanction.user, sanction.channel), sanction, version),
            ModerationItem::Rules(_) => {}
        }
    }

    pub fn heap_bytes(&self) -> usize {
        let sanctions = self.sanctions.read();
        let reasons: usize = sanctions.values().map(|(_, sanction)| sanction.reason.len()).sum();
        let limits = self.limits.read().capacity() * size_of::<(RoomId, u64, PostingLimits)>();
        size_of::<Self>() + limits + sanctions.capacity() * size_of::<(UserId, Option<RoomId>, u64, Sanction)>() + reasons
    }

    pub fn limits(&self, room: RoomId) -> Option<PostingLimits> {
        self.limits.read().get(&room).map(|(_, limits)| limits.clone()).filter(is_limiting)
    }

    /// Whether the user is banned from this room in particular, rather than from the whole scope.
    pub(crate) fn bans_from_room(&self, user: UserId, room: RoomId, now: u64) -> bool {
        let sanctions = self.sanctions.read();
        sanctions.get(&(user, Some(room))).is_some_and(|(_, sanction)| sanction.kind == SanctionKind::Ban && ends_at(sanction) > now)
    }

    /// The longest of the sanctions that apply to the user in the room.
    pub fn sanction(&self, user: UserId, room: RoomId, now: u64) -> Option<Sanction> {
        let sanctions = self.sanctions.read();
        let applicable = [None, Some(room)].into_iter().filter_map(|channel| Some(&sanctions.get(&(user, channel))?.1));
        applicable.filter(|sanction| ends_at(sanction) > now).max_by_key(|sanction| ends_at(sanction)).cloned()
    }

    pub(crate) fn active_sanctions(&self, now: u64) -> Vec<Sanction> {
        self.sanctions.read().values().map(|(_, sanction)| sanction).filter(|sanction| ends_at(sanction) > now).cloned().collect()
    }
}

fn set_if_newer<K: Eq + Hash, V>(items: &Versioned<K, V>, key: K, value: V, version: u64) {
    let mut items = items.write();
    if items.get(&key).is_none_or(|(known, _)| version > *known) {
        items.insert(key, (version, value));
    }
}

pub(crate) fn is_limiting(limits: &PostingLimits) -> bool {
    limits.announcement_only || limits.slow_mode_seconds > 0
}

pub fn ends_at(sanction: &Sanction) -> u64 {
    sanction.until.unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_version_wins_in_either_order() {
        let (user, room) = (UserId::from_bytes([1; 16]), RoomId::from_bytes([2; 16]));
        let ban = |until| {
            let sanction = Sanction { user, kind: SanctionKind::Ban, channel: Some(room), reason: String::new(), by: user, at: 1, until };
            ModerationItem::Sanction(sanction)
        };
        let (items, lifted) = (ScopeItems::default(), Some(0));
        for (until, version, is_banned) in [(lifted, 2, false), (None, 1, false), (None, 3, true), (lifted, 2, true), (lifted, 4, false)] {
            items.set(ban(until), version);
            assert_eq!((items.bans_from_room(user, room, 5), items.sanction(user, room, 5).is_some()), (is_banned, is_banned));
        }
    }
}
