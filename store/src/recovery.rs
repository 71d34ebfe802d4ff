//! What the repairs of a store or a room and the resumption of a rolled-back store share: the row that halts an installation, and the
//! events that replace lost ones, because a room's seqs must have no gaps.

use schema::event::Member;
use schema::limits::CREATE_MEMBERS_MAX;
use schema::record::{Key, RoomHead, Table};
use schema::{Cmid, Event, EventBody, InstallationId, Role, RoomId, RoomKind, RoomSettings, UserId};
use uuid::Uuid;

/// While this row exists, no node of the installation takes a slot over. Its value is the reason, as text, and its stamp is 1.
///
/// It is never deleted: a new installation ID has another key. It is stored with the watermarks, which are unencrypted and cheap to read.
pub fn halt_key(installation: InstallationId) -> Key {
    Key::new(Table::Watermarks, &[b"halt", installation.as_bytes()], &[])
}

tokio::task_local! {
    static ALL_REPLICAS: ();
}

/// Runs `work` so that its reads of records need the response of every replica, and not of a quorum. The database then also copies those
/// rows to the replicas that lack them. It applies through all decorators, but not to spawned tasks.
pub async fn on_all_replicas<F: Future>(work: F) -> F::Output {
    ALL_REPLICAS.scope((), work).await
}

pub(crate) fn reads_all_replicas() -> bool {
    ALL_REPLICAS.try_with(|()| ()).is_ok()
}

/// Consecutive seqs of one room whose events were replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct LostEvents {
    pub room: RoomId,
    pub first: u64,
    pub last: u64,
}

/// The newest known event of a room. The default precedes the room's first event.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    pub seq: u64,
    pub ordinal: u64,
    /// 0 if it is unknown.
    pub at: u64,
}

impl From<&Event> for Position {
    fn from(event: &Event) -> Self {
        Self { seq: event.seq, ordinal: event.ordinal, at: event.at }
    }
}

impl From<&RoomHead> for Position {
    fn from(row: &RoomHead) -> Self {
        Self { seq: row.head, ordinal: row.ordinal, at: row.at }
    }
}

impl Position {
    /// Whether [`Self::replace_next`] needs the installation's users.
    pub(crate) fn needs_users(self, room: RoomId) -> bool {
        self.seq == 0 && room.is_direct()
    }

    /// Returns a replacement for the lost event after this one, and adds it to `lost`. `later` holds surviving events of the room, in
    /// order, and must not be empty.
    pub fn replace_next(self, later: &[Event], users: &[UserId], lost: &mut Vec<LostEvents>) -> Event {
        let next = &later[0];
        let room = next.room;
        let seq = self.seq + 1;
        match lost.last_mut() {
            Some(range) if range.room == room && range.last == self.seq => range.last = seq,
            _ => lost.push(LostEvents { room, first: seq, last: seq }),
        }
        let ordinal_max = next.ordinal.saturating_sub(u64::from(next.body.is_message()));
        let ordinal = if seq == 1 { 0 } else { ordinal_max.clamp(self.ordinal, self.ordinal + 1) };
        let at = if self.at == 0 { next.at.saturating_sub(next.seq - seq) } else { self.at + u64::from(self.at < next.at) };
        let body = if seq == 1 { creation(room, later, users) } else { EventBody::Erased };
        Event { room, seq, ordinal, at, user: UserId::SYSTEM, cmid: Cmid(Uuid::now_v7()), body }
    }
}

/// A direct room's ID reveals its users. Any other room becomes a group of the users who are known to have written in it.
pub fn creation(room: RoomId, later: &[Event], users: &[UserId]) -> EventBody {
    let mut authors: Vec<UserId> = Vec::new();
    for event in later {
        if event.user != UserId::SYSTEM && authors.len() < CREATE_MEMBERS_MAX && !authors.contains(&event.user) {
            authors.push(event.user);
        }
    }
    if let Some(author) = authors.first().copied()
        && let Some(peer) = users.iter().copied().find(|peer| RoomId::direct(author, *peer) == room)
    {
        let mut members = vec![Member { user: author, role: Role::Owner }, Member { user: peer, role: Role::Owner }];
        members.dedup();
        return EventBody::Created { kind: RoomKind::Direct, settings: RoomSettings::default(), members };
    }
    let roles = [Role::Owner].into_iter().chain(std::iter::repeat(Role::Member));
    let members = authors.into_iter().zip(roles).map(|(user, role)| Member { user, role }).collect();
    let settings = RoomSettings { name: "Recovered room".into(), ..RoomSettings::default() };
    EventBody::Created { kind: RoomKind::Group, settings, members }
}
