//! The answers that this node is generating, and the signals that stream them.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use schema::rest::{AssistantAnswer, AssistantOutcome, SummaryCoverage};
use schema::{JobId, RoomId, UserId};
use tokio::sync::Notify;
use uuid::Uuid;

use crate::Host;

const SIGNAL: &str = "assistant";

pub struct LiveAnswer {
    host: Host,
    pub id: JobId,
    pub room: RoomId,
    pub asker: UserId,
    pub is_private: bool,
    pub stop: Notify,
    /// Exactly what the signals so far add up to.
    state: Mutex<AssistantAnswer>,
}

/// What is being generated.
pub enum Subject {
    Question(u64),
    Summary(SummaryCoverage),
}

impl LiveAnswer {
    pub fn snapshot(&self) -> AssistantAnswer {
        self.state.lock().clone()
    }

    /// Records that only the newest `messages` fit into a summary's prompt.
    pub fn limit_coverage(&self, messages: usize) {
        if let Some(coverage) = &mut self.state.lock().summary {
            coverage.partial |= messages < coverage.messages as usize;
            coverage.messages = messages as u32;
        }
    }

    /// Sends the part of `text` that goes beyond the published text.
    pub fn publish(&self, text: &str, outcome: Option<AssistantOutcome>) {
        let mut state = self.state.lock();
        let added = text.get(state.text.len()..).unwrap_or_default();
        state.text.push_str(added);
        state.version += 1;
        state.outcome = outcome;
        self.signal(&AssistantAnswer { text: added.to_owned(), summary: state.summary.clone(), ..*state });
    }

    fn signal(&self, update: &AssistantAnswer) {
        let data = serde_json::json!(update).to_string();
        if self.is_private {
            self.host.signal_user(self.asker, SIGNAL, data);
        } else {
            self.host.signal_room(self.room, SIGNAL, data);
        }
    }
}

#[derive(Clone, Default)]
pub struct Answers(Arc<Mutex<HashMap<RoomId, Vec<Arc<LiveAnswer>>>>>);

/// Keeps an answer listed.
pub struct Registration {
    answers: Answers,
    pub live: Arc<LiveAnswer>,
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.answers.remove(&self.live);
    }
}

impl Answers {
    /// Lists and announces an empty answer.
    pub fn start(&self, host: &Host, room: RoomId, asker: UserId, thread: Option<u64>, subject: Subject) -> Registration {
        let (question, summary) = match subject {
            Subject::Question(seq) => (Some(seq), None),
            Subject::Summary(coverage) => (None, Some(coverage)),
        };
        let (id, is_private) = (JobId(Uuid::now_v7()), summary.is_some());
        let state = AssistantAnswer { id, room, asker, question, thread, summary, version: 0, text: String::new(), outcome: None };
        let live = Arc::new(LiveAnswer { host: host.clone(), id, room, asker, is_private, stop: Notify::new(), state: Mutex::new(state) });
        self.0.lock().entry(room).or_default().push(live.clone());
        live.signal(&live.snapshot());
        Registration { answers: self.clone(), live }
    }

    pub fn visible_to(&self, user: UserId, room: RoomId) -> Vec<Arc<LiveAnswer>> {
        let mut answers = self.0.lock().get(&room).cloned().unwrap_or_default();
        answers.retain(|live| !live.is_private || live.asker == user);
        answers
    }

    pub fn remove(&self, live: &LiveAnswer) {
        let mut rooms = self.0.lock();
        let Some(answers) = rooms.get_mut(&live.room) else { return };
        answers.retain(|other| other.id != live.id);
        if answers.is_empty() {
            rooms.remove(&live.room);
        }
    }
}
