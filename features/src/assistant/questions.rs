//! Answers the questions in the change feed, one at a time in each room.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, ensure};
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::{AssistantOutcome as Outcome, AssistantState};
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, UserId};

use super::context::mentions_assistant;
use super::generate::Generated;
use super::live::Subject;
use super::output::FinalAnswer;
use super::prompt::Context;
use super::rooms::is_private_chat;
use super::{Assistant, telemetry};
use crate::feed::Consumer;
use crate::{bots, derive_cmid, now_ms};

/// Older questions stay unanswered, for example those from a time when the assistant was not configured.
const QUESTION_AGE_MAX_MS: u64 = 24 * 3_600_000;
/// Posting is retried here, because a retry by the feed generates the answer again.
const POST_ATTEMPTS: usize = 60;
const POST_RETRY: Duration = Duration::from_millis(500);

pub(crate) struct Questions(pub Arc<Assistant>);

impl Consumer for Questions {
    fn name(&self) -> &'static str {
        "assistant"
    }

    fn wants(&self, event: &Event) -> bool {
        let EventBody::Message(message) = &event.body else { return event.body.removed() == Some(UserId::ASSISTANT) };
        let is_from_user = message.origin.is_none() && ![UserId::ASSISTANT, UserId::SYSTEM].contains(&event.user);
        let is_spoken = !message.silent && !message.is_custom_only();
        is_from_user && is_spoken && (mentions_assistant(&message.text) || is_private_chat(event.room, event.user))
    }

    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        if room.is_direct() {
            return Ok(if self.0.is_member(room).await? { 0 } else { head });
        }
        Ok(self.0.stored_settings(room).await?.enabled_at.unwrap_or(head))
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        for event in events {
            match &event.body {
                EventBody::Message(message) => Box::pin(self.0.answer(event, message)).await?,
                _ => self.0.handle_removal(room, event.seq).await?,
            }
        }
        Ok(())
    }
}

impl Assistant {
    async fn answer(&self, event: &Event, message: &Message) -> anyhow::Result<()> {
        let room = event.room;
        let question = event.seq;
        let thread = message.thread;
        let cmid = derive_cmid(&[b"assistant answer", room.as_bytes(), &question.to_be_bytes()]);
        let root = thread.map(|thread| thread.root);
        // A thread reply quotes its root only as a fallback for older clients.
        let quoted = message.reply.filter(|seq| Some(*seq) != root);
        let Some(context) = self.prepare(event, quoted, cmid).await? else { return Ok(()) };
        let is_admitted = self.admit(event.user).await?;
        let registration = self.start_answer(room, event.user, root, Subject::Question(question));
        let (generated, outcome) =
            if is_admitted { self.generate(&registration.live, &context).await } else { (Generated::default(), Outcome::RateLimited) };
        ensure!(outcome != Outcome::Interrupted || self.host.owns(room), "the room moved; its new owner answers the question");

        let base = self.settings.public_url.trim_end_matches('/');
        let link_prefix = (!base.is_empty()).then(|| format!("{base}/r/{room}/"));
        let answer = FinalAnswer {
            question,
            thread,
            is_reply: !room.is_direct(),
            text: &generated.text,
            outcome,
            sources: &generated.sources,
            link_prefix: link_prefix.as_deref(),
        };
        let is_withdrawn = self.messages_at(room, &[question]).await?.is_empty();
        let outcome = if is_withdrawn { Outcome::Stopped } else { self.post_answer(room, cmid, answer).await? };
        telemetry::requests(outcome).increment(1);
        registration.live.publish("", Some(outcome));
        Ok(())
    }

    /// `None` if the question gets no answer, or has one already.
    async fn prepare(&self, event: &Event, quoted: Option<u64>, cmid: Cmid) -> Result<Option<Context>, RequestError> {
        if now_ms() > event.at + QUESTION_AGE_MAX_MS {
            return Ok(None);
        }
        let seqs = [event.seq];
        let (status, mut question, is_bot, is_answered) = tokio::try_join!(
            self.status(event.room),
            self.messages_at(event.room, &seqs),
            async { bots::is_bot(self.host.records(), event.user).await.map_err(RequestError::from) },
            async { self.host.has_committed(UserId::ASSISTANT, event.room, cmid).await.map_err(RequestError::from) },
        )?;
        let is_on = status.state == AssistantState::On && status.settings.enabled_at < Some(event.seq);
        let Some(question) = question.pop().filter(|_| is_on && !is_bot && !is_answered) else { return Ok(None) };
        // Viewers of an open room can post, but only members may use the assistant.
        if self.host.role(event.room, event.user).await?.is_none() {
            return Ok(None);
        }
        // A ban or timeout of the assistant, or an archived room, must stop the stream as well as the final message.
        match self.host.permit(UserId::ASSISTANT, event.room, schema::authz::Action::Post).await {
            Err(error) if !is_temporary(error.code) => return Ok(None),
            result => result?,
        }
        self.question_context(&question, quoted, status.head, &status.settings.instructions).await.map(Some)
    }

    /// If a moderation rule refuses the answer, this tries it without the source links, and then posts only a notice.
    async fn post_answer(&self, room: RoomId, cmid: Cmid, answer: FinalAnswer<'_>) -> anyhow::Result<Outcome> {
        for version in [answer, FinalAnswer { link_prefix: None, ..answer }, FinalAnswer { text: "", outcome: Outcome::Blocked, ..answer }]
        {
            match self.post(room, cmid, version.message()).await? {
                // A conflict means that another node has posted its own answer.
                None | Some(ErrorCode::IdConflict) => return Ok(version.outcome),
                Some(ErrorCode::NotFound | ErrorCode::Archived) => return Ok(Outcome::Stopped),
                Some(_) => {}
            }
        }
        Ok(Outcome::Blocked)
    }

    /// Returns the code of a permanent refusal.
    async fn post(&self, room: RoomId, cmid: Cmid, message: Message) -> anyhow::Result<Option<ErrorCode>> {
        for _ in 0..POST_ATTEMPTS {
            match self.host.submit(UserId::ASSISTANT, room, cmid, RoomCommand::post(message.clone())).await {
                Ok(_) => return Ok(None),
                Err(refusal) if !is_temporary(refusal.code) => return Ok(Some(refusal.code)),
                Err(_) => tokio::time::sleep(POST_RETRY).await,
            }
        }
        bail!("the room is not accepting messages")
    }
}

fn is_temporary(code: ErrorCode) -> bool {
    use ErrorCode::*;
    matches!(code, Busy | Unavailable | Draining | RateLimited | ReadOnly | Internal)
}
