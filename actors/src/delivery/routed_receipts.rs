//! Pure. Decides which frames a member's connection gets from one batch of receipts.

use std::collections::HashMap;

use schema::peer::{MessageReceipts, ReceiptAdvance, ReceiptBatch};
use schema::server::{Read, ReadMark};
use schema::viewer::ReadCounts;
use schema::{RoomId, ServerEvent, UserId};

use super::worker_queue::EncodedEvent;

const MARKERS_PER_FRAME: usize = 200;

#[derive(Debug)]
pub struct RoutedReceipts {
    pub room: RoomId,
    receipts: Vec<ReceiptAdvance>,
    /// The newly covered messages by author. `None`: every member is concerned.
    authors: Option<HashMap<UserId, Vec<MessageReceipts>>>,
    /// The frame with all receipts. `None` in a large room.
    all: Option<EncodedEvent>,
}

impl RoutedReceipts {
    pub(super) fn new(room: RoomId, ReceiptBatch { receipts, messages, is_large }: ReceiptBatch) -> Self {
        let all = (!is_large).then(|| read_frame(room, receipts.iter().map(ReceiptAdvance::mark).collect()));
        let authors = messages.map(|messages| {
            let mut authors: HashMap<UserId, Vec<MessageReceipts>> = HashMap::new();
            messages.into_iter().for_each(|message| authors.entry(message.author).or_default().push(message));
            authors
        });
        Self { room, receipts, authors, all }
    }

    /// The frame that every connection gets which has not sent `show`, in a room that is not large.
    pub(super) fn all(&self) -> Option<&EncodedEvent> {
        self.all.as_ref()
    }

    pub(super) fn concerns_anyone(&self) -> bool {
        self.authors.as_ref().is_none_or(|authors| !authors.is_empty())
    }

    /// The frames for one of the user's connections, apart from [`Self::all`]. `is_focused`: the connection has sent `show`.
    pub fn frames_for(&self, user: UserId, is_focused: bool) -> Vec<EncodedEvent> {
        let own = self.authors.as_ref().map(|authors| authors.get(&user));
        match (&self.all, own) {
            (Some(_), _) if !is_focused => Vec::new(),
            (Some(all), Some(Some(_))) => vec![all.clone()],
            (Some(all), None) if self.receipts.iter().any(|receipt| receipt.user != user) => vec![all.clone()],
            (None, Some(Some(messages))) if is_focused => {
                let counts = messages.iter().map(MessageReceipts::count);
                vec![EncodedEvent::new(ServerEvent::ReadCounts(ReadCounts { room: self.room, counts: counts.collect() }))]
            }
            (None, Some(Some(messages))) => {
                let is_concerned = |receipt: &&ReceiptAdvance| messages.iter().any(|message| receipt.covers(message) != (false, false));
                let markers: Vec<ReadMark> = self.receipts.iter().filter(is_concerned).map(ReceiptAdvance::mark).collect();
                markers.chunks(MARKERS_PER_FRAME).map(|markers| read_frame(self.room, markers.to_vec())).collect()
            }
            _ => Vec::new(),
        }
    }
}

fn read_frame(room: RoomId, markers: Vec<ReadMark>) -> EncodedEvent {
    EncodedEvent::new(ServerEvent::Read(Read { room, marks: markers }))
}
