//! Mattermost's bulk export. Its posts are in no useful order, so they are spooled to a temporary file and sorted by room and time.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io::{BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::Ordering;

use schema::{Role, RoomKind};
use serde_json::Value;

use super::json::{self, Sink, first_text, list, text};
use super::source::Source;
use super::{markup, time};
use crate::transfer::model::{Author, File, Item, Message, Room};

struct Reader {
    /// By team and channel. A team has an empty channel name, so it sorts before its channels. Direct rooms have no team.
    rooms: BTreeMap<(String, String), (Room, Vec<Spooled>)>,
    usernames: HashSet<String>,
    spool: BufWriter<std::fs::File>,
    spooled_bytes: u64,
    source: Source,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Spooled {
    at: u64,
    offset: u64,
    length: usize,
}

pub fn read(source: &mut Source, entry: &str, scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
    let spool = BufWriter::new(tempfile::tempfile_in(scratch_dir)?);
    let mut reader = Reader { rooms: BTreeMap::new(), usernames: HashSet::new(), spool, spooled_bytes: 0, source: source.clone() };
    sink(Item::Namespace("mattermost".into()))?;
    json::for_each_line(source.text(entry)?, |number, line: Result<Value, String>| match line {
        Ok(line) => reader.line(number, &line, sink),
        Err(why) => sink(Item::Invalid(format!("line {number}: {why}"))),
    })?;
    let (spool, size) = (reader.spool.into_inner()?, source.size(entry).unwrap_or(0));
    for (room, mut posts) in reader.rooms.into_values() {
        sink(Item::Room(room))?;
        posts.sort_unstable();
        for Spooled { offset, length, .. } in posts {
            let mut bytes = vec![0; length];
            spool.read_exact_at(&mut bytes, offset)?;
            source.consumed.fetch_add(size.saturating_mul(length as u64) / reader.spooled_bytes, Ordering::Relaxed);
            sink(Item::Message(Box::new(Message { repeatable: true, ..serde_json::from_slice(&bytes)? })))?;
        }
    }
    Ok(())
}

impl Reader {
    fn line(&mut self, number: u64, line: &Value, sink: Sink) -> anyhow::Result<()> {
        let kind = text(&line["type"]);
        let value = &line[kind];
        let (team, name) = (text(&value["team"]), text(&value["name"]));
        match kind {
            "team" => self.room(name, "").0.name = first_text([&value["display_name"], &value["name"]]).into(),
            "channel" => {
                let (room, _) = self.room(team, name);
                room.name = first_text([&value["display_name"], &value["name"]]).into();
                room.topic = first_text([&value["purpose"], &value["header"]]).into();
                (room.public, room.archived) = (value["type"] == "O", value["deleted_at"].as_u64() > Some(0));
            }
            "user" | "bot" => sink(Item::Author(self.user(value)))?,
            "post" if team.is_empty() || text(&value["channel"]).is_empty() => {
                sink(Item::Invalid(format!("line {number}: a post needs `team` and `channel`")))?;
            }
            "post" => self.thread(number, (team, text(&value["channel"])), value, sink)?,
            "direct_post" => {
                let members: BTreeSet<&str> = list(&value["channel_members"]).iter().map(text).collect();
                self.thread(number, ("", &Vec::from_iter(members).join(",")), value, sink)?;
            }
            "emoji" => sink(Item::Skipped("custom emoji"))?,
            _ => {}
        }
        Ok(())
    }

    fn room(&mut self, team: &str, channel: &str) -> &mut (Room, Vec<Spooled>) {
        if !team.is_empty() && !channel.is_empty() {
            self.room(team, "");
        }
        self.rooms.entry((team.to_owned(), channel.to_owned())).or_insert_with(|| {
            let members: Vec<_> = channel.split(',').filter(|_| team.is_empty()).map(|name| (name.to_owned(), Role::Member)).collect();
            let room = match members.len() {
                0 if channel.is_empty() => Room::new(RoomKind::Workspace, format!("mattermost:{team}"), team),
                0 => Room::new(RoomKind::Channel, format!("{team}/{channel}"), channel),
                1 | 2 => Room::new(RoomKind::Direct, channel, ""),
                _ => Room::new(RoomKind::Group, channel, ""),
            };
            (Room { members: Some(members), ..room }, Vec::new())
        })
    }

    fn user(&mut self, user: &Value) -> Author {
        let name = text(&user["username"]);
        self.usernames.insert(name.to_owned());
        for team in list(&user["teams"]).iter().filter(|_| user["delete_at"].as_u64().unwrap_or(0) == 0) {
            for (channel, membership) in list(&team["channels"]).iter().map(|each| (text(&each["name"]), each)).chain([("", team)]) {
                let roles = text(&membership["roles"]);
                let role = if roles.contains("_guest") {
                    Role::Guest
                } else if roles.contains("_admin") {
                    Role::Moderator
                } else {
                    Role::Member
                };
                self.room(text(&team["name"]), channel).0.members.get_or_insert_default().push((name.to_owned(), role));
            }
        }
        let full_name = Value::from(format!("{} {}", text(&user["first_name"]), text(&user["last_name"])).trim());
        Author { key: name.into(), name: name.into(), display: first_text([&full_name, &user["nickname"], &user["display_name"]]).into() }
    }

    fn thread(&mut self, number: u64, (team, channel): (&str, &str), root: &Value, sink: Sink) -> anyhow::Result<()> {
        for (post, thread) in [(root, None)].into_iter().chain(list(&root["replies"]).iter().map(|reply| (reply, Some(key(root))))) {
            match time::parse(&post["create_at"]) {
                _ if text(&post["type"]).starts_with("system_") => sink(Item::Skipped("system notice"))?,
                Err(why) => sink(Item::Invalid(format!("line {number}: {why}")))?,
                Ok(at) => {
                    let bytes = serde_json::to_vec(&Message { at, thread, ..self.message(post) })?;
                    let spooled = Spooled { at, offset: self.spooled_bytes, length: bytes.len() };
                    self.spool.write_all(&bytes)?;
                    self.spooled_bytes += bytes.len() as u64;
                    self.room(team, channel).1.push(spooled);
                }
            }
        }
        Ok(())
    }

    fn message(&self, post: &Value) -> Message {
        let mention = |rest: &str| {
            let name = rest.split(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c)).next()?.to_ascii_lowercase();
            let known = self.usernames.get(&name).or_else(|| self.usernames.get(name.trim_end_matches(['.', '_', '-'])))?;
            Some((known.len(), known.clone()))
        };
        let file = |attachment: &Value| {
            let path = text(&attachment["path"]);
            let found = [format!("data/{path}"), path.to_owned()].into_iter().find(|path| self.source.size(path).is_some());
            File { name: path.rsplit('/').next().unwrap_or(path).into(), path: found, ..File::default() }
        };
        let reaction = |reaction: &Value| (markup::emoji(text(&reaction["emoji_name"])), text(&reaction["user"]).to_owned());
        let card = &post["props"]["attachments"][0];
        Message {
            key: key(post),
            author: text(&post["user"]).into(),
            text: markup::markdown(first_text([&post["message"], &card["text"], &card["fallback"]]), &mention),
            pinned: post["is_pinned"] == true,
            reactions: list(&post["reactions"]).iter().map(reaction).collect(),
            files: list(&post["attachments"]).iter().map(file).collect(),
            ..Message::default()
        }
    }
}

/// Posts have no id. The text is left out, so that an edit between two exports does not make a second message.
fn key(post: &Value) -> String {
    format!("{} {}", post["create_at"], text(&post["user"]))
}
