//! DiscordChatExporter's JSON: one or more files per channel or thread.

use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use schema::{Role, RoomKind};
use serde_json::{Value, json};

use super::blocks::Converter;
use super::coverage::{Shape, omitted};
use super::json::{self, Sink, first_text, list, text};
use super::source::Source;
use super::spool::Spool;
use super::{emoji, markup, time};
use crate::transfer::model::{Author, File, Item, Message, Room};

/// The message types that users and bots write. The exporter prints the types that it does not know as numbers.
const WRITTEN: [&str; 5] = ["", "Default", "Reply", "20", "23"];
const MESSAGE: Shape = Shape {
    name: "message",
    converted: &["content", "author", "mentions", "reactions"],
    metadata: &["attachments", "stickers", "inlineEmojis", "user"],
};
const HEADER: Shape = Shape { name: "channel", converted: &["name", "topic"], metadata: &[] };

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

pub fn read(source: &mut Source, entries: &[String], scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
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
        read_room(source, parts, scratch_dir, sink)?;
    }
    Ok(())
}

/// Merges a channel and its threads by time. A thread's title goes above its first message.
fn read_room(source: &mut Source, parts: &[Part], scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
    let mut spool = Spool::new(scratch_dir, source)?;
    let mut messages = Vec::new();
    for part in parts {
        HEADER.check(&part.header["channel"], &part.room(), sink)?;
        let start = messages.len();
        json::for_each_element(source.text(&part.entry)?, |value| {
            messages.extend(read_message(&value, part, sink)?.map(|message| spool.push(&message)).transpose()?);
            Ok(())
        })?;
        if matches!(&messages[start..], [first, .., last] if first.at > last.at) {
            messages[start..].reverse();
        }
    }
    let mut titles: HashMap<&str, &str> =
        parts.iter().filter_map(|part| Some((part.thread()?, text(&part.header["channel"]["name"])))).collect();
    spool.read(messages, parts.iter().filter_map(|part| source.size(&part.entry)).sum(), |mut message| {
        let title = titles.remove(message.thread.as_deref().unwrap_or(&message.key));
        if let Some(title) = title.filter(|title| !message.text.contains(title)) {
            message.text = markup::join([format!("**{}**", title.trim()), message.text], "\n");
        }
        sink(Item::Message(Box::new(message)))
    })?;
    titles.into_values().try_for_each(|title| sink(omitted("thread without messages", title)))
}

/// The export has no member list, so a first pass collects who wrote and reacted.
fn survey(source: &mut Source, entry: &str, sink: Sink) -> anyhow::Result<Part> {
    let mut authors = BTreeSet::new();
    let mut starts_at = None;
    let header = json::for_each_element(source.text(entry)?, |message| {
        starts_at = starts_at.or_else(|| time::parse(&message["timestamp"]).ok());
        let users = list(&message["reactions"]).iter().flat_map(|reaction| list(&reaction["users"])).chain(message.get("author"));
        users.map(author).filter(|author| authors.insert(author.key.clone())).try_for_each(|author| sink(Item::Author(author)))
    })?;
    Ok(Part { entry: entry.to_owned(), header, authors, starts_at: starts_at.unwrap_or(0) })
}

/// A webhook has one id for all the names that it posts under. Unlike a bot account, it has no discriminator.
fn author(user: &Value) -> Author {
    let id = text(&user["id"]);
    let name = text(&user["name"]);
    let is_bot = user["isBot"] == true;
    if is_bot && text(&user["discriminator"]).trim_matches('0').is_empty() {
        return Author::speaker(id, name);
    }
    Author { invitable: !is_bot, ..Author::new(id, name, text(&user["nickname"])) }
}

fn open_room(parts: &[Part], sink: Sink) -> anyhow::Result<()> {
    let guild = &parts[0].header["guild"];
    let channel = &parts[0].header["channel"];
    let [key, name] = parts[0].room();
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
        is_visibility_unknown: channel["type"] != "GuildPrivateThread",
        members: Some(authors.into_iter().map(|author| (author.clone(), Role::Member)).collect()),
        ..Room::new(kind, key, name)
    }))
}

