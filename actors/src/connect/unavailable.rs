//! Decides when an initial sync stops waiting for a room, and describes such a room without its owner.
//!
//! A wait is cut short only on evidence of a fault, or at a deadline. Deferring a room that is merely slow adds reads to an overloaded cluster.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use parking_lot::Mutex;
use schema::peer::{ReadMarker, SessionRoom};
use schema::record::MemberRow;
use schema::{Role, RoomId, RoomKind, SlotId, UserId};
use store::RecordsExt;

use super::Connector;
use crate::delivery::subscribers::Omission;
use crate::history::View;
use crate::routing::STALL_SECONDS;

/// Waits are counted in steps, so that a pause of this process does not make a room look unavailable.
const STEP: Duration = Duration::from_millis(250);
/// The steps before a room without a serving owner is given up.
const STEPS: u32 = 4;
/// The same, once another slot of that owner has proved unavailable.
const STEPS_AFTER_FAILURE: u32 = 1;
/// The steps in which the store must confirm a room that this node serves.
const STEPS_BEFORE_REFUSAL: u32 = 12;

/// The slots that one initial sync has found unavailable, with their owners.
#[derive(Default)]
pub(super) struct UnavailableSlots(Mutex<Vec<(SlotId, Option<NodeId>)>>);

impl UnavailableSlots {
    /// Runs `work`, which needs the room's owner. Returns `None` if the room is unavailable.
    pub async fn attempt<T>(
        &self,
        ctx: &Connector,
        room: RoomId,
        omission: Option<Omission>,
        work: Pin<&mut impl Future<Output = Result<T, store::Error>>>,
    ) -> Result<Option<T>, store::Error> {
        if omission.is_some_and(|omission| omission != Omission::Refused) {
            return Ok(None);
        }
        tokio::select! {
            biased;
            result = work => match result {
                Err(store::Error::Unknown(_)) if may_defer(ctx, room) => {}
                result => return result.map(Some),
            },
            () = self.wait_until_unavailable(ctx, room, omission.is_some()), if ctx.env.peers.is_clustered() => {}
        }
        if !may_defer(ctx, room) {
            return Err(store::Error::Unknown("the store has not confirmed that this node owns the room".into()));
        }
        let placement = (ctx.reader.slot(room), ctx.reader.owner(room));
        let mut slots = self.0.lock();
        if !slots.contains(&placement) {
            slots.push(placement);
        }
        Ok(None)
    }

    async fn wait_until_unavailable(&self, ctx: &Connector, room: RoomId, is_refused: bool) {
        loop {
            let slot = ctx.reader.slot(room);
            let owner = ctx.reader.owner(room);
            let is_owner_lost = owner.is_some_and(|owner| ctx.env.peers.unreachable_seconds(owner) >= STALL_SECONDS);
            if is_owner_lost || (self.0.lock().contains(&(slot, owner)) && may_defer(ctx, room)) {
                return;
            }
            let has_owner_failed = self.0.lock().iter().any(|(_, other)| *other == owner);
            wait(if has_owner_failed { STEPS_AFTER_FAILURE } else { STEPS }).await;
            if !may_defer(ctx, room) {
                // Boxed, because few joins get this far.
                tokio::select! {
                    biased;
                    Ok(_) = Box::pin(ctx.reader.tail_outline(room)) => {}
                    () = wait(STEPS_BEFORE_REFUSAL) => return,
                }
            } else if is_refused || ctx.reader.owner(room).is_none_or(|owner| !ctx.env.peers.linked_nodes().contains(&owner)) {
                return;
            }
        }
    }
}

async fn wait(steps: u32) {
    for _ in 0..steps {
        tokio::time::sleep(STEP).await;
    }
}

/// If a room that this node serves fails, this node lacks its store, and the client is better off elsewhere.
fn may_defer(ctx: &Connector, room: RoomId) -> bool {
    ctx.env.peers.is_clustered() && !ctx.reader.is_room_caught_up(room)
}

/// The room as this node last saw it, or else as the store has it. The view is blank unless that state is the user's to see.
pub(super) async fn last_known_view(ctx: &Connector, user: UserId, session_room: &SessionRoom) -> Result<View, store::Error> {
    let room = session_room.room;
    let since = session_room.since;
    let is_visible = |view: &View| since > view.head || view.is_still_member(since);
    if let Some(view) = ctx.subscribers.view(room).filter(is_visible) {
        return Ok(view);
    }
    let Some(view) = ctx.reader.stored_view(room).await? else { return Ok(blank_view()) };
    let is_member = is_visible(&view) || ctx.env.records.fetch::<MemberRow>(MemberRow::key_of(room, user)).await?.is_some();
    Ok(if is_member { view } else { blank_view() })
}

/// Stands for a room of which only the client claims that the user is a member. It must reveal nothing, not even whether the room exists.
pub(super) fn unverified(room: RoomId) -> (SessionRoom, View) {
    let session_room = SessionRoom {
        room,
        role: Role::Member,
        since: 0,
        marker: ReadMarker::default(),
        unread_from: None,
        mentions: Vec::new(),
        draft: String::new(),
    };
    (session_room, blank_view())
}

pub(super) fn blank_view() -> View {
    View {
        kind: RoomKind::Group,
        pair: None,
        settings: Arc::default(),
        members: 0,
        head: 0,
        ordinal: 0,
        at: 0,
        removed: None,
        online: 0,
        encrypted_since: None,
    }
}
