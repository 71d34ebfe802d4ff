//! The protocol state of a benchmark's members, without I/O. It counts what they send and receive, and checks every delivery.

use std::collections::{BTreeSet, HashMap};

use anyhow::{Context, Result, bail, ensure};
use bytes::BytesMut;
use schema::{Cmid, ErrorCode, RoomId};

use super::adapter::{Adapter, Kind};
use super::cursor::Cursor;
use super::decoder::{Batch, Decoder, Update};
use super::outbox::{IN_FLIGHT_MAX, Outbox};
use super::room::{Checksum, Room};
use super::text::{self, Finder};
use super::{Connection, Counts, hubbub, now_us};

/// The id of every request that is not a post. Equal requests thus get equal responses, which are decoded only once.
pub(crate) const UNTRACKED_ID: u32 = u32::MAX;
const PAGE_SIZE: u16 = 200;
/// Applies if a refusal names no delay.
const RETRY_MS: u32 = 200;

/// What members do about refusals and withheld events. An event that is out of order always fails the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// Both fail the run, and a room's posts must arrive as they were sent.
    Strict,
    /// A refused post is counted and dropped. The server may order the posts as it likes.
    CountRefusals,
    /// Members retry and fetch pages, as the SDKs do.
    Recover,
}

#[derive(Default)]
pub struct Member {
    pub outbox: Outbox,
    /// The pages of history that it has received.
    pub pages: u64,
    /// In the order of their rooms.
    subscriptions: Vec<Subscription>,
}

#[derive(Default)]
struct Subscription {
    room: usize,
    cursor: Cursor,
    last_number: u64,
    received: Checksum,
    /// The highest seq that was ever missing, or 0.
    missed: u64,
    /// After `behind`, only a page resumes the live events, even if the member lacks none.
    is_paused: bool,
    /// No page is requested before this time. It is `u64::MAX` while one is in flight.
    page_at_us: u64,
}

pub struct Ledger {
    pub policy: Policy,
    /// The most posts that a member has in flight under [`Policy::Recover`].
    pub retry_window: usize,
    /// Bytes that are added to the text of each post.
    pub padding: usize,
    pub counts: Counts,
    pub rooms: Vec<Room>,
    pub members: Vec<Member>,
    /// The members who wait for the time to retry a post or a page.
    pub(super) waiting: BTreeSet<usize>,
    adapter: Adapter,
    room_indexes: HashMap<RoomId, usize>,
    finder: Finder,
    text: String,
}

impl Member {
    fn subscription(&mut self, room: usize) -> Result<&mut Subscription> {
        let index = self.subscriptions.binary_search_by_key(&room, |subscription| subscription.room);
        Ok(&mut self.subscriptions[index.ok().with_context(|| format!("not subscribed to room {room}"))?])
    }
}

impl Subscription {
    fn position(&self) -> u64 {
        self.cursor.position().unwrap_or(0)
    }
}

impl Ledger {
    pub(super) fn new(adapter: Adapter) -> Self {
        Self {
            policy: Policy::Strict,
            retry_window: IN_FLIGHT_MAX,
            padding: 0,
            counts: Counts::default(),
            rooms: adapter.rooms.iter().map(|_| Room::default()).collect(),
            members: Vec::new(),
            waiting: BTreeSet::new(),
            room_indexes: adapter.rooms.iter().copied().zip(0..).collect(),
            adapter,
            finder: Finder::default(),
            text: String::new(),
        }
    }

    /// The seq of the last event that the member has of the room.
    pub fn position(&mut self, member: usize, room: usize) -> Result<u64> {
        Ok(self.members[member].subscription(room)?.position())
    }

    pub fn is_answered(&self) -> bool {
        self.members.iter().all(|member| member.outbox.is_idle())
    }

    /// Returns a member who does not have exactly the acknowledged posts of a room, with what it has and what was acknowledged.
    pub(super) fn incomplete(&self) -> Option<(usize, Checksum, Checksum)> {
        self.members.iter().enumerate().find_map(|(number, member)| {
            let mut checksums = member.subscriptions.iter().map(|of| (number, of.received, self.rooms[of.room].acknowledged));
            checksums.find(|(_, received, acknowledged)| received != acknowledged)
        })
    }