fn read_message(value: &Value, part: &Part, sink: Sink) -> anyhow::Result<Option<Message>> {
    if !WRITTEN.contains(&text(&value["type"])) {
        return sink(omitted("system notice", first_text([&value["content"], &value["type"]]))).map(|()| None);
    }
    let key = text(&value["id"]);
    let at = match time::parse(&value["timestamp"]) {
        Ok(at) if !key.is_empty() => at,
        other => {
            return sink(Item::Invalid(format!("message {key}: {}", other.err().unwrap_or_else(|| "`id` is missing".into()))))
                .map(|()| None);
        }
    };
    list(&value["mentions"]).iter().try_for_each(|user| sink(Item::Author(author(user))))?;
    let mut reactions = Vec::new();
    for reaction in list(&value["reactions"]) {
        let emoji = emoji::by_github_name(text(&reaction["emoji"]["name"]));
        let users = list(&reaction["users"]);
        if users.is_empty() || reaction["count"].as_u64() > Some(users.len() as u64) {
            sink(omitted("reaction whose users the export omits", &emoji))?;
        }
        reactions.extend(users.iter().map(|user| (emoji.clone(), author(user).key)));
    }
    let files = [value, &value["forwardedMessage"]]
        .into_iter()
        .flat_map(|message| list(&message["attachments"]).iter().chain(list(&message["stickers"])));
    let message = Message {
        key: key.into(),
        at,
        author: author(&value["author"]).key,
        text: content(value),
        thread: part.thread().filter(|root| *root != key).map(str::to_owned),
        reply: value["reference"]["messageId"].as_str().map(str::to_owned),
        pinned: value["isPinned"] == true,
        reactions,
        edited: value["timestampEdited"].is_string(),
        files: files.map(|each| file(each, &part.entry)).collect(),
        ..Message::default()
    };
    MESSAGE.check(value, &[&message.text], sink)?;
    Ok(Some(message))
}

fn content(message: &Value) -> String {
    let mention = |rest: &str| {
        let names = list(&message["mentions"]).iter().flat_map(|user| ["nickname", "name"].map(|field| (text(&user[field]), user)));
        names.filter(|(name, _)| !name.is_empty() && rest.starts_with(name)).map(|(name, user)| (name.len(), author(user).key)).max()
    };
    let convert = |text: &str| markup::markdown(text, &mention);
    let body = |message: &Value, are_previews: bool| {
        let cards: Vec<_> = list(&message["embeds"]).iter().map(|embed| attachment(embed, are_previews)).collect();
        Converter { markup: &convert }.message(text(&message["content"]), &json!({ "attachments": cards }), false)
    };
    let forwarded = message.get("forwardedMessage").filter(|forwarded| forwarded.is_object());
    let forwarded = forwarded.map(|forwarded| markup::quote(&format!("_Forwarded_\n{}", body(forwarded, false))));
    // A user's embeds are link previews.
    markup::join([body(message, message["author"]["isBot"] != true), forwarded.unwrap_or_default()], "\n\n")
}

/// An embed as a Slack attachment.
fn attachment(embed: &Value, is_preview: bool) -> Value {
    let fields: Vec<_> = list(&embed["fields"]).iter().map(|field| json!({ "title": field["name"], "value": field["value"] })).collect();
    let media = [&embed["video"], &embed["image"]].into_iter().chain(list(&embed["images"]));
    let urls = media.map(|media| first_text([&media["canonicalUrl"], &media["url"]])).filter(|url| url.contains("://"));
    let mut links: Vec<_> = urls.map(|url| json!({ "url": url })).collect();
    links.dedup();
    json!({
        "is_app_unfurl": is_preview, "author_name": embed["author"]["name"], "author_link": embed["author"]["url"],
        "title": embed["title"], "title_link": embed["url"], "text": embed["description"], "fields": fields, "actions": links,
        "footer": embed["footer"]["text"],
    })
}

/// With `--media`, the exporter replaces each URL by a path relative to the JSON file.
fn file(file: &Value, entry: &str) -> File {
    let url = first_text([&file["url"], &file["sourceUrl"]]);
    let is_remote = url.contains("://");
    let folder = &entry[..entry.rfind('/').map_or(0, |slash| slash + 1)];
    File {
        name: first_text([&file["fileName"], &file["name"]]).into(),
        path: (!is_remote).then(|| format!("{folder}{}", url.replace('\\', "/"))),
        url: is_remote.then(|| url.to_owned()),
        size: file["fileSizeBytes"].as_u64().filter(|size| *size > 0),
        sticker: file["sourceUrl"].is_string(),
        ..File::default()
    }
}
