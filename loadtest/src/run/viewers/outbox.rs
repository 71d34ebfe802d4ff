//! A participant's like and post. Each is repeated until it has a final response.

use std::ops::Range;

use bytes::BytesMut;
use schema::Cmid;
use schema::client::{RequestHeader, RoomCommand};
use uuid::Uuid;

use super::requests::{self, LIKE_ID, POST_ID};
use crate::client::request;
use crate::counting::now_us;
use crate::measure::{Tally, ViewerAction};
use crate::run::job::{Participants, Protocol};

#[derive(Debug, Default)]
pub struct Outbox(Vec<Request>);

#[derive(Debug)]
struct Request {
    id: u32,
    scheduled_us: u64,
    /// `None` while the request is in flight.
    due_us: Option<u64>,
    /// Set by the first attempt, and the same in every retry.
    header: Option<RequestHeader>,
}

fn action(id: u32) -> ViewerAction {
    if id == LIKE_ID { ViewerAction::Like } else { ViewerAction::Post }
}

impl Outbox {
    /// Gives each request of the viewer with this number a random time in `span`. An anonymous viewer has none.
    pub fn new(number: u32, participants: &Participants, span: Range<u64>) -> Self {
        let request = |id| {
            let scheduled_us = rand::random_range(span.start..=span.end);
            Request { id, scheduled_us, due_us: Some(scheduled_us), header: None }
        };
        let like = ((number as usize) < participants.logins.len()).then_some(LIKE_ID);
        Self(like.into_iter().chain((number < participants.posters).then_some(POST_ID)).map(request).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns when the next request is due. `after` is the viewer's position.
    pub fn send_due(&mut self, after: u64, protocol: &Protocol, tally: &mut Tally, out: &mut BytesMut) -> Option<u64> {
        let target = protocol.participants()?.liked;
        let room = protocol.room()?;
        for pending in &mut self.0 {
            if pending.due_us.take_if(|due_us| *due_us <= now_us()).is_none() {
                continue;
            }
            let id = pending.id;
            tally.of_viewers_mut(action(id)).deferred += u64::from(pending.header.is_some());
            let header = *pending.header.get_or_insert_with(|| RequestHeader { id, room, cmid: Cmid(Uuid::now_v7()), after, prev: None });
            let command = match id {
                LIKE_ID => RoomCommand::React { target, emoji: "👍".to_owned(), on: true },
                _ => RoomCommand::Post { text: "What a goal! Greetings from the back row.".to_owned(), reply: None, origin: None },
            };
            requests::write(out, request::frame(header, command));
        }
        self.0.iter().filter_map(|pending| pending.due_us).min()
    }

    pub fn on_acknowledged(&mut self, id: u32, now_us: u64, tally: &mut Tally) {
        let Some(index) = self.0.iter().position(|pending| pending.id == id) else { return };
        let latency_us = now_us.saturating_sub(self.0.swap_remove(index).scheduled_us);
        tally.record_viewer(action(id), latency_us, latency_us);
    }

    /// Sends the same request again at `due_us`.
    pub fn retry(&mut self, id: u32, due_us: u64) {
        if let Some(pending) = self.0.iter_mut().find(|pending| pending.id == id) {
            pending.due_us = Some(due_us);
        }
    }

    /// The refusal is final, so the post becomes a new request at `due_us`, unless the run has ended by then.
    pub(crate) fn on_over_budget(&mut self, due_us: u64, end_us: u64) {
        self.0.retain(|pending| pending.id != POST_ID);
        if due_us <= end_us {
            self.0.push(Request { id: POST_ID, scheduled_us: due_us, due_us: Some(due_us), header: None });
        }
    }

    /// The requests in flight may or may not have been committed, and are due again at once.
    pub(crate) fn on_disconnect(&mut self) {
        for pending in &mut self.0 {
            pending.due_us = pending.due_us.or(Some(0));
        }
    }
}
