//! Finds the rooms of a slot that are behind, after a takeover or an overflow: from the previous owner's handover, or else by comparing
//! heads with stored cursors.
//!
//! The consumer that starts a scan leads it, and takes along the others that need one. A consumer that cannot keep up continues alone.

use std::sync::Arc;
use std::time::Duration;

use schema::record::RoomHead;
use schema::{RoomId, SlotId};
use store::records::room_heads;
use store::{Error, Range};
use tokio::time::{Instant, sleep};

use super::backlog::Scan;
use super::members::Member;
use super::worker::Feed;
use super::{Consumer, cursors, handover};
use crate::Host;
use crate::platform::rows;

const PAGE: usize = 500;
const PAUSE: Duration = Duration::from_millis(10);
/// How long a shared scan may wait in all for consumers whose queues are full.
const WAIT_MAX: Duration = Duration::from_millis(500);
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

impl<C: Consumer> Feed<C> {
    pub(super) async fn scan_slots(self: &Arc<Self>) {
        loop {
            self.scan_requested.notified().await;
            if let Err(error) = self.scan_requested_slots().await {
                tracing::warn!(consumer = self.consumer.name(), %error, "feed scan failed; retrying");
            }
        }
    }

    async fn scan_requested_slots(self: &Arc<Self>) -> Result<(), Error> {
        let mut reported = Instant::now();
        for slots_scanned in 1..=self.host.slots() {
            let Some(party) = self.begin_scan() else { break };
            party.run().await?;
            if reported.elapsed() >= PROGRESS_EVERY {
                tracing::info!(consumer = self.consumer.name(), slots_scanned, slots = self.host.slots(), "feed consumer is catching up");
                reported = Instant::now();
            }
        }
        Ok(())
    }

    fn begin_scan(self: &Arc<Self>) -> Option<Party<'_>> {
        // Waits until the other consumers have heard of the takeover too.
        self.host.drain_commits();
        let _gathering = self.host.feeds.gathering.lock();
        let scan = self.backlog.lock().begin_scan()?;
        Some(Party::gather(&self.host, Participant { member: self.clone(), scan }, self.consumer.rooms()))
    }
}

/// A consumer's part in a scan. If it is dropped unfinished, the consumer's next checkpoint starts the scan again.
struct Participant {
    member: Arc<dyn Member>,
    scan: Scan,
}

impl Drop for Participant {
    fn drop(&mut self) {
        self.member.backlog().lock().cancel_scan(self.scan);
    }
}

/// The consumers that scan one slot together.
struct Party<'a> {
    host: &'a Host,
    slot: SlotId,
    /// The only rooms that concern the leader, who is then alone.
    rooms: Option<&'a [RoomId]>,
    /// The first is the leader, who never leaves.
    participants: Vec<Participant>,
    wait_left: Duration,
}

impl<'a> Party<'a> {
    fn gather(host: &'a Host, leader: Participant, rooms: Option<&'a [RoomId]>) -> Self {
        let slot = leader.scan.slot;
        let others = if rooms.is_none() { host.feeds.except(leader.member.cursor_name()) } else { Vec::new() };
        let mut participants = vec![leader];
        for member in others.into_iter().filter(|member| member.has_room_for_scan()) {
            let scan = member.backlog().lock().join_scan(slot);
            participants.extend(scan.map(|scan| Participant { member, scan }));
        }
        Self { host, slot, rooms, participants, wait_left: WAIT_MAX }
    }

    async fn run(mut self) -> Result<(), Error> {
        let is_served = self.scan().await?;
        for Participant { member, scan } in &self.participants {
            member.backlog().lock().end_scan(*scan, is_served);
        }
        Ok(())
    }

