//! Posts the messages of one room in batches, each followed by its reactions and pins.

use anyhow::Context as _;
use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::{self, Origin};
use schema::limits::ATTACHMENTS_MAX;
use schema::{Cmid, EventBody, Role, RoomKind, UserId};

use super::annotations::Annotations;
use super::links::Deferred;
use super::run::{Run, describe};
use super::target::{BATCH, Command, Target};
use super::{finish, ids, repair, slack_links};
use crate::platform::host::reference_to;
use crate::platform::text::split;
use crate::transfer::model::{Message, Room};
use crate::transfer::read::Format;
use crate::transfer::skips;

const MISSING_ROOT: &str = "_(the first message of this thread was deleted or not imported)_";

pub struct Writer {
    pub target: Target,
    room: Room,
    posts: Vec<Command>,
    annotations: Annotations,
    /// Messages since the last flush.
    unflushed: usize,
    /// Messages of an earlier import, to compare with what is stored.
    existing: Vec<(Cmid, Message)>,
    /// The time and seq of the last of those.
    previous: (u64, u64),
    has_old_threads: bool,
    /// Lines that may be deleted messages of a 0.1.0 import. The next line decides.
    held: Vec<(Cmid, UserId, Message)>,
}

impl Writer {
    pub fn new(room: Room, target: Target) -> Self {
        let (posts, annotations, existing, held) = Default::default();
        Self { target, room, posts, annotations, unflushed: 0, existing, previous: (0, 0), has_old_threads: false, held }
    }

    pub async fn add(&mut self, run: &mut Run<'_>, mut message: Message) -> anyhow::Result<()> {
        let first = ids::message(self.target.id, &message.key);
        let known = self.target.events.entry(first)?;
        known.occurrences += 1;
        let id = match known.occurrences {
            1 => first,
            occurrence if message.repeatable => ids::occurrence(first, occurrence),
            _ => {
                run.report.skip("message that the export repeats", &describe(&message));
                return Ok(());
            }
        };
        let awaits_targets = self.rewrite_links(run, &mut message).await?;
        let is_line = message.unconverted && message.repeatable;
        let seq = self.target.seq(id)?;
        if seq > 0 || self.target.released.take(&message) {
            self.settle_held(run).await?;
            run.report.existing += 1;
        } else {
            match run.authors.account(&message.author).await? {
                None => run.report.skip(skips::ERASED_AUTHOR, &describe(&message)),
                Some(author) if self.target.released.take_deleted(author) => run.report.existing += 1,
                Some(author) if is_line && self.target.released.may_be_leading(self.held.len(), author) => {
                    self.held.push((id, author, message));
                    return Ok(());
                }
                Some(author) => {
                    self.settle_held(run).await?;
                    self.post(run, id, author, &message).await?;
                    if awaits_targets && !run.options.dry_run {
                        self.defer(run, id, true, message.clone())?;
                    }
                }
            }
        }
        self.annotations.add(run, &mut self.target, id, &message).await?;
        if seq > 0 || run.format == Format::Discord {
            self.note_stand_in(run, id, &message).await?;
        }
        // A line's text is part of its identity, so it cannot differ.
        if seq > 0 && !is_line {
            if message.at > self.previous.0 && seq < self.previous.1 {
                run.report.warn("message that an earlier import put out of order", &describe(&message));
            }
            (self.previous, self.has_old_threads) = ((message.at, seq), self.has_old_threads || message.thread.is_some());
            // Only their order tells such messages apart, and the next export may change it.
            if message.repeatable && self.target.seq(ids::occurrence(first, 2))? > 0 {
                run.report.warn("message not compared, because another has the same time and author", &describe(&message));
            } else if awaits_targets {
                self.defer(run, id, false, message)?;
            } else {
                self.existing.push((id, message));
            }
        }
        self.unflushed += 1;
        if self.unflushed.max(self.annotations.count()) >= BATCH || self.existing.len() >= repair::MESSAGES_AT_ONCE {
            self.flush(run).await?;
        }
        Ok(())
    }

    async fn settle_held(&mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        let were_deleted = self.target.released.confirms_leading(self.held.len());
        for (id, author, message) in std::mem::take(&mut self.held) {
            if were_deleted {
                run.report.existing += 1;
            } else {
                self.post(run, id, author, &message).await?;
            }
        }
        Ok(())
    }

    /// Returns whether a link remains whose target may be imported later.
    async fn rewrite_links(&mut self, run: &mut Run<'_>, message: &mut Message) -> anyhow::Result<bool> {
        let links = if run.format == Format::Slack { slack_links::find(&message.text) } else { Vec::new() };
        if links.is_empty() {
            return Ok(false);
        }
        let room = self.target.id;
        if links.iter().filter_map(|link| link.message.as_deref()).any(|key| self.is_queued(ids::message(room, key))) {
            self.flush_posts(run).await?;
        }
        let replaced = run.links.rewrite(&run.authors.workspace, room, Some(&mut self.target), &links, &mut message.text).await?;
        Ok(replaced < links.len())
    }

    fn defer(&self, run: &mut Run<'_>, id: Cmid, is_new: bool, message: Message) -> anyhow::Result<()> {
        run.links.defer(&Deferred { workspace: run.authors.workspace.clone(), room: self.target.id, id, is_new, message })
    }

