//! The answers that this node is generating. They stream like any bot's message, under a signal of their own.

use schema::rest::{AssistantAnswer, AssistantOutcome, SummaryCoverage};
use schema::{JobId, RoomId, UserId};
use uuid::Uuid;

use super::Assistant;
use crate::streams::live::{self, Frame, Live};

/// Its `user` is the asker.
pub(crate) type LiveAnswer = Live<AssistantAnswer>;
pub type Registration = live::Registration<AssistantAnswer>;

impl Frame for AssistantAnswer {
    const SIGNAL: &'static str = "assistant";
    type Outcome = AssistantOutcome;

    fn progress(&mut self) -> (&mut String, &mut u32, &mut Option<AssistantOutcome>) {
        (&mut self.text, &mut self.version, &mut self.outcome)
    }
}

/// What is being generated.
pub enum Subject {
    Question(u64),
    Summary(SummaryCoverage),
}

impl LiveAnswer {
    /// Records that only the newest `messages` fit into a summary's prompt.
    pub fn limit_coverage(&self, messages: usize) {
        self.update(|answer| {
            if let Some(coverage) = &mut answer.summary {
                coverage.partial |= messages < coverage.messages as usize;
                coverage.messages = messages as u32;
            }
        });
    }
}

impl Assistant {
    /// Lists and announces an empty answer.
    pub(super) fn start_answer(&self, room: RoomId, asker: UserId, thread: Option<u64>, subject: Subject) -> Registration {
        let (question, summary) = match subject {
            Subject::Question(seq) => (Some(seq), None),
            Subject::Summary(coverage) => (None, Some(coverage)),
        };
        let id = JobId(Uuid::now_v7());
        let is_private = summary.is_some();
        let state = AssistantAnswer { id, room, asker, question, thread, summary, version: 0, text: String::new(), outcome: None };
        let mut live = Live::new(self.host.clone(), id, room, asker, state, ());
        live.is_private = is_private;
        self.answers.start(live)
    }
}
