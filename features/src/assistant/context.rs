//! Reads what the model may see: the current text of one room's messages.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use schema::error::RequestError;
use schema::record::User;
use schema::rest::CurrentMessage;
use schema::{Event, EventBody, RoomId, UserId, mention};

use super::prompt::{Context, Line};
use super::{Assistant, keywords};
use crate::platform::{current, rows};
use crate::tenants::Tenants;
use crate::threads::Threads;

const SYSTEM_PROMPT: &str = "You are a helpful assistant in a team chat. Each user message starts with its author's name. \
    Answer the last message concisely, in its language. If you do not know something, say so.";
/// Older messages reach an answer through search.
const RECENT_EVENTS: u64 = 60;
const THREAD_REPLIES: u64 = 500;
const EVENTS_PER_READ: u64 = 256;
const CANDIDATES_MAX: usize = 24;
const SOURCES_MAX: usize = 5;
const NAMES_MAX: usize = 1024;
const NAMES_PER_READ: usize = 64;

impl Assistant {
    /// `quoted` is the message that the question replies to.
    pub(super) async fn question_context(
        &self,
        question: &CurrentMessage,
        quoted: Option<u64>,
        head: u64,
        instructions: &str,
    ) -> Result<Context, RequestError> {
        let (history, sources) = tokio::try_join!(self.conversation(question, head), self.sources(question, quoted))?;
        let names = self.names(&[history.as_slice(), sources.as_slice(), std::slice::from_ref(question)]).await?;
        let turn = |message: &CurrentMessage| {
            let line = names.line(message);
            if message.user == UserId::ASSISTANT { Line { author: None, ..line } } else { line }
        };
        Ok(Context {
            system: self.system_prompt(instructions),
            history: history.iter().map(turn).collect(),
            sources: sources.iter().map(|message| names.line(message)).collect(),
            request: format!("{}: {}", names.of(question.user), names.line(question).text),
        })
    }

    pub(super) fn system_prompt(&self, room_instructions: &str) -> String {
        let parts = [SYSTEM_PROMPT, self.settings.instructions.as_str(), room_instructions];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n\n")
    }

    /// What precedes the question in its thread or the main timeline, and the answers that were posted while it waited.
    async fn conversation(&self, question: &CurrentMessage, head: u64) -> Result<Vec<CurrentMessage>, RequestError> {
        let from = question.seq.saturating_sub(RECENT_EVENTS).max(1);
        let mut messages = match question.thread {
            Some(thread) => self.thread_messages(question.room, thread.root, head).await?.0,
            // Later edits and deletions are too far away to read through.
            None if head > question.seq + EVENTS_PER_READ => {
                let seqs: Vec<u64> = (from..question.seq).collect();
                self.messages_at(question.room, &seqs).await?
            }
            None => self.messages_since(question.room, from, head).await?,
        };
        messages.retain(|message| question.thread.is_some() || message.thread.is_none_or(|thread| thread.broadcast));
        messages.retain(|message| message.seq < question.seq || message.user == UserId::ASSISTANT);
        Ok(messages)
    }

    /// The quoted message and the best search results. The assistant's own answers and questions to it are no evidence.
    async fn sources(&self, question: &CurrentMessage, quoted: Option<u64>) -> Result<Vec<CurrentMessage>, RequestError> {
        let terms = keywords::terms(&question.text);
        let mut ranked = keywords::rank(&self.search.matches_per_term(question.room, &terms, question.seq).await?);
        ranked.retain(|(seq, _)| Some(*seq) != quoted);
        ranked.truncate(CANDIDATES_MAX);
        let mut sources = self.messages_at(question.room, quoted.as_slice()).await?;
        let mut best_score: usize = 0;
        for (seq, score) in ranked {
            if sources.len() == SOURCES_MAX || score * 2 < best_score {
                break;
            }
            let Some(message) = self.messages_at(question.room, &[seq]).await?.pop() else { continue };
            if message.user != UserId::ASSISTANT && !mentions_assistant(&message.text) && keywords::is_relevant(&message.text, &terms) {
                best_score = best_score.max(score);
                sources.push(message);
            }
        }
        Ok(sources)
    }

    /// Empty if the assistant may not read the room.
    pub(super) async fn messages_at(&self, room: RoomId, seqs: &[u64]) -> Result<Vec<CurrentMessage>, RequestError> {
        let Some(room) = self.host.try_room_for(UserId::ASSISTANT, room).await? else { return Ok(Vec::new()) };
        let (events, marks) = room.messages_at(seqs).await?;
        Ok(current_messages(events.iter().chain(&marks).collect()))
    }

