//! Request and response bodies for the AI assistant.

use serde::{Deserialize, Serialize};

use crate::{JobId, RoomId, UserId};

/// How an answer or summary ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum AssistantOutcome {
    Complete,
    Stopped,
    Truncated,
    Interrupted,
    Timeout,
    ContextOverflow,
    ModelRateLimited,
    RateLimited,
    Busy,
    Blocked,
    Failed,
}

/// The assistant's state in a room. `encrypted` and `unsupported` (a workspace, or a direct room of two users) cannot be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum AssistantState {
    On,
    Off,
    Encrypted,
    Unsupported,
}

/// What a summary is about. `recent` applies if nothing is unread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SummaryScope {
    Unread,
    Recent,
    Thread,
}

request_bodies! {
    /// Absent fields stay unchanged.
    UpdateRoomAssistant {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        enabled: Option<bool>,
        /// Added to the system prompt. At most 4,000 characters.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instructions: Option<String>,
    }
    /// Without fields, the summary covers the caller's unread messages.
    StartSummary {
        /// Summarize the thread with this root seq.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<u64>,
        /// The first seq that counts as unread, instead of the one after the read marker. Ignored for a thread.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<u64>,
    }
}

response_bodies! {
    /// The server's assistant.
    AssistantInfo {
        /// False if the assistant is not configured or its account is disabled.
        available: bool,
        /// The bot account. Its id is the same on every server.
        user: UserId,
        /// Empty if the assistant is not configured.
        model: String,
    }
    /// The assistant's settings in one room.
    RoomAssistant {
        state: AssistantState,
        instructions: String,
        /// Whether the caller may change the settings and stop other users' answers.
        can_manage: bool,
    }
    /// The messages that a summary is based on.
    SummaryCoverage {
        scope: SummaryScope,
        messages: u32,
        /// Whether older messages of the scope were left out to fit the context budget.
        partial: bool,
    }
    /// An answer that is being generated, or a private summary. It is also the data of the `assistant` signal.
    AssistantAnswer {
        /// An answer that restarts on another node gets a new id.
        id: JobId,
        room: RoomId,
        asker: UserId,
        /// The seq of the question. Absent for a summary.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        question: Option<u64>,
        /// The root seq of the thread.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        summary: Option<SummaryCoverage>,
        /// Starts at 0 and rises by 1 with each signal.
        version: u32,
        /// The text so far. In a signal, only the text added since the previous version.
        text: String,
        /// Present once generation has ended.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        outcome: Option<AssistantOutcome>,
    }
    /// A room's answers in progress, and the caller's latest summary.
    AssistantAnswers { answers: Vec<AssistantAnswer> }
}
