//! Writes rooms as an archive: their current messages as items and as HTML, and their files.

mod html;

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use anyhow::Context as _;
use schema::authz::Action;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::fold::RoomFold;
use schema::record::{FileRecord, FileState};
use schema::rest::Page;
use schema::{ErrorCode, EventBody, FileId, RoomId, RoomKind, UserId};
use store::RecordsExt;

use super::context::Context;
use super::model::{ARCHIVE_VERSION, Author, File, Item, MANIFEST, Message, ROOM_TYPES, Room};
use crate::moderation::room_types;
use crate::platform::host::{Host, View, empty_if_damaged};
use crate::platform::zip::{Sender, ZipStream};
use crate::tenants::Tenants;
use html::PAGE_EVENTS;

/// The room, followed by its channels if it is a workspace.
pub async fn rooms(host: &Host, room: RoomId, reader: Option<UserId>) -> Result<Vec<RoomId>, RequestError> {
    if let Some(reader) = reader {
        host.authorize(reader, room, Action::Export).await?;
    }
    let mut rooms = vec![room];
    if host.room(room).await?.ok_or(ErrorCode::NotFound)?.kind == RoomKind::Workspace {
        rooms.extend(host.channels_of(room, reader).await?);
    }
    Ok(rooms)
}

pub async fn run(cx: &Context, rooms: Vec<RoomId>, reader: Option<UserId>, sender: Sender) -> anyhow::Result<()> {
    let mut archive =
        Archive { cx, reader, zip: ZipStream::new(sender), authors: html::Authors::new(), files: HashSet::new(), damaged: BTreeSet::new() };
    let mut workspace = None;
    let mut index = Vec::new();
    let mut types = BTreeMap::new();
    for &id in &rooms {
        let Some(view) = empty_if_damaged(cx.host.room(id).await)? else {
            archive.damaged.insert(id);
            continue;
        };
        let room = archive.describe(id, &view).await?;
        types.extend(room_types::definition(&cx.host, id).await?.map(|room_type| (id.to_string(), room_type)));
        if view.kind == RoomKind::Workspace {
            workspace = Some(room);
            continue;
        }
        if let Some(id) = view.settings.workspace.filter(|_| workspace.is_none()) {
            workspace = cx.host.room(id).await?.map(|view| Room::new(RoomKind::Workspace, id.to_string(), &view.settings.name));
        }
        index.push(archive.add_room(id, view.head, room).await?);
    }
    anyhow::ensure!(rooms.len() > 1 || archive.damaged.is_empty(), "the room is damaged; an operator must run `hubbub room repair`");
    archive.zip.list_damaged_rooms(&archive.damaged).await?;
    let authors = archive.authors.into_values().map(Item::Author);
    let manifest = lines([Item::Version(ARCHIVE_VERSION)].into_iter().chain(authors).chain(workspace.map(Item::Room)));
    archive.zip.add_text(MANIFEST, &manifest).await?;
    if !types.is_empty() {
        archive.zip.add_text(ROOM_TYPES, &schema::wire::to_json(&types)).await?;
    }
    index.sort_by(|one, other| one.1.cmp(&other.1));
    archive.zip.add_text("index.html", html::index(&index).as_bytes()).await?;
    archive.zip.finish().await
}

struct Archive<'a> {
    cx: &'a Context,
    reader: Option<UserId>,
    zip: ZipStream,
    authors: html::Authors,
    files: HashSet<FileId>,
    damaged: BTreeSet<RoomId>,
}

