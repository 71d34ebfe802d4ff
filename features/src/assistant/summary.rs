//! Private summaries and the `/summarize` command. A summary exists only in the memory of the room's owner node.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::{
    AssistantAnswer, AssistantOutcome, AssistantState, CurrentMessage, SlashCommand, StartSummary, SummaryCoverage, SummaryScope,
};
use schema::{ErrorCode, RoomId, UserId};

use super::live::{Registration, Subject};
use super::prompt::Context;
use super::{Assistant, telemetry};
use crate::commands::{BuiltIn, Invocation, Reply};
use crate::integrations::validate;

const REQUEST: &str = "Summarize the conversation above in a few bullet points: topics, decisions and open questions. \
    Write in the language of the conversation.";
const UNREAD_EVENTS_MAX: u64 = 2_000;
const RECENT_EVENTS: u64 = 100;
const RETENTION: Duration = Duration::from_secs(600);

impl Assistant {
    /// Replaces the user's previous summary in the room.
    pub(super) async fn start_summary(
        self: Arc<Self>,
        user: UserId,
        room: RoomId,
        request: StartSummary,
    ) -> Result<AssistantAnswer, RequestError> {
        self.host.permit(user, room, Action::UseAssistant).await?;
        let status = self.status(room).await?;
        status.require_supported()?;
        if status.state != AssistantState::On {
            return Err(RequestError::new(ErrorCode::Forbidden, "the assistant is off in this room; a moderator can turn it on"));
        }
        if !self.admit(user).await? {
            telemetry::requests(AssistantOutcome::RateLimited).increment(1);
            return Err(RequestError::new(ErrorCode::RateLimited, "you have reached your hourly limit for the assistant; try again later"));
        }
        let (messages, scope, partial) = self.select_messages(user, room, &request, status.head).await?;
        validate::require(!messages.is_empty(), "there are no messages to summarize")?;
        let names = self.names(&[messages.as_slice()]).await?;
        let context = Context {
            system: self.system_prompt(&status.settings.instructions),
            history: messages.iter().map(|message| names.line(message)).collect(),
            sources: Vec::new(),
            request: REQUEST.to_owned(),
        };
        for previous in self.answers.visible_to(user, room).iter().filter(|live| live.is_private) {
            self.answers.remove(previous);
            previous.stop.notify_one();
        }
        let coverage = SummaryCoverage { scope, messages: messages.len() as u32, partial };
        let registration = self.start_answer(room, user, request.thread, Subject::Summary(coverage));
        let started = registration.live.snapshot();
        crate::task::spawn(self.run_summary(registration, context));
        Ok(started)
    }

    /// Also returns whether older messages of the scope were left out.
    async fn select_messages(
        &self,
        user: UserId,
        room: RoomId,
        request: &StartSummary,
        head: u64,
    ) -> Result<(Vec<CurrentMessage>, SummaryScope, bool), RequestError> {
        if let Some(root) = request.thread {
            validate::require((1..=head).contains(&root), "field `thread`: no such message")?;
            let (messages, partial) = self.thread_messages(room, root, head).await?;
            return Ok((messages, SummaryScope::Thread, partial));
        }
        let read = match request.from {
            Some(from) => from.saturating_sub(1),
            None => self.host.session_read_seq(user, room).await.ok_or(ErrorCode::Unavailable)?,
        };
        let after = read.max(head.saturating_sub(UNREAD_EVENTS_MAX));
        let unread = self.messages_since(room, after + 1, head).await?;
        if !unread.is_empty() {
            return Ok((unread, SummaryScope::Unread, after > read));
        }
        Ok((self.messages_since(room, head.saturating_sub(RECENT_EVENTS) + 1, head).await?, SummaryScope::Recent, false))
    }

    async fn run_summary(self: Arc<Self>, registration: Registration, context: Context) {
        let (generated, outcome) = self.generate(&registration.live, &context).await;
        drop(context);
        telemetry::requests(outcome).increment(1);
        registration.live.publish(&generated.text, Some(outcome));
        let _ = tokio::time::timeout(RETENTION, registration.live.stop.notified()).await;
    }
}

/// `/summarize`, optionally with `from:SEQ`.
pub struct Summarize(pub Arc<Assistant>);

impl BuiltIn for Summarize {
    fn describe(&self) -> SlashCommand {
        let description = "Summarize unread messages or this thread, only for you".to_owned();
        SlashCommand { name: "summarize".into(), description, usage: String::new() }
    }

    fn run(&self, invocation: Invocation) -> BoxFuture<'_, Result<Reply, RequestError>> {
        let from = invocation.text.split_whitespace().find_map(|word| word.strip_prefix("from:")?.parse::<u64>().ok());
        let request = StartSummary { thread: invocation.thread.map(|thread| thread.root), from };
        let user = invocation.user;
        let room = invocation.room;
        Box::pin(async move {
            match self.0.summarize(user, room, request).await {
                Ok(_) => Ok(Reply::None),
                Err(error) if matches!(error.code, ErrorCode::Forbidden | ErrorCode::BadRequest | ErrorCode::RateLimited) => {
                    Ok(Reply::Private(format!("Cannot summarize: {}.", error.message)))
                }
                Err(error) => Err(error),
            }
        })
    }
}
