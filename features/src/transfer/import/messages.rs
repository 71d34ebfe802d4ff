//! Posts the messages of one room in batches, each followed by its reactions and pins.

use std::collections::HashMap;

use anyhow::Context as _;
use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::{self, Origin};
use schema::limits::{ATTACHMENTS_MAX, TEXT_BYTES_MAX};
use schema::{Cmid, Role, RoomKind, RoomSettings, UserId};

use super::ids;
use super::run::Run;
use super::target::{BATCH, Command, Target};
use crate::transfer::model::{Message, Room};

pub struct Writer {
    pub target: Target,
    room: Room,
    is_new: bool,
    posts: Vec<Command>,
    /// Reactions and pins, with the id of their message, whose seq may not be known yet. A pin has no emoji.
    annotations: Vec<(Cmid, UserId, Cmid, Option<String>)>,
    /// The first reply stands in for a thread root that the export lacks.
    stand_ins: HashMap<Cmid, Cmid>,
    /// Lines that may be deleted messages of a 0.1.0 import. The next line decides.
    held: Vec<(Cmid, UserId, Message)>,
}

impl Writer {
    pub fn new(room: Room, target: Target, is_new: bool) -> Self {
        Self { target, room, is_new, posts: Vec::new(), annotations: Vec::new(), stand_ins: HashMap::new(), held: Vec::new() }
    }

    pub async fn add(&mut self, run: &mut Run<'_>, message: Message) -> anyhow::Result<()> {
        let first = ids::message(self.target.id, &message.key);
        let known = self.target.known(first);
        known.met += 1;
        let id = match known.met {
            1 => first,
            occurrence if message.repeatable => ids::related(first, &format!("occurrence {occurrence}")),
            _ => {
                run.report.skip("message that the export repeats");
                return Ok(());
            }
        };
        let root = self.thread_root(id, &message);
        let is_line = message.unconverted && message.repeatable;
        if self.target.known(id).seq > 0 || self.target.released.take(&message) {
            self.settle_held(run).await?;
            run.report.existing += 1;
        } else {
            match run.authors.account(&message.author).await? {
                None => run.report.skip("message of an erased account"),
                Some(author) if self.target.released.take_deleted(author) => run.report.existing += 1,
                Some(author) if is_line && self.target.released.may_be_leading(self.held.len(), author) => {
                    self.held.push((id, author, message));
                    return Ok(());
                }
                Some(author) => {
                    self.settle_held(run).await?;
                    self.post(run, id, author, root, &message).await?;
                }
            }
        }
        self.annotate(run, id, message).await?;
        if self.posts.len().max(self.annotations.len()) >= BATCH {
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
                self.post(run, id, author, None, &message).await?;
            }
        }
        Ok(())
    }

    fn thread_root(&mut self, id: Cmid, message: &Message) -> Option<Cmid> {
        let root = ids::message(self.target.id, message.thread.as_ref()?);
        let exists = self.target.known(root).seq > 0 || self.is_queued(root);
        Some(if exists { root } else { *self.stand_ins.entry(root).or_insert(id) })
    }

    fn is_queued(&self, id: Cmid) -> bool {
        self.posts.iter().any(|(_, queued, _)| *queued == id)
    }

    async fn seq_of(&mut self, run: &mut Run<'_>, id: Option<Cmid>) -> anyhow::Result<Option<u64>> {
        let Some(id) = id else { return Ok(None) };
        if self.is_queued(id) {
            self.flush(run).await?;
        }
        Ok(Some(self.target.known(id).seq.into()).filter(|seq| *seq > 0))
    }

    /// A message past our limits becomes several. The last has the message's own id, so a rerun completes an interrupted one.
    async fn post(&mut self, run: &mut Run<'_>, id: Cmid, author: UserId, root: Option<Cmid>, message: &Message) -> anyhow::Result<()> {
        if self.room.members.is_none() && self.room.kind == RoomKind::Channel && !self.target.members.contains_key(&author) {
            self.target.add_members(&run.admit_to_workspace(vec![(author, Role::Member)]).await?).await?;
        }
        let thread = self.seq_of(run, root).await?.map(|root| Thread { root, broadcast: message.broadcast });
        let quoted = message.reply.as_ref().map(|key| ids::message(self.target.id, key));
        let reply = self.seq_of(run, quoted).await?;
        let (mut text, mut attachments) = run.content(self.target.id, author, message).await?;
        let label = message.label.as_ref().map(|label| label[..label.floor_char_boundary(200)].to_owned());
        for part in 1.. {
            let piece: String = text.drain(..text.floor_char_boundary(TEXT_BYTES_MAX)).collect();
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
            let is_last = text.is_empty() && attachments.is_empty();
            self.posts.push((author, if is_last { id } else { ids::related(id, &format!("part {part}")) }, RoomCommand::post(post)));
            if is_last {
                break;
            }
        }
        Ok(())
    }

    async fn annotate(&mut self, run: &mut Run<'_>, message_id: Cmid, message: Message) -> anyhow::Result<()> {
        for (emoji, key) in message.reactions {
            let id = ids::related(message_id, &format!("reaction {emoji} {key}"));
            if self.target.known(id).seq == 0 {
                match run
                    .authors
                    .account(&key)
                    .await?
                    .filter(|user| self.room.kind == RoomKind::Direct || self.target.role(*user).is_some())
                {
                    Some(user) => self.annotations.push((message_id, user, id, Some(emoji))),
                    None => run.report.skip("reaction of a former member"),
                }
            }
        }
        if let Some(id) = message.pinned.then(|| ids::related(message_id, "pin")).filter(|id| self.target.known(*id).seq == 0) {
            self.annotations.push((message_id, UserId::SYSTEM, id, None));
        }
        Ok(())
    }

    pub async fn flush(&mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        for result in self.target.submit(std::mem::take(&mut self.posts)).await? {
            result.with_context(|| format!("{:?} refused a message", self.room.name))?;
            run.report.messages += 1;
        }
        let (mut commands, mut are_pins) = (Vec::new(), Vec::new());
        for (message, user, id, emoji) in self.annotations.drain(..) {
            let target = self.target.known(message).seq.into();
            are_pins.push(emoji.is_none());
            commands.push((
                user,
                id,
                emoji.map_or(RoomCommand::Pin { target, on: true }, |emoji| RoomCommand::React { target, emoji, on: true }),
            ));
        }
        for (result, is_pin) in self.target.submit(commands).await?.into_iter().zip(are_pins) {
            match result {
                Ok(()) if is_pin => run.report.pins += 1,
                Ok(()) => run.report.reactions += 1,
                Err(refused) => run.report.skip(&format!("reaction or pin: {}", refused.0.message)),
            }
        }
        Ok(())
    }

    /// A new room is archived if its source was, and starts out read by the members that the source lists.
    pub async fn finish(mut self, run: &mut Run<'_>) -> anyhow::Result<()> {
        self.settle_held(run).await?;
        self.flush(run).await?;
        let (host, id) = (&run.cx.host, self.target.id);
        let Some(view) = host.room(id).await?.filter(|_| self.is_new && self.room.members.is_some()) else { return Ok(()) };
        if self.room.archived && self.room.kind != RoomKind::Direct {
            let owner = self.target.members.iter().max_by_key(|(_, role)| **role).map_or(UserId::SYSTEM, |(user, _)| *user);
            self.target
                .change(owner, RoomCommand::Settings { settings: RoomSettings { archived: true, ..(*view.settings).clone() } })
                .await?;
        }
        for user in self.target.members.into_keys() {
            host.mark_read(user, id, view.head, view.ordinal).await;
        }
        Ok(())
    }
}