    /// Returns whether this node serves the slot.
    async fn scan(&mut self) -> Result<bool, Error> {
        let slot = self.slot;
        // Memory first: an event that is projected meanwhile is in the stored heads by the time they are read.
        let Some(recent) = self.host.unprojected_heads(slot) else { return Ok(false) };
        for member in self.members() {
            self.offer(&member, &recent).await;
        }
        if let Some(rooms) = self.rooms {
            let rooms: Vec<RoomId> = rooms.iter().copied().filter(|room| self.host.slot_of(*room) == slot).collect();
            self.offer_rooms(&rooms).await?;
            return Ok(true);
        }
        let mut from = Vec::new();
        loop {
            // Read before each page, because the previous owner writes it during the takeover.
            if let Some(rooms) = self.handed_over_rooms().await? {
                self.offer_rooms(&rooms).await?;
                return Ok(true);
            }
            let range = Range::all(RoomHead::key_of(slot, RoomId::default()), PAGE).from(from);
            let heads = room_heads(self.host.records(), range).await?;
            self.offer_page(&heads).await?;
            let Some(last) = heads.get(PAGE - 1) else { return Ok(true) };
            from = [&last.room.as_bytes()[..], &[0]].concat();
        }
    }

    /// The rooms that the previous owner left unfinished, if its handover applies to the leader. Those to whom it does not apply leave.
    async fn handed_over_rooms(&mut self) -> Result<Option<Vec<RoomId>>, Error> {
        if self.participants[0].scan.tracked_above.is_none() {
            return Ok(None);
        }
        let Some(handover) = handover::load(self.host, self.slot).await? else { return Ok(None) };
        let applies = |Participant { member, scan }: &Participant| {
            let is_listed = handover.consumers.iter().any(|name| name == member.cursor_name());
            is_listed && scan.tracked_above.is_some_and(|block| block <= handover.block)
        };
        if !applies(&self.participants[0]) {
            return Ok(None);
        }
        self.participants.retain(applies);
        Ok(Some(handover.rooms))
    }

    /// The workers look up the cursors of these rooms.
    async fn offer_rooms(&mut self, rooms: &[RoomId]) -> Result<(), Error> {
        let keys = rooms.iter().map(|room| RoomHead::key_of(self.slot, *room)).collect();
        let heads: Vec<RoomHead> = rows::get_all::<RoomHead>(self.host, keys).await?.into_iter().flatten().collect();
        for member in self.members() {
            self.offer(&member, &positions(&concerning(&*member, &heads))).await;
        }
        Ok(())
    }

    async fn offer_page(&mut self, heads: &[RoomHead]) -> Result<(), Error> {
        let (Some(first), Some(last)) = (heads.first(), heads.last()) else { return Ok(()) };
        let shared = cursors::shared(self.host, self.slot, first.room, last.room).await?;
        for member in self.members() {
            let mut behind = concerning(&*member, heads);
            cursors::retain_behind(self.host, member.cursor_name(), &shared, &mut behind).await?;
            self.offer(&member, &positions(&behind)).await;
        }
        Ok(())
    }

    /// Queues the rooms for the member, unless it leaves the scan.
    async fn offer(&mut self, member: &Arc<dyn Member>, heads: &[(RoomId, u64)]) {
        for &(room, head) in heads {
            if !self.wait_for_room(member).await {
                return;
            }
            member.enqueue(self.slot, room, head);
        }
    }

    /// Returns whether the member still takes part.
    async fn wait_for_room(&mut self, member: &Arc<dyn Member>) -> bool {
        loop {
            let Some(index) = self.participants.iter().position(|participant| Arc::ptr_eq(&participant.member, member)) else {
                return false;
            };
            if member.has_room_for_scan() {
                return true;
            }
            if !self.wait_left.is_zero() {
                self.wait_left = self.wait_left.saturating_sub(PAUSE);
            } else if index == 0 {
                self.participants.truncate(1);
            } else {
                self.participants.remove(index);
                return false;
            }
            sleep(PAUSE).await;
        }
    }

    fn members(&self) -> Vec<Arc<dyn Member>> {
        self.participants.iter().map(|participant| participant.member.clone()).collect()
    }
}

fn concerning(member: &dyn Member, heads: &[RoomHead]) -> Vec<RoomHead> {
    heads.iter().filter(|row| row.at >= member.starts_at(row.room)).copied().collect()
}

fn positions(heads: &[RoomHead]) -> Vec<(RoomId, u64)> {
    heads.iter().map(|row| (row.room, row.head)).collect()
}