    /// It reads up to the head, so it sees every edit and deletion.
    pub(super) async fn messages_since(&self, room: RoomId, from: u64, head: u64) -> Result<Vec<CurrentMessage>, RequestError> {
        let Some(room) = self.host.try_room_for(UserId::ASSISTANT, room).await? else { return Ok(Vec::new()) };
        let events = room.events(from, head).await?;
        Ok(current_messages(events.iter().map(Arc::as_ref).collect()))
    }

    /// The root and the latest replies, and whether there are older replies. The thread index lags, so recent events complete it.
    pub(super) async fn thread_messages(&self, room: RoomId, root: u64, head: u64) -> Result<(Vec<CurrentMessage>, bool), RequestError> {
        let (mut messages, has_more) =
            match Threads::new(self.host.clone()).page(UserId::ASSISTANT, (room, root), None, THREAD_REPLIES, true).await {
                Ok((page, _)) => (current_messages(page.events.iter().chain(&page.marks).collect()), page.cursor.is_some()),
                Err(error) if error.code == schema::ErrorCode::NotFound => (Vec::new(), false),
                Err(error) => return Err(error),
            };
        let indexed = messages.last().map_or(0, |message| message.seq);
        let recent = self.messages_since(room, indexed.max(head.saturating_sub(RECENT_EVENTS)) + 1, head).await?;
        messages.extend(recent.into_iter().filter(|message| message.thread.is_some_and(|thread| thread.root == root)));
        Ok((messages, has_more))
    }

    /// The names of the authors and the mentioned users. The messages must be of one room.
    pub(super) async fn names(&self, groups: &[&[CurrentMessage]]) -> Result<Names, RequestError> {
        let mut users = BTreeSet::new();
        let mut mentioned = BTreeSet::new();
        let mut room = RoomId::default();
        for message in groups.iter().copied().flatten() {
            room = message.room;
            users.insert(message.user);
            mentioned.extend(mention::mentions(&message.text, mention::USERS_MAX));
        }
        let mentioned: Vec<UserId> = mentioned.into_iter().take(NAMES_MAX).collect();
        users.extend(Tenants::new(self.host.clone()).nameable(room, mentioned).await?);
        let users: Vec<UserId> = users.into_iter().take(NAMES_MAX).collect();
        let mut names = HashMap::from([(UserId::SYSTEM, UserId::SYSTEM_NAME.to_owned())]);
        for chunk in users.chunks(NAMES_PER_READ) {
            let keys = chunk.iter().copied().map(User::key_of).collect();
            let accounts = rows::get_all::<User>(&self.host, keys).await?;
            names.extend(accounts.into_iter().flatten().map(|user| (user.id, user.display)));
        }
        Ok(Names(names))
    }
}

pub(crate) fn mentions_assistant(text: &str) -> bool {
    mention::mentions(text, mention::USERS_MAX).contains(&UserId::ASSISTANT)
}

fn current_messages(events: Vec<&Event>) -> Vec<CurrentMessage> {
    let edits = current::edits(events.iter().copied());
    let deletions = events.iter().filter(|event| matches!(event.body, EventBody::Delete { .. }));
    let deleted: HashSet<u64> = deletions.filter_map(|event| event.body.target()).collect();
    let mut messages = Vec::new();
    for event in events.into_iter().filter(|event| !deleted.contains(&event.seq)) {
        let Some(mut message) = current::message_of(event, edits.get(&event.seq).copied()) else { continue };
        if let Some(length) = answer_length(event) {
            message.text = message.text.chars().take(length).collect();
        }
        if !message.text.is_empty() {
            messages.push(message);
        }
    }
    messages
}

/// The length of an earlier answer without its notice and sources, which the model would imitate.
fn answer_length(event: &Event) -> Option<usize> {
    let EventBody::Message(message) = &event.body else { return None };
    let custom = message.custom.as_ref().filter(|_| event.user == UserId::ASSISTANT)?;
    Some(custom.field("assistant")?["length"].as_u64()? as usize)
}

pub struct Names(HashMap<UserId, String>);

impl Names {
    fn of(&self, user: UserId) -> &str {
        self.0.get(&user).map_or("Unknown user", String::as_str)
    }

    pub fn line(&self, message: &CurrentMessage) -> Line {
        let mut text = message.text.clone();
        for user in mention::mentions(&message.text, mention::USERS_MAX) {
            text = text.replace(&format!("<@{user}>"), &format!("@{}", self.of(user)));
        }
        Line { seq: message.seq, author: Some(self.of(message.user).to_owned()), text }
    }
}
