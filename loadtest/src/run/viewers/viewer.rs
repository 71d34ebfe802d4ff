//! One viewer's side of the protocol, from subscribing to resuming. Times are on the clock of `now_us`.

use std::ops::Range;

use anyhow::{Result, ensure};
use bytes::BytesMut;
use schema::limits::PAGE_MAX;

use super::outbox::Outbox;
use super::requests;
use crate::counting::cursor::Cursor;
use crate::counting::decoder::{Batch, Decoder, Source, Update};
use crate::counting::hubbub::write_history;
use crate::counting::{Checksum, Input, Stop, now_us};
use crate::measure::{Tally, ViewerAction};
use crate::run::clock::RunClock;
use crate::run::job::{Protocol, ViewedRoom};
use crate::run::liveness::Liveness;

/// The delay before a request is repeated, unless the server asks for a longer one.
const RETRY_US: u64 = 250_000;

pub struct Room {
    pub protocol: Protocol,
    decoder: Decoder,
}

/// What all viewers of a worker share.
pub struct Shared {
    pub rooms: Vec<Room>,
    pub tally: Tally,
    /// The start of the run clock. It wraps around if this machine started later.
    pub epoch_us: u64,
    /// Participants start no request after this time.
    pub end_us: u64,
}

impl Shared {
    pub fn new(rooms: &[ViewedRoom], clock: RunClock) -> Self {
        let rooms = rooms.iter().map(|ViewedRoom { protocol, .. }| {
            let source = protocol.room().map_or(Source::Centrifugo, Source::Room);
            Room { protocol: protocol.clone(), decoder: Decoder::new(source, protocol.participants().map(|all| all.liked)) }
        });
        Self { rooms: rooms.collect(), tally: Tally::default(), epoch_us: now_us().wrapping_sub(clock.now_us()), end_us: 0 }
    }
}

/// What a viewer received after the head `start` of its first subscription. It has no gap up to `end`.
#[derive(Clone, Copy)]
pub struct Visit {
    pub number: u32,
    pub room: usize,
    pub start: u64,
    pub end: u64,
    pub received: Checksum,
}

#[derive(Debug, Default)]
pub struct Viewer {
    pub number: u32,
    /// An index into the viewed rooms.
    pub room: usize,
    pub is_live: bool,
    pub cursor: Cursor,
    start: u64,
    received: Checksum,
    /// The seq that the viewer must reach before it leaves.
    last_due: Option<u64>,
    pub outbox: Outbox,
    /// The total of the liked message, the seq as of which it was counted, and the total that it must reach.
    pub likes: u64,
    likes_seq: u64,
    pub likes_due: u64,
    /// Whether the subscription is at level 5, where missing messages are fetched backwards and without reactions.
    has_snapshot: bool,
    /// When a live viewer wants `on_timer`, or 0 for never.
    pub timer_us: u64,
    /// When the last live connection was lost.
    lost_us: u64,
    /// Whether the server has sent `reconnect` on this connection.
    is_redirected: bool,
    /// `None` on Centrifugo.
    liveness: Option<Liveness>,
    is_fetching: bool,
    /// The seq and ordinal of the latest live event of the current read.
    unread: Option<(u64, u64)>,
}

impl Viewer {
    pub fn new(number: u32, room: usize) -> Self {
        Self { number, room, ..Self::default() }
    }

    pub(crate) fn on_input(&mut self, input: Input<'_>, shared: &mut Shared, out: &mut BytesMut) -> Result<(), Stop> {
        let protocol = &shared.rooms[self.room].protocol;
        match input {
            Input::Open => protocol.open(out, self.number, self.cursor.position()),
            Input::Message(message) => return self.on_message(message, shared, out),
            Input::Heartbeat => self.liveness.iter_mut().for_each(|liveness| liveness.must_ping = false),
            Input::Read(bytes) => {
                if let (Protocol::Members { room, .. }, Some((seq, ordinal))) = (protocol, self.unread.take()) {
                    requests::receipts(out, *room, seq, ordinal);
                }
                self.liveness.iter_mut().filter(|_| bytes > 0).for_each(|liveness| liveness.on_input(now_us()));
                shared.tally.viewer_bytes += bytes as u64;
                self.send_due(shared, out);
            }
        }
        Ok(())
    }

    /// Sends a ping if one is needed, and the requests that are due.
    pub(crate) fn on_timer(&mut self, shared: &mut Shared, out: &mut BytesMut) -> Result<(), Stop> {
        if let Some(liveness) = &mut self.liveness
            && liveness.check(now_us()).ok_or_else(|| Stop::Disconnect("the server is silent".to_owned()))?
        {
            requests::ping(out);
        }
        self.schedule_check();
        self.fetch_missing(&shared.rooms[self.room].protocol, out);
        self.send_due(shared, out);
        Ok(())
    }

