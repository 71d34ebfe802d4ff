//! Points links to Slack at the imported rooms and messages.
//!
//! A link holds its target's seq. A message whose target may still come therefore waits in a temporary file, and is edited at the end.

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Seek, Write};

use schema::{Cmid, RoomId, RoomKind};
use serde::{Deserialize, Serialize};

use super::index::Index;
use super::run::{Run, describe};
use super::slack_links::{self, Link};
use super::target::{PAGE_EVENTS, Target};
use super::{ids, repair};
use crate::transfer::context::Context;
use crate::transfer::model::{Message, Room};

pub struct Links<'a> {
    cx: &'a Context,
    /// `node.public_url`, which may be empty.
    pub base: &'a str,
    /// The rooms of this run by key, and its channels also by `workspace#name`.
    rooms: HashMap<String, RoomId>,
    /// The imported events of the rooms that links have pointed to, and how far each was read.
    events: Index,
    heads: HashMap<RoomId, u64>,
    deferred: Option<BufWriter<File>>,
}

/// A message that still has links to Slack.
#[derive(Serialize, Deserialize)]
pub struct Deferred {
    pub workspace: String,
    pub room: RoomId,
    pub id: Cmid,
    /// Otherwise an earlier import posted it, and this run has not compared it yet.
    pub is_new: bool,
    pub message: Message,
}

impl<'a> Links<'a> {
    pub fn new(cx: &'a Context, base: &'a str) -> Self {
        Self { cx, base, rooms: HashMap::new(), events: Index::default(), heads: HashMap::new(), deferred: None }
    }

    pub fn add_room(&mut self, workspace: &str, room: &Room, id: RoomId) {
        self.rooms.insert(room.key.clone(), id);
        if room.kind == RoomKind::Channel {
            self.rooms.insert(format!("{workspace}#{}", room.name), id);
        }
    }

    /// Replaces those `links` of a message in the room `from` whose targets exist, and returns their number. `open` is that room while
    /// it is being written.
    pub async fn rewrite(
        &mut self,
        workspace: &str,
        from: RoomId,
        mut open: Option<&mut Target>,
        links: &[Link],
        text: &mut String,
    ) -> anyhow::Result<usize> {
        let mut replaced = 0;
        for link in links.iter().rev() {
            for room in self.candidates(workspace, from, &link.conversation) {
                let target = open.as_deref_mut().filter(|_| room == from);
                if let Some(path) = self.path(room, target, link.message.as_deref()).await? {
                    link.redirect(text, self.base, &path);
                    replaced += 1;
                    break;
                }
            }
        }
        Ok(replaced)
    }

    /// Derived ids also find the rooms of earlier imports. The id of a direct room tells who is in it, so no other room gets it.
    fn candidates(&self, workspace: &str, from: RoomId, key: &str) -> Vec<RoomId> {
        let opened = self.rooms.get(key).or_else(|| self.rooms.get(&format!("{workspace}#{key}"))).copied();
        let mut rooms = vec![ids::channel(workspace, key), opened.unwrap_or_else(|| ids::group("slack", key))];
        rooms.dedup();
        rooms.retain(|room| *room == from || !room.is_direct());
        rooms
    }

    async fn path(&mut self, room: RoomId, open: Option<&mut Target>, message: Option<&str>) -> anyhow::Result<Option<String>> {
        let host = &self.cx.host;
        let head = match &open {
            Some(target) => target.head,
            None => store::retry_unknown(|| host.room(room)).await?.map_or(0, |view| view.head),
        };
        let Some(key) = message.filter(|_| head > 0) else { return Ok((head > 0).then(|| format!("/r/{room}"))) };
        let events = match open {
            Some(target) => &mut target.events,
            None => self.events_through(room, head).await?,
        };
        // A split message starts with its first part.
        let id = ids::message(room, key);
        let seqs = [events.entry(ids::part(id, 0))?.seq, events.entry(id)?.seq];
        Ok(seqs.into_iter().find(|seq| *seq > 0).map(|seq| format!("/r/{room}/{seq}")))
    }

    async fn events_through(&mut self, room: RoomId, head: u64) -> anyhow::Result<&mut Index> {
        let cx = self.cx;
        let read = self.heads.entry(room).or_default();
        loop {
            self.events.limit_memory(&cx.scratch_dir).await?;
            if *read >= head {
                return Ok(&mut self.events);
            }
            let from = *read + 1;
            let to = head.min(*read + PAGE_EVENTS);
            for event in store::retry_unknown(|| cx.host.events_unchecked(room, from, to)).await? {
                if event.cmid.is_imported() {
                    self.events.entry(event.cmid)?.seq = event.seq.try_into()?;
                }
            }
            *read = to;
        }
    }

    pub fn defer(&mut self, deferred: &Deferred) -> anyhow::Result<()> {
        let file = match &mut self.deferred {
            Some(file) => file,
            absent => absent.insert(BufWriter::new(tempfile::tempfile_in(&self.cx.scratch_dir)?)),
        };
        serde_json::to_writer(&mut *file, deferred)?;
        Ok(file.write_all(b"\n")?)
    }
}

/// Runs after the last room.
pub(crate) async fn edit_deferred(run: &mut Run<'_>) -> anyhow::Result<()> {
    let Some(file) = run.links.deferred.take() else { return Ok(()) };
    let mut file = file.into_inner()?;
    file.rewind()?;
    let mut open = None;
    let mut batch = Vec::<Deferred>::new();
    for line in BufReader::new(file).lines() {
        let mut next: Deferred = serde_json::from_str(&line?)?;
        let links = slack_links::find(&next.message.text);
        let replaced = run.links.rewrite(&next.workspace, next.room, None, &links, &mut next.message.text).await?;
        if replaced < links.len() && !run.options.dry_run {
            run.report.warn("message whose link still points to Slack", &describe(&next.message));
        }
        if replaced == 0 && next.is_new {
            continue;
        }
        let starts_batch = batch.last().is_some_and(|last| (last.room, last.is_new) != (next.room, next.is_new));
        if starts_batch || batch.len() >= repair::MESSAGES_AT_ONCE {
            edit(run, &mut open, std::mem::take(&mut batch)).await?;
        }
        batch.push(next);
    }
    edit(run, &mut open, batch).await
}

/// The messages have the same room and `is_new`. `open` keeps that room for the next batch.
async fn edit(run: &mut Run<'_>, open: &mut Option<Target>, batch: Vec<Deferred>) -> anyhow::Result<()> {
    let Some(&Deferred { room, is_new, .. }) = batch.first() else { return Ok(()) };
    let mut target = match open.take().filter(|target| target.id == room) {
        Some(target) => target,
        None => Target::open(run.cx, room, run.options.dry_run).await?,
    };
    let messages: Vec<_> = batch.into_iter().map(|deferred| (deferred.id, deferred.message)).collect();
    if !target.is_deleted {
        Box::pin(repair::repair(run, &mut target, &messages, is_new)).await?;
    }
    open.insert(target).limit_memory().await
}