    /// Connects a member, who starts at the heads of its rooms.
    pub(super) fn join(&mut self, member: usize) -> Result<Connection> {
        let (connection, heads) = (self.adapter.join)(member)?;
        let mut subscriptions = Vec::new();
        for (room, head) in heads.into_iter().filter_map(|(id, head)| Some((*self.room_indexes.get(&id)?, head))) {
            let mut subscription = Subscription { room, ..Subscription::default() };
            subscription.cursor.start(head);
            subscriptions.push(subscription);
            self.rooms[room].author.get_or_insert(member);
        }
        ensure!(!subscriptions.is_empty(), "it is in none of the rooms");
        subscriptions.sort_by_key(|subscription| subscription.room);
        self.members.resize_with(self.members.len().max(member + 1), Member::default);
        self.members[member] = Member { subscriptions, ..Member::default() };
        Ok(connection)
    }

    /// A post is complete when the members who are reading have it.
    pub(super) fn set_reading(&mut self, member: usize, is_reading: bool) {
        for subscription in &self.members[member].subscriptions {
            let room = &mut self.rooms[subscription.room];
            room.members = if is_reading { room.members + 1 } else { room.members - 1 };
        }
    }

    /// Queues a post, which the member's next write sends.
    pub fn offer(&mut self, member: usize, room: usize, due_us: u64) {
        self.counts.offered += 1;
        // `Uuid::now_v7` would make a system call for its random bits.
        let cmid = uuid::Builder::from_unix_timestamp_millis(crate::run::unix_us() / 1000, &rand::random()).into_uuid();
        self.members[member].outbox.offer(room, self.adapter.rooms[room], Cmid(cmid), due_us);
    }

    /// Appends the member's due posts and page requests.
    pub(super) fn write_due(&mut self, member: usize, out: &mut BytesMut) {
        let Member { outbox, subscriptions, .. } = &mut self.members[member];
        let recovers = self.policy == Policy::Recover;
        if !outbox.is_idle() {
            self.counts.given_up += outbox.send_due(now_us(), recovers.then_some(self.retry_window), |post, attempt_us| {
                let room = &mut self.rooms[post.room];
                if post.number == 0 {
                    let index = subscriptions.binary_search_by_key(&post.room, |subscription| subscription.room);
                    post.header.after = index.map_or(0, |index| subscriptions[index].position());
                }
                if !post.is_uncertain {
                    post.number = room.next_number(attempt_us);
                }
                text::write(&mut self.text, post.room, post.number);
                self.text.extend(std::iter::repeat_n('.', self.padding));
                (self.adapter.post)(out, post, &self.text);
                if !self.adapter.acknowledges {
                    room.acknowledged.add(post.number);
                }
            });
        }
        if !self.adapter.acknowledges {
            outbox.forget_sent();
        }
        if outbox.is_paused() {
            self.waiting.insert(member);
        }
        for subscription in subscriptions.iter_mut().take_while(|_| recovers) {
            let needs_page = subscription.is_paused || subscription.position() < subscription.missed;
            if needs_page && subscription.page_at_us <= now_us() {
                subscription.page_at_us = u64::MAX;
                hubbub::write_history(out, UNTRACKED_ID, self.adapter.rooms[subscription.room], Some(subscription.position()), PAGE_SIZE);
            } else if needs_page && subscription.page_at_us != u64::MAX {
                self.waiting.insert(member);
            }
        }
    }

    pub(super) fn on_message(&mut self, member: usize, message: &[u8], decoder: &mut Decoder, out: &mut BytesMut) -> Result<()> {
        match (self.adapter.classify)(message) {
            Kind::Event(seq) if let Some((room, number)) = self.finder.find(message) => {
                self.on_event(member, room, seq, Some(number), true)?
            }
            Kind::Accepted(UNTRACKED_ID) | Kind::Ignored => {}
            Kind::Accepted(id) => self.on_outcome(member, id, true)?,
            Kind::Ping(pong) => out.extend_from_slice(pong),
            _ if self.adapter.is_hubbub => self.on_update(member, decoder.decode(message)?)?,
            _ => bail!("an unexpected message: {}", String::from_utf8_lossy(message)),
        }
        Ok(())
    }