    /// Whether losing the connection now would be an unplanned disconnect.
    pub(crate) fn expects_to_stay(&self) -> bool {
        self.is_live && !self.is_redirected
    }

    pub(crate) fn on_disconnect(&mut self) {
        self.is_redirected = false;
        if std::mem::take(&mut self.is_live) {
            self.lost_us = now_us();
        }
        self.is_fetching = false;
        self.has_snapshot = false;
        self.outbox.on_disconnect();
    }

    /// Returns `None` before the first subscription.
    pub fn visit(&self) -> Option<Visit> {
        Some(Visit { number: self.number, room: self.room, start: self.start, end: self.cursor.complete_to()?, received: self.received })
    }

    /// Only the first call counts, because a viewer may always trail a busy room's `head`.
    pub(crate) fn leave_after(&mut self, head: u64) {
        self.last_due.get_or_insert(head);
    }

    pub(crate) fn may_leave(&self) -> bool {
        self.cursor.first_missing().is_none() && self.last_due.is_some_and(|seq| self.cursor.position() >= Some(seq))
    }

    /// Sends the outbox's due requests, and brings the timer forward to its next one.
    fn send_due(&mut self, shared: &mut Shared, out: &mut BytesMut) {
        if let (true, Some(after)) = (self.is_live, self.cursor.position())
            && let Some(due_us) = self.outbox.send_due(after, &shared.rooms[self.room].protocol, &mut shared.tally, out)
            && (self.timer_us == 0 || due_us < self.timer_us)
        {
            self.timer_us = due_us;
        }
    }

    fn schedule_check(&mut self) {
        self.timer_us = self.liveness.map_or(0, |liveness| liveness.next_check_us(now_us(), rand::random()));
    }