    /// Posts a placeholder for a missing root. A Discord thread needs no root, since its first message carries its title.
    async fn thread_root(&mut self, run: &mut Run<'_>, message: &Message) -> anyhow::Result<Option<u64>> {
        let Some(root) = message.thread.as_ref().map(|key| ids::message(self.target.id, key)) else { return Ok(None) };
        if let Some(seq) = self.seq_or_reference(root)? {
            return Ok(Some(seq));
        }
        let stand_in = ids::stand_in(root);
        if self.target.seq(stand_in)? == 0 && run.format != Format::Discord {
            run.report.warn("thread whose first message is missing", &describe(message));
            let origin = Some(Origin { at: message.at, thread: None });
            let placeholder = event::Message { text: MISSING_ROOT.into(), origin, converted: true, ..Default::default() };
            self.posts.push((UserId::SYSTEM, stand_in, RoomCommand::post(placeholder)));
        }
        self.seq_of(run, stand_in).await
    }

    /// Further replies join the thread of a stored reply that has neither root nor placeholder. Up to release 0.3.0, the first reply
    /// became the root.
    async fn note_stand_in(&mut self, run: &mut Run<'_>, id: Cmid, message: &Message) -> anyhow::Result<()> {
        let host = &run.cx.host;
        let room = self.target.id;
        let Some(root) = message.thread.as_ref().map(|key| ids::message(room, key)) else { return Ok(()) };
        if self.target.seq(root)? > 0 || self.is_queued(root) || self.target.seq(ids::stand_in(root))? > 0 {
            return Ok(());
        }
        let Some(mut seq) = self.seq_of(run, id).await? else { return Ok(()) };
        if !run.options.dry_run {
            let seqs = [seq];
            let (events, _) = store::retry_unknown(|| host.messages_at_unchecked(room, &seqs)).await?;
            if let Some(EventBody::Message(stored)) = events.first().map(|event| &event.body) {
                seq = stored.thread.map_or(seq, |thread| thread.root);
            }
        }
        self.target.events.entry(ids::stand_in(root))?.seq = seq.try_into()?;
        Ok(())
    }

    fn is_queued(&self, id: Cmid) -> bool {
        self.posts.iter().any(|(_, queued, _)| *queued == id)
    }

    async fn seq_of(&mut self, run: &mut Run<'_>, id: Cmid) -> anyhow::Result<Option<u64>> {
        if self.is_queued(id) {
            self.flush_posts(run).await?;
        }
        self.seq_or_reference(id)
    }

    /// How the next post names a message. A reference is valid only among the queued posts.
    fn seq_or_reference(&mut self, id: Cmid) -> anyhow::Result<Option<u64>> {
        Ok(match self.target.seq(id)? {
            0 => self.is_queued(id).then(|| reference_to(id)),
            seq => Some(seq),
        })
    }

    /// A message past our limits becomes several. The last has the message's own id, so a rerun completes an interrupted one.
    async fn post(&mut self, run: &mut Run<'_>, id: Cmid, author: UserId, message: &Message) -> anyhow::Result<()> {
        if self.room.members.is_none() && self.room.kind == RoomKind::Channel && !self.target.members.contains_key(&author) {
            self.target.add_members(&run.admit_to_workspace(vec![(author, Role::Member)]).await?).await?;
        }
        if message.at < self.target.latest_at {
            run.report.warn("message added after newer ones", &describe(message));
        }
        self.target.latest_at = self.target.latest_at.max(message.at);
        let thread = self.thread_root(run, message).await?.map(|root| Thread { root, broadcast: message.broadcast });
        let reply = match &message.reply {
            Some(key) => self.seq_or_reference(ids::message(self.target.id, key))?,
            None => None,
        };
        let (text, mut attachments) = run.content(self.target.id, author, message).await?;
        let label = message.label.as_ref().map(|label| label[..label.floor_char_boundary(200)].to_owned());
        let mut pieces = split(&text).into_iter();
        for part in 0.. {
            let piece = pieces.next().unwrap_or_default();
            let post = event::Message {
                text: if piece.trim().is_empty() { String::new() } else { piece },
                attachments: attachments.drain(..attachments.len().min(ATTACHMENTS_MAX)).collect(),
                origin: Some(Origin { at: message.at, thread: label.clone() }),
                converted: !message.unconverted,
                custom: message.custom.clone(),
                thread,
                reply,
                ..Default::default()
            };
            let is_last = pieces.as_slice().is_empty() && attachments.is_empty();
            let post = RoomCommand::post(post);
            if let Some(text) = post.text().filter(|text| is_last && message.edited && !text.is_empty()) {
                self.annotations.mark_edited(id, text);
            }
            self.posts.push((author, if is_last { id } else { ids::part(id, part) }, post));
            if is_last {
                break;
            }
        }
        Ok(())
    }

    async fn flush_posts(&mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        for result in self.target.submit(std::mem::take(&mut self.posts)).await? {
            result.with_context(|| format!("{:?} refused a message", self.room.name))?;
            run.report.messages += 1;
        }
        Ok(())
    }

    pub async fn flush(&mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        self.unflushed = 0;
        run.cx.host.until_imports_may_run().await;
        self.flush_posts(run).await?;
        self.annotations.flush(run, &mut self.target).await?;
        Box::pin(repair::repair(run, &mut self.target, &std::mem::take(&mut self.existing), false)).await?;
        self.target.limit_memory().await
    }

    pub async fn finish(mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        self.settle_held(run).await?;
        self.flush(run).await?;
        if run.options.dry_run { Ok(()) } else { finish::finish(&run.cx.host, &self.room, self.target, self.has_old_threads).await }
    }
}