    fn on_update(&mut self, member: usize, update: &Update) -> Result<()> {
        match *update {
            Update::Events(ref batch) => self.on_batch(member, batch, true),
            Update::Page { ref batch, .. } => {
                self.members[member].pages += 1;
                self.counts.page_posts += batch.posts.len() as u64;
                let room = self.room_index(batch.room)?;
                let subscription = self.members[member].subscription(room)?;
                if std::mem::take(&mut subscription.page_at_us) != u64::MAX {
                    return Ok(());
                }
                subscription.is_paused = false;
                subscription.missed = subscription.missed.max(batch.head);
                self.on_batch(member, batch, false)
            }
            Update::Behind { room, head } | Update::Gap { room, to: head, .. } => {
                ensure!(self.policy == Policy::Recover, "the harness fell behind the node");
                self.counts.behind += 1;
                let room = self.room_index(room)?;
                let subscription = self.members[member].subscription(room)?;
                subscription.is_paused = true;
                subscription.missed = subscription.missed.max(head);
                Ok(())
            }
            Update::Acknowledged(id) if id != UNTRACKED_ID => self.on_outcome(member, id, true),
            Update::Deferred { id, retry_after_ms, code } => self.on_refusal(member, id, code, retry_after_ms),
            Update::OverBudget { .. } => bail!("a request was forbidden"),
            _ => Ok(()),
        }
    }

    fn room_index(&self, room: RoomId) -> Result<usize> {
        self.room_indexes.get(&room).copied().with_context(|| format!("an event of the unknown room {room}"))
    }

    fn on_batch(&mut self, member: usize, batch: &Batch, is_live: bool) -> Result<()> {
        let room = self.room_index(batch.room)?;
        let mut posts = batch.posts.iter().peekable();
        for seq in batch.seqs.clone() {
            let number = posts.next_if(|(at, _)| *at == seq).map(|(_, number)| *number);
            self.on_event(member, room, Some(seq), number, is_live)?;
        }
        Ok(())
    }

    /// `number` is `None` for an event that is not a post.
    fn on_event(&mut self, member: usize, room: usize, seq: Option<u64>, number: Option<u64>, is_live: bool) -> Result<()> {
        let subscription = self.members[member].subscription(room)?;
        let next = subscription.position() + 1;
        let seq = seq.unwrap_or(next);
        if seq > next && is_live && self.policy == Policy::Recover && self.adapter.is_hubbub {
            subscription.missed = subscription.missed.max(seq);
            return Ok(());
        }
        // Pages and live events can overlap.
        if seq < next && subscription.missed > 0 {
            return Ok(());
        }
        subscription.cursor.on_live(&(seq..seq + 1))?;
        self.counts.live += u64::from(is_live);
        self.counts.paged += u64::from(!is_live);
        let Some(number) = number else { return Ok(()) };
        let last_number = std::mem::replace(&mut subscription.last_number, number);
        let is_in_order = match self.policy {
            Policy::Strict => number == last_number + 1,
            Policy::Recover => number > last_number,
            Policy::CountRefusals => true,
        };
        ensure!(is_in_order, "post {number} arrived after post {last_number}");
        let (due_us, is_complete) = self.rooms[room].on_delivery(number, subscription.received.count);
        subscription.received.add(number);
        let Some(latency_us) = due_us.map(|due_us| now_us().saturating_sub(due_us)) else { return Ok(()) };
        if is_live {
            self.counts.deliveries.record(latency_us);
        }
        if is_complete {
            self.counts.completions.record(latency_us);
        }
        Ok(())
    }