impl Archive<'_> {
    async fn describe(&mut self, id: RoomId, view: &View) -> anyhow::Result<Room> {
        let mut members = Vec::new();
        // A guest must not learn who else is in the workspace.
        let is_listed = match self.reader.filter(|_| view.kind == RoomKind::Workspace) {
            Some(reader) => self.cx.host.authorize(reader, id, Action::BrowseChannels).await.is_ok(),
            None => true,
        };
        if is_listed {
            for (user, role) in self.cx.host.all_members_unchecked(id).await? {
                members.push((self.author(user).await?, role));
            }
        }
        let schema::RoomSettings { name, topic, public, archived, .. } = (*view.settings).clone();
        Ok(Room {
            key: id.to_string(),
            kind: view.kind,
            name,
            topic,
            public,
            is_visibility_unknown: false,
            archived,
            members: Some(members),
        })
    }

    /// Returns the room's folder and title.
    async fn add_room(&mut self, id: RoomId, head: u64, room: Room) -> anyhow::Result<(String, String)> {
        let members = || room.members.iter().flatten().map(|(key, _)| html::display(&self.authors, key)).collect::<Vec<_>>().join(", ");
        let title = if room.name.is_empty() { members() } else { room.name.clone() };
        let folder = format!("rooms/{id}");
        let pages = head.div_ceil(PAGE_EVENTS);
        let mut opening = Some(Item::Room(room));
        for page in 0..pages {
            if let Some(reader) = self.reader {
                self.cx.host.authorize(reader, id, Action::Export).await.map_err(RequestError::from)?;
            }
            let messages = self.messages(id, page * PAGE_EVENTS + 1, head.min((page + 1) * PAGE_EVENTS)).await?;
            let name = format!("{folder}/{}", html::page_name(page));
            let html = html::page(&title, page, pages, &messages, &self.authors);
            let items = lines(opening.take().into_iter().chain(messages.into_iter().map(Box::new).map(Item::Message)));
            self.zip.add_text(&format!("{name}.html"), html.as_bytes()).await?;
            self.zip.add_text(&format!("{name}.jsonl"), &items).await?;
        }
        Ok((folder, title))
    }

    /// Of a damaged room, the page has the messages that can be read.
    async fn page(&mut self, room: RoomId, from: u64, to: u64) -> anyhow::Result<Page> {
        match self.cx.host.page_between_unchecked(room, from, to).await {
            Err(store::Error::Corrupt(_)) => {
                self.damaged.insert(room);
                let seqs: Vec<u64> = (from..=to).collect();
                let (events, marks) = empty_if_damaged(self.cx.host.reacted_messages_unchecked(room, &seqs).await)?;
                Ok(Page { room, from, to, head: to, ordinal: 0, events, marks, reactions: Vec::new() })
            }
            page => page?.filter(|page| page.to >= from).context("history is missing"),
        }
    }

    async fn messages(&mut self, room: RoomId, mut from: u64, to: u64) -> anyhow::Result<Vec<Message>> {
        let tenants = Tenants::new(self.cx.host.clone());
        let mut messages = Vec::new();
        while from <= to {
            let mut page = self.page(room, from, to).await?;
            page.marks.sort_by_key(|mark| mark.seq);
            let mut fold = RoomFold::of(room, page.events.iter().chain(&page.marks));
            // The fold leaves custom data out.
            let mut edited_custom = HashMap::new();
            for event in page.events.iter().chain(&page.marks) {
                if let EventBody::EditCustom { target, custom } = &event.body {
                    edited_custom.insert(*target, custom.clone());
                }
            }
            for event in page.events {
                let (EventBody::Message(posted), Some(state)) = (event.body, fold.messages.remove(&event.seq)) else { continue };
                let Some(text) = state.text else { continue };
                let custom = edited_custom.remove(&event.seq).or_else(|| posted.custom.clone());
                let mut message = Message {
                    key: event.seq.to_string(),
                    at: posted.origin.as_ref().map_or(event.at, |origin| origin.at),
                    author: self.author(event.user).await?,
                    unconverted: posted.origin.is_some() && !posted.converted && state.edited == 0,
                    thread: posted.thread.map(|thread| thread.root.to_string()),
                    broadcast: posted.thread.is_some_and(|thread| thread.broadcast),
                    reply: posted.reply.map(|seq| seq.to_string()),
                    label: posted.origin.and_then(|origin| origin.thread),
                    pinned: state.pinned,
                    edited: state.edited > 0,
                    custom,
                    text,
                    ..Message::default()
                };
                for user in tenants.nameable(room, schema::mention::mentions(&message.text, usize::MAX)).await? {
                    self.author(user).await?;
                }
                for (emoji, users) in state.reactions {
                    for user in users {
                        message.reactions.push((emoji.clone(), self.author(user).await?));
                    }
                }
                for attachment in posted.attachments {
                    message.files.push(self.file(room, attachment).await?);
                }
                messages.push(message);
            }
            from = page.to + 1;
        }
        Ok(messages)
    }

    /// Adds the user to the manifest and returns their key.
    async fn author(&mut self, id: UserId) -> anyhow::Result<String> {
        let key = id.to_string();
        if id == UserId::SYSTEM {
            self.authors.insert(key.clone(), Author::new(&key, "system", UserId::SYSTEM_NAME));
        } else if !self.authors.contains_key(&key)
            && let Some(user) = self.cx.accounts.by_id(id).await?
        {
            self.authors.insert(key.clone(), Author::new(&key, &user.name, &user.display));
        }
        Ok(key)
    }

    /// The sender wrote the descriptor, so only the file's own record says whether it belongs to this room.
    async fn file(&mut self, room: RoomId, attachment: Attachment) -> anyhow::Result<File> {
        let Attachment { id, name, duration_ms, waveform, sticker, .. } = attachment;
        let mut path = None;
        if let Some((record, _)) = self.cx.host.records().fetch::<FileRecord>(FileRecord::key_of(id)).await?
            && record.room == Some(room)
            && record.state == FileState::Ready
        {
            let path = path.insert(format!("files/{id}/{}", record.name));
            if self.files.insert(id) {
                self.zip.add_file(path, record.size(), self.cx.files.read(&record)).await?;
            }
        }
        Ok(File { name, path, duration_ms, waveform, sticker, ..File::default() })
    }
}

fn lines(items: impl Iterator<Item = Item>) -> Vec<u8> {
    items.flat_map(|item| [&schema::wire::to_json(&item)[..], b"\n"].concat()).collect()
}
