//! Mattermost's bulk export. Its posts are in no useful order, so they are spooled to a temporary file and sorted by room and time.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;

use schema::{Role, RoomKind};
use serde_json::Value;

use super::blocks::Converter;
use super::coverage::{Shape, omitted};
use super::json::{self, Sink, first_text, list, text};
use super::source::Source;
use super::spool::{Spool, Spooled};
use super::{emoji, markup, time};
use crate::transfer::model::{Author, File, Item, Message, Room};

pub(crate) const NAMESPACE: &str = "mattermost";

const ROOM: Shape = Shape { name: "channel", converted: &["team", "name", "members", "participants"], metadata: &["scheme", "*_by"] };
const USER: Shape = Shape {
    name: "user",
    converted: &["username", "teams"],
    metadata: &[
        "password",
        "auth_*",
        "mfa_*",
        "roles",
        "locale",
        "theme",
        "notify_props",
        "military_time",
        "link_previews",
        "message_display",
        "channel_display_mode",
        "tutorial_step",
        "email_interval",
        "owner",
    ],
};
const POST: Shape = Shape {
    name: "message",
    converted: &["team", "channel", "channel_members", "user", "message", "reactions", "replies", "attachments"],
    metadata: &["from_*", "override_*", "webhook_display_name", "integration"],
};

struct Reader {
    /// By team and channel. A team has an empty channel name, so it sorts before its channels. Direct rooms have no team.
    rooms: BTreeMap<(String, String), (Room, Vec<Spooled>)>,
    usernames: HashSet<String>,
    spool: Spool,
    source: Source,
}

pub fn read(source: &mut Source, entry: &str, scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
    let spool = Spool::new(scratch_dir, source)?;
    let mut reader = Reader { rooms: BTreeMap::new(), usernames: HashSet::new(), spool, source: source.clone() };
    sink(Item::Namespace(NAMESPACE.into()))?;
    json::for_each_line(source.text(entry)?, |number, line: Result<Value, String>| match line {
        Ok(line) => reader.line(number, &line, sink),
        Err(reason) => sink(Item::Invalid(format!("line {number}: {reason}"))),
    })?;
    let count: usize = reader.rooms.values().map(|(_, posts)| posts.len()).sum();
    let work_per_post = source.size(entry).unwrap_or(0) / count.max(1) as u64;
    for (room, posts) in reader.rooms.into_values() {
        sink(Item::Room(room))?;
        let work = work_per_post * posts.len() as u64;
        reader.spool.read(posts, work, |message| sink(Item::Message(Box::new(Message { repeatable: true, ..message }))))?;
    }
    Ok(())
}

impl Reader {
    fn line(&mut self, number: u64, line: &Value, sink: Sink) -> anyhow::Result<()> {
        let kind = text(&line["type"]);
        let value = &line[kind];
        let team = text(&value["team"]);
        let name = text(&value["name"]);
        match kind {
            "team" => {
                let (room, _) = self.room(name, "");
                room.name = first_text([&value["display_name"], &value["name"]]).into();
                room.topic = text(&value["description"]).into();
                ROOM.check(value, &[&room.name, &room.topic], sink)?;
            }
            "direct_channel" => ROOM.check(value, &[], sink)?,
            "channel" => {
                let (room, _) = self.room(team, name);
                room.name = first_text([&value["display_name"], &value["name"]]).into();
                room.topic = first_text([&value["purpose"], &value["header"]]).into();
                (room.public, room.archived) = (value["type"] == "O", value["deleted_at"].as_u64() > Some(0));
                ROOM.check(value, &[&room.name, &room.topic], sink)?;
            }
            "user" | "bot" => {
                let deactivated = value["delete_at"].as_u64() > Some(0);
                let invitable = kind == "user" && !deactivated;
                let email = value["email"].as_str().filter(|_| invitable);
                let author = Author { invitable, deactivated, email: email.map(str::to_owned), ..self.user(value) };
                USER.check(value, &[&author.name, &author.display, email.unwrap_or_default()], sink)?;
                sink(Item::Author(author))?;
            }
            "post" if team.is_empty() || text(&value["channel"]).is_empty() => {
                sink(Item::Invalid(format!("line {number}: a post needs `team` and `channel`")))?;
            }
            "post" => self.thread(number, (team, text(&value["channel"])), value, sink)?,
            "direct_post" => {
                let members: BTreeSet<&str> = list(&value["channel_members"]).iter().map(text).collect();
                self.thread(number, ("", &Vec::from_iter(members).join(",")), value, sink)?;
            }
            "emoji" => sink(omitted("custom emoji", name))?,
            "version" => {}
            _ => sink(omitted(&format!("line of type `{kind}`"), &format!("line {number}")))?,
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
        Author::new(name, name, first_text([&full_name, &user["nickname"], &user["display_name"]]))
    }

    fn thread(&mut self, number: u64, (team, channel): (&str, &str), root: &Value, sink: Sink) -> anyhow::Result<()> {
        for (post, thread) in [(root, None)].into_iter().chain(list(&root["replies"]).iter().map(|reply| (reply, Some(key(root))))) {
            match time::parse(&post["create_at"]) {
                _ if text(&post["type"]).starts_with("system_") => {
                    sink(omitted("system notice", first_text([&post["message"], &post["type"]])))?
                }
                Err(reason) => sink(Item::Invalid(format!("line {number}: {reason}")))?,
                Ok(at) => {
                    let mut message = Message { at, thread, ..self.message(post) };
                    if let Some(author) = webhook_author(&post["props"]) {
                        message.author.clone_from(&author.key);
                        sink(Item::Author(author))?;
                    }
                    POST.check(post, &[&message.text], sink)?;
                    let spooled = self.spool.push(&message)?;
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
        let convert = |text: &str| markup::markdown(&markup::slack_links(text), &mention);
        let mut message = Message {
            key: key(post),
            author: text(&post["user"]).into(),
            text: Converter { markup: &convert }.message(text(&post["message"]), &post["props"], false),
            pinned: post["is_pinned"] == true,
            edited: post["edit_at"].as_u64() > Some(0),
            files: list(&post["attachments"]).iter().map(file).collect(),
            ..Message::default()
        };
        for reaction in list(&post["reactions"]) {
            emoji::add_reaction(&mut message, text(&reaction["emoji_name"]), text(&reaction["user"]));
        }
        message
    }
}

/// A webhook's post names the user who created the webhook as its `user`.
fn webhook_author(props: &Value) -> Option<Author> {
    let is_webhook = props["from_webhook"] == "true" || props["from_webhook"] == true;
    let name = first_text([&props["override_username"], &props["webhook_display_name"]]);
    is_webhook.then(|| Author { integration: None, ..Author::speaker("webhook", if name.is_empty() { "webhook" } else { name }) })
}

/// Posts have no id. The text is left out, so that an edit between two exports does not make a second message.
fn key(post: &Value) -> String {
    format!("{} {}", post["create_at"], text(&post["user"]))
}