    fn on_outcome(&mut self, member: usize, id: u32, is_accepted: bool) -> Result<()> {
        let post = self.members[member].outbox.remove(id, is_accepted).context("a response to no post")?;
        let wait_us = now_us().saturating_sub(post.due_us);
        let room = &mut self.rooms[post.room];
        room.longest_wait_us = room.longest_wait_us.max(wait_us);
        if is_accepted {
            room.acknowledged.add(post.number);
            self.counts.accepted += 1;
            self.counts.waits.record(wait_us);
        }
        Ok(())
    }

    fn on_refusal(&mut self, member: usize, id: u32, code: ErrorCode, retry_after_ms: u32) -> Result<()> {
        let retry_at_us = now_us() + 1000 * u64::from(if retry_after_ms == 0 { RETRY_MS } else { retry_after_ms });
        let is_uncertain = !matches!(code, ErrorCode::Busy | ErrorCode::RateLimited | ErrorCode::OutOfOrder);
        match self.policy {
            Policy::Strict => bail!("a request was refused with `{}`", code.text()),
            Policy::CountRefusals => self.on_outcome(member, id, false)?,
            Policy::Recover if id == UNTRACKED_ID => {
                self.members[member].subscriptions.iter_mut().for_each(|subscription| subscription.page_at_us = retry_at_us);
                return Ok(());
            }
            Policy::Recover => self.members[member].outbox.defer(id, retry_at_us, is_uncertain).context("an error for no post")?,
        }
        self.counts.refused += 1;
        *self.counts.refused_by_code.entry(code.text()).or_default() += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One member in one room, to which three posts were sent.
    fn ledger(policy: Policy) -> Ledger {
        let mut ledger = Ledger { policy, ..Ledger::new(hubbub::adapter(&[RoomId::default()], &[], |_| unreachable!())) };
        let mut subscription = Subscription::default();
        subscription.cursor.start(10);
        ledger.members.push(Member { subscriptions: vec![subscription], ..Member::default() });
        ledger.set_reading(0, true);
        (0..3).for_each(|_| ledger.offer(0, 0, now_us()));
        ledger.write_due(0, &mut BytesMut::new());
        ledger
    }

    #[test]
    fn a_lost_repeated_reordered_or_misdirected_post_fails_the_run() {
        for (room, seq, number) in [(0, 13, 3), (0, 11, 1), (0, 12, 3), (1, 12, 2)] {
            let mut ledger = ledger(Policy::Strict);
            ledger.on_event(0, 0, Some(11), Some(1), true).unwrap();
            assert!(ledger.on_event(0, room, Some(seq), Some(number), true).is_err(), "seq {seq}, post {number}");
        }
    }

    #[test]
    fn behind_requests_one_page_even_if_nothing_is_missing() {
        let mut ledger = ledger(Policy::Recover);
        let page = Update::Page { batch: Batch { head: 10, ..Batch::default() }, is_backwards: false };
        for (update, is_requested) in [(Update::Behind { room: RoomId::default(), head: 10 }, true), (page, false)] {
            ledger.on_update(0, &update).unwrap();
            let mut request = BytesMut::new();
            ledger.write_due(0, &mut request);
            assert_eq!(!request.is_empty(), is_requested, "{update:?}");
        }
    }

    #[test]
    fn a_member_is_complete_once_a_page_has_filled_its_gap() {
        let mut ledger = ledger(Policy::Recover);
        (2..5).for_each(|id| ledger.on_outcome(0, id, true).unwrap());
        ledger.on_event(0, 0, Some(12), Some(2), true).unwrap();
        let mut request = BytesMut::new();
        ledger.write_due(0, &mut request);
        assert!(!request.is_empty() && ledger.incomplete().is_some());
        let batch = Batch { seqs: 11..14, posts: vec![(11, 1), (12, 2), (13, 3)], ..Batch::default() };
        ledger.on_update(0, &Update::Page { batch, is_backwards: false }).unwrap();
        ledger.on_event(0, 0, Some(13), Some(3), true).unwrap();
        assert_eq!((ledger.incomplete(), ledger.counts.paged, ledger.counts.live), (None, 3, 0));
    }
}
