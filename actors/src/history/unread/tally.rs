//! Pure. One member's unread count, added up from the newest message to the oldest.

use std::collections::HashSet;

use schema::rest::OlderUnread;
use schema::server::RoomState;
use schema::{RoomKind, UserId, limits};

use super::chunk::{Audience, Chunk};
use super::{Counted, Unread};

const UNCOUNTED_MAX: usize = 1_000;

pub(super) struct Tally {
    user: UserId,
    skips_replies: bool,
    is_marked_unread: bool,
    /// Messages up to this seq, or up to `read_ordinal`, are read.
    after: u64,
    read_ordinal: u64,
    /// The newest seq that is not examined yet, and the room's ordinal at it.
    seq: u64,
    ordinal: u64,
    floor: u64,
    /// The targets of the deletions so far, until the walk reaches them.
    deleted: HashSet<u64>,
    /// Its seqs are in descending order.
    unread: Unread,
}

impl Tally {
    pub fn new(user: UserId, state: &RoomState, counted: Counted) -> Self {
        let (after, read_ordinal) = match state.unread_from {
            Some(from) => (from.saturating_sub(1), 0),
            None => (state.read_seq, state.read_ordinal),
        };
        Self {
            user,
            skips_replies: counted == Counted::Timeline && state.kind != RoomKind::Direct,
            is_marked_unread: state.unread_from.is_some(),
            after: after.max(1).min(state.head),
            read_ordinal,
            seq: state.head,
            ordinal: state.ordinal,
            floor: 0,
            deleted: HashSet::new(),
            unread: Unread::default(),
        }
    }

    pub fn after(&self) -> u64 {
        self.after
    }

    /// The last seq of the chunk to add next. `None` if no older message can change the count.
    pub fn next_seq(&self) -> Option<u64> {
        (self.is_above_marker() && self.seq > self.floor && self.unread.count < limits::UNREAD_MAX).then_some(self.seq)
    }

    fn is_above_marker(&self) -> bool {
        self.seq > self.after && self.ordinal > self.read_ordinal
    }

    pub fn add(&mut self, chunk: &Chunk) {
        self.floor = self.floor.max(chunk.floor);
        self.deleted.extend(&chunk.deleted);
        for (seq, audience) in chunk.messages() {
            self.seq = seq;
            if self.next_seq().is_none() {
                return;
            }
            self.add_message(audience);
            self.ordinal -= 1;
        }
        self.seq = chunk.after;
    }

    fn add_message(&mut self, audience: Audience) {
        let is_deleted = self.deleted.remove(&self.seq);
        let is_unread = match audience {
            Audience::Nobody => false,
            Audience::AllBut { author, is_thread_only } => !(is_deleted || author == self.user || is_thread_only && self.skips_replies),
        };
        self.unread.count += u64::from(is_unread);
        match &mut self.unread.older {
            Some(older) => older.unread.extend(is_unread.then_some(self.seq)),
            None if is_unread => {}
            None if self.unread.uncounted.len() < UNCOUNTED_MAX => self.unread.uncounted.push(self.seq),
            None => self.start_older(),
        }
    }

    fn start_older(&mut self) {
        self.unread.older.get_or_insert(OlderUnread { through: self.seq.max(self.after), ordinal: self.ordinal, unread: Vec::new() });
    }

    /// Counts all messages that the walk did not reach. Without `older`, a client counts from its marker, and so includes them too.
    fn count_unexamined(&mut self) {
        let unexamined = (self.ordinal - self.read_ordinal).min(self.seq - self.after);
        self.unread.count = limits::UNREAD_MAX.min(self.unread.count + unexamined);
        self.unread.older = None;
    }

    pub fn finish(mut self) -> Unread {
        if self.next_seq().is_some() {
            self.count_unexamined();
        } else if self.is_above_marker() || self.is_marked_unread {
            // A client does not know the ordinal at a mark either.
            self.start_older();
        }
        self.unread.uncounted.reverse();
        if let Some(older) = &mut self.unread.older {
            older.unread.reverse();
        }
        // A room that was marked as unread always shows a badge.
        self.unread.count = self.unread.count.max(u64::from(self.is_marked_unread));
        self.unread
    }
}
