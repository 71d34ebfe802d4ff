//! A client that only receives one room's events. It resumes at any node from its last seq.

use std::collections::VecDeque;
use std::sync::Arc;

use actors::history::Reader;
use actors::subscribers::Subscribers;
use actors::worker_queue::WorkerCommand;
use schema::{ConnectionId, Event, RoomId};

use crate::sim::client::subscriber_user;
use crate::sim::tasks::{Task, TaskResult};

/// Every subscriber is a member from the room's first event.
const MEMBER_SINCE: u64 = 1;

pub struct Subscriber {
    index: usize,
    pub room: RoomId,
    pub last: u64,
    /// Each attempt uses a new connection.
    attempts: u16,
    pub attachment: Option<Attachment>,
}

/// The subscriber's current connection. `is_synced` is set once the missed events are queued.
pub struct Attachment {
    pub node: usize,
    pub generation: u64,
    pub joined: bool,
    pub is_synced: bool,
    /// Broadcast events that are not delivered yet, in order.
    pub frames: VecDeque<Arc<Event>>,
}

impl Subscriber {
    pub fn new(index: usize, room: RoomId) -> Self {
        Self { index, room, last: 0, attempts: 0, attachment: None }
    }
    pub fn connection(&self) -> ConnectionId {
        ConnectionId { worker: 0, generation: self.attempts, index: self.index as u32 }
    }

    /// Like an initial sync: subscribes first, then reads the missed events up to the returned head.
    pub fn resume(&mut self, node: usize, generation: u64, subscribers: Arc<Subscribers>, reader: Reader) -> Task {
        self.attempts += 1;
        self.attachment = Some(Attachment { node, generation, joined: false, is_synced: false, frames: VecDeque::new() });
        let (index, room, last, connection) = (self.index, self.room, self.last, self.connection());
        Box::pin(async move {
            let missed = match subscribers.join(&reader, (subscriber_user(), MEMBER_SINCE), room, connection).await {
                Ok(Some(view)) if view.head > last => reader.events(room, last + 1, view.head).await.ok(),
                Ok(Some(_)) => Some(Vec::new()),
                Ok(None) | Err(_) => None,
            };
            TaskResult::Joined { subscriber: index, connection, missed }
        })
    }

    pub fn on_joined(&mut self, missed: Option<Vec<Arc<Event>>>) {
        let Some(attachment) = &mut self.attachment else { return };
        match missed {
            Some(missed) => {
                missed.into_iter().rev().for_each(|event| attachment.frames.push_front(event));
                attachment.is_synced = true;
            }
            None => self.attachment = None,
        }
    }

    pub fn handle_command(&mut self, command: &WorkerCommand) {
        let own_connection = self.connection();
        let Some(attachment) = &mut self.attachment else { return };
        match command {
            WorkerCommand::Join { connection, .. } if *connection == own_connection => attachment.joined = true,
            WorkerCommand::Batch { room, events, .. } if *room == self.room && attachment.joined => {
                attachment.frames.extend(events.iter().flat_map(|encoded| encoded.events()).map(|event| Arc::new(event.clone())));
            }
            _ => {}
        }
    }
}
