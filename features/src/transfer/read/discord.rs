//! DiscordChatExporter's JSON: one or more files per channel or thread.

use std::collections::BTreeSet;

use schema::{Role, RoomKind};
use serde_json::Value;

use super::json::{self, Sink, first_text, list, text};
use super::source::Source;
use super::{markup, time};
use crate::transfer::model::{Author, File, Item, Message, Room};

/// The message types that users and bots write. The exporter prints the types that it does not know as numbers.
const WRITTEN: [&str; 5] = ["", "Default", "Reply", "20", "23"];

struct Part {
    entry: String,
    header: Value,
    authors: BTreeSet<String>,
    starts_at: u64,
}

impl Part {
    fn thread(&self) -> Option<&str> {
        let channel = &self.header["channel"];
        matches!(text(&channel["type"]), "GuildPublicThread" | "GuildNewsThread").then(|| text(&channel["id"]))
    }

    /// The id and name of its room. A thread's category is its parent channel.
    fn room(&self) -> [&str; 2] {
        if self.thread().is_some() { ["categoryId", "category"] } else { ["id", "name"] }.map(|field| text(&self.header["channel"][field]))
    }

    fn order(&self) -> (&str, &str, bool, u64) {
        (text(&self.header["guild"]["id"]), self.room()[0], self.thread().is_some(), self.starts_at)
    }
}

pub fn read(source: &mut Source, entries: &[String], sink: Sink) -> anyhow::Result<()> {
    sink(Item::Namespace("discord".into()))?;
    let mut parts = Vec::new();
    for entry in entries {
        match survey(source, entry, sink) {
            Ok(part) => parts.push(part),
            Err(error) => sink(Item::Invalid(format!("{entry} {error}").trim().to_owned()))?,
        }
    }
    parts.sort_by(|one, other| one.order().cmp(&other.order()));
    for parts in parts.chunk_by(|one, next| one.room()[0] == next.room()[0]) {
        open_room(parts, sink)?;
        for part in parts {
            json::for_each_element(source.text(&part.entry)?, |value| read_message(&value, part, sink))?;
        }
    }
    Ok(())
}

/// The export has no member list, so a first pass collects who wrote and reacted.
fn survey(source: &mut Source, entry: &str, sink: Sink) -> anyhow::Result<Part> {
    let (mut authors, mut starts_at) = (BTreeSet::new(), None);
    let header = json::for_each_element(source.text(entry)?, |message| {
        starts_at = starts_at.or_else(|| time::parse(&message["timestamp"]).ok());
        let users = list(&message["reactions"]).iter().flat_map(|reaction| list(&reaction["users"])).chain(message.get("author"));
        users.filter(|user| authors.insert(text(&user["id"]).to_owned())).try_for_each(|user| sink(author(user)))
    })?;
    Ok(Part { entry: entry.to_owned(), header, authors, starts_at: starts_at.unwrap_or(0) })
}

fn author(user: &Value) -> Item {
    Item::Author(Author { key: text(&user["id"]).into(), name: text(&user["name"]).into(), display: text(&user["nickname"]).into() })
}

fn open_room(parts: &[Part], sink: Sink) -> anyhow::Result<()> {
    let (guild, channel, [key, name]) = (&parts[0].header["guild"], &parts[0].header["channel"], parts[0].room());
    let authors: BTreeSet<&String> = parts.iter().flat_map(|part| &part.authors).collect();
    let kind = match text(&channel["type"]) {
        "DirectTextChat" if authors.len() == 2 => RoomKind::Direct,
        "DirectTextChat" | "DirectGroupTextChat" => RoomKind::Group,
        _ => RoomKind::Channel,
    };
    if kind == RoomKind::Channel {
        sink(Item::Room(Room::new(RoomKind::Workspace, format!("discord:{}", text(&guild["id"])), text(&guild["name"]))))?;
    }
    sink(Item::Room(Room {
        topic: text(&channel["topic"]).into(),
        public: channel["type"] != "GuildPrivateThread",
        members: Some(authors.into_iter().map(|author| (author.clone(), Role::Member)).collect()),
        ..Room::new(kind, key, name)
    }))
}

fn read_message(value: &Value, part: &Part, sink: Sink) -> anyhow::Result<()> {
    if !WRITTEN.contains(&text(&value["type"])) {
        return sink(Item::Skipped("system notice"));
    }
    let key = text(&value["id"]);
    let at = match time::parse(&value["timestamp"]) {
        Ok(at) if !key.is_empty() => at,
        other => return sink(Item::Invalid(format!("message {key}: {}", other.err().unwrap_or_else(|| "`id` is missing".into())))),
    };
    list(&value["mentions"]).iter().try_for_each(|user| sink(author(user)))?;
    let mut reactions = Vec::new();
    for reaction in list(&value["reactions"]) {
        let (emoji, users) = (markup::emoji(text(&reaction["emoji"]["name"])), list(&reaction["users"]));
        if users.is_empty() {
            sink(Item::Skipped("reaction whose users the export omits"))?;
        }
        reactions.extend(users.iter().map(|user| (emoji.clone(), text(&user["id"]).to_owned())));
    }
    sink(Item::Message(Box::new(Message {
        key: key.into(),
        at,
        author: text(&value["author"]["id"]).into(),
        text: content(value),
        thread: part.thread().filter(|root| *root != key).map(str::to_owned),
        reply: value["reference"]["messageId"].as_str().map(str::to_owned),
        pinned: value["isPinned"] == true,
        reactions,
        files: list(&value["attachments"]).iter().chain(list(&value["stickers"])).map(|each| file(each, &part.entry)).collect(),
        ..Message::default()
    })))
}

fn content(message: &Value) -> String {
    // A user's embeds are link previews.
    let embeds = list(&message["embeds"]).iter().filter(|_| message["author"]["isBot"] == true);
    let mut parts = vec![text(&message["content"])];
    parts.extend(embeds.flat_map(|embed| [text(&embed["title"]), text(&embed["description"])]));
    parts.retain(|part| !part.is_empty());
    markup::markdown(&parts.join("\n"), &|rest| {
        let names = list(&message["mentions"]).iter().flat_map(|user| ["nickname", "name"].map(|field| (text(&user[field]), user)));
        names
            .filter(|(name, _)| !name.is_empty() && rest.starts_with(name))
            .map(|(name, user)| (name.len(), text(&user["id"]).into()))
            .max()
    })
}

/// With `--media`, the exporter replaces each URL by a path relative to the JSON file.
fn file(file: &Value, entry: &str) -> File {
    let url = first_text([&file["url"], &file["sourceUrl"]]);
    let (is_remote, folder) = (url.contains("://"), &entry[..entry.rfind('/').map_or(0, |slash| slash + 1)]);
    File {
        name: first_text([&file["fileName"], &file["name"]]).into(),
        path: (!is_remote).then(|| format!("{folder}{}", url.replace('\\', "/"))),
        url: is_remote.then(|| url.to_owned()),
        sticker: file["sourceUrl"].is_string(),
        ..File::default()
    }
}
