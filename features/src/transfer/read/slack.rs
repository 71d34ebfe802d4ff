//! Slack's export: lists of users and conversations, and one folder per conversation with one file per day.

use std::collections::HashMap;

use anyhow::Context;
use schema::{Role, RoomKind};
use serde_json::Value;

use super::json::{self, Sink, first_text, list, text};
use super::source::Source;
use super::{markup, time};
use crate::transfer::model::{Author, File, Item, Message, Room};

/// Each list of conversations, their kind, and whether they are public.
pub const LISTS: [(&str, RoomKind, bool); 4] = [
    ("channels.json", RoomKind::Channel, true),
    ("groups.json", RoomKind::Channel, false),
    ("mpims.json", RoomKind::Group, false),
    ("dms.json", RoomKind::Direct, false),
];

pub fn read(source: &mut Source, sink: Sink) -> anyhow::Result<()> {
    sink(Item::Namespace("slack".into()))?;
    read_users(source, sink)?;
    let mut conversations = Vec::new();
    for (name, kind, public) in LISTS {
        each_of(source, name, |entry| {
            conversations.push((room(&entry, kind, public), entry));
            Ok(())
        })?;
    }
    let names: HashMap<String, String> =
        conversations.iter().filter(|(room, _)| room.public).map(|(room, _)| (room.key.clone(), room.name.clone())).collect();
    let files = source.clone();
    for (room, entry) in conversations {
        let days = |folder: &Value| source.names(&format!("{}/", text(folder)), ".json");
        let mut days = [days(&entry["name"]), days(&entry["id"])].concat();
        days.retain(|day| day.matches('/').count() == 1);
        if days.is_empty() && room.kind != RoomKind::Channel {
            continue;
        }
        sink(Item::Room(room))?;
        for day in days {
            let mut messages = Vec::new();
            let read = each_of(source, &day, |value| match message(&value, &entry, &names, &files) {
                Ok(Some(message)) => {
                    messages.push(message);
                    sink(Item::Author(author_of(&value)))
                }
                Ok(None) => sink(Item::Skipped("system notice")),
                Err(why) => sink(Item::Invalid(format!("{day}: {why}"))),
            });
            read.or_else(|error| sink(Item::Invalid(format!("{error:#}"))))?;
            messages.sort_by_key(|message| message.at);
            messages.into_iter().try_for_each(|message| sink(Item::Message(Box::new(message))))?;
        }
    }
    Ok(())
}

fn each_of(source: &mut Source, name: &str, each: impl FnMut(Value) -> anyhow::Result<()>) -> anyhow::Result<()> {
    if source.size(name).is_some() {
        json::for_each_element(source.text(name)?, each).with_context(|| name.to_owned())?;
    }
    Ok(())
}

fn read_users(source: &mut Source, sink: Sink) -> anyhow::Result<()> {
    let (mut members, mut teams) = (Vec::new(), HashMap::<String, usize>::new());
    for name in ["users.json", "org_users.json"] {
        each_of(source, name, |user| {
            let (key, profile) = (text(&user["id"]).to_owned(), &user["profile"]);
            *teams.entry(text(&user["team_id"]).to_owned()).or_default() += 1;
            let role = if user["is_restricted"] == true {
                Role::Guest
            } else if user["is_admin"] == true {
                Role::Moderator
            } else {
                Role::Member
            };
            if user["deleted"] != true && user["is_bot"] != true {
                members.push((key.clone(), role));
            }
            let display = first_text([&profile["real_name"], &user["real_name"], &profile["display_name"]]);
            sink(Item::Author(Author { key, name: text(&user["name"]).into(), display: display.into() }))
        })?;
    }
    // Users of connected organisations have other team ids.
    let (_, team) = teams.into_iter().map(|(team, users)| (users, team)).max().unwrap_or_default();
    sink(Item::Room(Room { members: Some(members), ..Room::new(RoomKind::Workspace, format!("slack:{team}"), "Slack") }))
}

fn room(entry: &Value, kind: RoomKind, public: bool) -> Room {
    let role = |member: &Value| if *member == entry["creator"] { Role::Owner } else { Role::Member };
    Room {
        topic: markup::slack(first_text([&entry["topic"]["value"], &entry["purpose"]["value"]]), &|_| None),
        public: public && entry["is_private"] != true,
        archived: entry["is_archived"] == true,
        members: Some(list(&entry["members"]).iter().map(|member| (text(member).to_owned(), role(member))).collect()),
        ..Room::new(kind, first_text([&entry["id"], &entry["name"]]), if kind == RoomKind::Channel { text(&entry["name"]) } else { "" })
    }
}

/// Bots and external users are described only in their messages.
fn author_of(message: &Value) -> Author {
    let (profile, bot) = (&message["user_profile"], Value::from("bot"));
    let key = first_text([&message["user"], &message["comment"]["user"], &message["bot_id"], &message["username"], &bot]);
    let name = first_text([&profile["name"], &message["username"], &message["bot_profile"]["name"], &message["user"], &bot]);
    Author { key: key.into(), name: name.into(), display: text(&profile["real_name"]).into() }
}

fn message(value: &Value, conversation: &Value, channels: &HashMap<String, String>, source: &Source) -> Result<Option<Message>, String> {
    let subtype = text(&value["subtype"]);
    if ["channel_", "group_", "pinned_", "unpinned_", "message_", "tombstone"].iter().any(|notice| subtype.starts_with(notice)) {
        return Ok(None);
    }
    let (ts, at) = (&value["ts"], time::parse(&value["ts"])?);
    let mut parts = vec![text(&value["text"])];
    // Link previews are left out. Other attachments are the content of bot messages.
    for card in list(&value["attachments"]).iter().filter(|card| card["from_url"].is_null() || card["is_share"] == true) {
        let own = [text(&card["pretext"]), text(&card["title"]), text(&card["text"])];
        parts.extend(if own[2].is_empty() && card["fallback"].is_string() { [text(&card["fallback"]), "", ""] } else { own });
    }
    parts.retain(|part| !part.is_empty());
    let reactions = list(&value["reactions"]).iter().flat_map(|reaction| {
        let emoji = markup::emoji(text(&reaction["name"]));
        list(&reaction["users"]).iter().map(move |user| (emoji.clone(), text(user).to_owned()))
    });
    let files = list(&value["files"]).iter().chain(value.get("file").filter(|_| subtype == "file_share"));
    Ok(Some(Message {
        key: ts.to_string(),
        at,
        author: author_of(value).key,
        text: markup::slack(&parts.join("\n"), &|id| channels.get(id).cloned()),
        thread: value.get("thread_ts").filter(|root| *root != ts && !root.is_null()).map(Value::to_string),
        broadcast: subtype.ends_with("_broadcast"),
        pinned: !list(&value["pinned_to"]).is_empty() || list(&conversation["pins"]).iter().any(|pin| pin["id"] == *ts),
        reactions: reactions.collect(),
        files: files.map(|each| file(each, conversation, source)).collect(),
        ..Message::default()
    }))
}

/// Slack's own exports only link to files. Third-party exporters add them in one of two layouts.
fn file(file: &Value, conversation: &Value, source: &Source) -> File {
    let (id, folder) = (text(&file["id"]), first_text([&conversation["name"], &conversation["id"]]));
    let prefixes = [format!("__uploads/{id}/"), format!("{folder}/attachments/{id}-")];
    File {
        name: first_text([&file["name"], &file["title"], &file["id"]]).into(),
        path: prefixes.iter().find_map(|prefix| source.names(prefix, "").pop()),
        url: file["url_private"].as_str().map(str::to_owned),
        ..File::default()
    }
}