    fn on_message(&mut self, message: &[u8], shared: &mut Shared, out: &mut BytesMut) -> Result<(), Stop> {
        let Shared { rooms, tally, epoch_us, end_us } = shared;
        let Room { protocol, decoder } = &mut rooms[self.room];
        let now_us = now_us();
        let update = decoder.decode(message)?;
        let action = if matches!(update, Update::Events(_)) { ViewerAction::Deliver } else { ViewerAction::Replay };
        let received = &mut self.received;
        let mut count = |tally: &mut Tally, batch: &Batch, seqs: &Range<u64>| {
            for message in batch.messages.iter().filter(|message| seqs.contains(&message.seq)) {
                received.add(message.id);
                let Some(marker) = message.marker else { continue };
                let latency_us = now_us.wrapping_sub(*epoch_us).saturating_sub(marker.intended_us);
                tally.record_viewer(action, latency_us, latency_us.saturating_sub(marker.lag_us));
            }
        };
        let retry_us = |after_ms: u32| now_us + RETRY_US.max(u64::from(after_ms) * 1000);
        let is_first = self.cursor.position().is_none();
        let (head, liveness) = match update {
            Update::Events(batch) => {
                self.cursor.on_live(&batch.seqs)?;
                count(tally, batch, &batch.seqs);
                self.unread = self.cursor.position().map(|seq| (seq, batch.ordinal));
                return Ok(());
            }
            Update::Subscribed { head, liveness, .. } if is_first => (*head, *liveness),
            Update::Subscribed { head, liveness, replay: Some(batch) } => {
                self.cursor.on_live(&batch.seqs)?;
                expect_position(&self.cursor, *head)?;
                count(tally, batch, &batch.seqs);
                (*head, *liveness)
            }
            Update::Subscribed { head, liveness, replay: None } => {
                if protocol.room().is_none() {
                    // The harness does not use Centrifugo's recovery.
                    expect_position(&self.cursor, *head)?;
                }
                self.cursor.skip_to(*head)?;
                tally.count_gap();
                (*head, *liveness)
            }
            Update::Snapshot { batch, is_resumed, likes, liveness } => {
                let head = batch.seqs.end - 1;
                if self.cursor.position() > Some(head) {
                    return Err(Stop::Disconnect(format!("the node is only at seq {head}")));
                } else if *is_resumed {
                    self.cursor.on_live(&batch.seqs)?;
                    expect_position(&self.cursor, head)?;
                    count(tally, batch, &batch.seqs);
                } else if !is_first {
                    self.cursor.skip_to(head)?;
                    count(tally, batch, &self.cursor.on_older_page(&batch.seqs));
                    if self.cursor.last_missing().is_some() {
                        tally.count_gap();
                    }
                }
                self.has_snapshot = true;
                self.likes = *likes;
                self.likes_seq = head;
                (head, Some(*liveness))
            }
            Update::Totals { seqs, likes } => {
                self.cursor.on_reactions(seqs)?;
                if let Some(likes) = likes.filter(|_| seqs.end > self.likes_seq) {
                    self.likes = likes;
                    self.likes_seq = seqs.end - 1;
                }
                return Ok(());
            }
            Update::SignedIn if protocol.participants().is_none() => return Err(anyhow::anyhow!("`ready` does not list the room").into()),
            Update::SignedIn => {
                protocol.subscribe(out, self.number, self.cursor.position());
                return Ok(());
            }
            Update::Acknowledged(id) => {
                self.outbox.on_acknowledged(*id, now_us, tally);
                return Ok(());
            }
            Update::OverBudget { retry_after_ms } => {
                tally.of_viewers_mut(ViewerAction::Post).refused += 1;
                self.outbox.on_over_budget(now_us + u64::from(*retry_after_ms) * 1000, *end_us);
                return Ok(());
            }
            Update::Deferred { id: id @ (requests::LIKE_ID | requests::POST_ID), retry_after_ms, .. } => {
                self.outbox.retry(*id, retry_us(*retry_after_ms) + rand::random_range(0..RETRY_US));
                return Ok(());
            }
            Update::Ready { head, liveness } => {
                protocol.room().into_iter().for_each(|room| requests::show(out, room));
                (*head, Some(*liveness))
            }
            Update::Gap { from, to, .. } => {
                expect_position(&self.cursor, from.saturating_sub(1))?;
                self.cursor.skip_to(*to)?;
                tally.count_gap();
                self.fetch_missing(protocol, out);
                return Ok(());
            }
            Update::Page { batch, is_backwards } => {
                let filled = if *is_backwards { self.cursor.on_older_page(&batch.seqs) } else { self.cursor.on_page(&batch.seqs)? };
                count(tally, batch, &filled);
                self.is_fetching = false;
                if filled.is_empty() {
                    // A node's history can lag behind the live stream.
                    self.timer_us = retry_us(0);
                } else {
                    self.fetch_missing(protocol, out);
                }
                return Ok(());
            }
            Update::Deferred { id: requests::HISTORY_ID, retry_after_ms, .. } => {
                (self.is_fetching, self.timer_us) = (false, retry_us(*retry_after_ms));
                return Ok(());
            }
            Update::Deferred { id: requests::READ_ID, .. } | Update::Ignored => return Ok(()),
            Update::Deferred { code, .. } => return Err(Stop::Disconnect(code.text().to_owned())),
            Update::Behind { .. } => return Err(Stop::Disconnect("the server sent `behind`".to_owned())),
            Update::Reconnect => {
                self.is_redirected = true;
                return Err(Stop::Disconnect("the server sent `reconnect`".to_owned()));
            }
        };
        if is_first {
            self.cursor.start(head);
            self.start = head;
        } else {
            tally.record_viewer(ViewerAction::Resume, now_us - self.lost_us, now_us - self.lost_us);
        }
        self.is_live = true;
        self.liveness = liveness;
        self.liveness.iter_mut().for_each(|liveness| liveness.on_input(now_us));
        self.schedule_check();
        self.fetch_missing(protocol, out);
        Ok(())
    }

    fn fetch_missing(&mut self, protocol: &Protocol, out: &mut BytesMut) {
        if let (false, Some(room), Some(seq)) = (self.is_fetching, protocol.room(), self.cursor.first_missing()) {
            self.is_fetching = true;
            match self.cursor.last_missing().filter(|_| self.has_snapshot) {
                Some(last) => requests::messages(out, room, last + 1),
                None => write_history(out, requests::HISTORY_ID, room, Some(seq - 1), PAGE_MAX as u16),
            }
        }
    }
}

fn expect_position(cursor: &Cursor, seq: u64) -> Result<()> {
    let position = cursor.position().unwrap_or(0);
    ensure!(position == seq, "the stream continues after seq {seq}, but the last delivered seq is {position}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_live_connection_without_a_redirect_is_lost_unplanned() {
        let mut viewer = Viewer { is_live: true, is_redirected: true, ..Viewer::new(0, 0) };
        assert!(!viewer.expects_to_stay());
        viewer.on_disconnect();
        assert!(!viewer.expects_to_stay());
        viewer.is_live = true;
        assert!(viewer.expects_to_stay());
    }

    #[test]
    fn a_viewer_leaves_only_with_everything_that_was_due() {
        let mut refused = Viewer::new(0, 0);
        refused.leave_after(0);
        assert!(!refused.may_leave());

        let mut viewer = Viewer::new(1, 0);
        viewer.cursor.start(4);
        viewer.leave_after(6);
        assert!(!viewer.may_leave());
        viewer.cursor.skip_to(6).unwrap();
        assert!(!viewer.may_leave());
        viewer.cursor.on_page(&(5..7)).unwrap();
        viewer.leave_after(9);
        assert!(viewer.may_leave());
    }
}
