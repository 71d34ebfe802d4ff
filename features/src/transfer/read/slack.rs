//! Slack's export: lists of users and conversations, and one folder per conversation with one file per day.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;

use anyhow::Context;
use schema::{Role, RoomKind};
use serde_json::Value;

use super::coverage::{Shape, omitted};
use super::json::{self, Sink, first_text, list, text};
use super::markup;
use super::slack_message::Conversation;
use super::source::Source;
use super::spool::Spool;
use crate::transfer::model::{Author, Item, Room};
use crate::transfer::skips;

/// Each list of conversations, their kind, and whether they are public.
const LISTS: [(&str, RoomKind, bool); 4] = [
    ("channels.json", RoomKind::Channel, true),
    ("groups.json", RoomKind::Channel, false),
    ("mpims.json", RoomKind::Group, false),
    ("dms.json", RoomKind::Direct, false),
];
const USER_LISTS: [&str; 2] = ["users.json", "org_users.json"];

const USER: Shape = Shape {
    name: "user",
    converted: &["name"],
    metadata: &[
        "tz*",
        "team*",
        "avatar_hash",
        "image_*",
        "*_normalized",
        "guest_invited_by",
        "who_can_share_contact_card",
        "enterprise_user",
        "huddle_state",
    ],
};
const CONVERSATION: Shape =
    Shape { name: "channel", converted: &["name", "members", "pins"], metadata: &["creator", "created", "last_set", "*_normalized"] };

/// The folders that have lists of conversations: the top one, and in an Enterprise Grid export one for each workspace.
pub fn roots(source: &Source) -> Vec<String> {
    let teams = source.names("teams/", ".json").into_iter().filter_map(|name| Some(format!("teams/{}/", name.split('/').nth(1)?)));
    let mut roots: Vec<_> = std::iter::once(String::new()).chain(teams).collect();
    roots.dedup();
    roots.retain(|root| LISTS.iter().any(|(list, ..)| source.size(&format!("{root}{list}")).is_some()));
    roots
}

pub(crate) fn is_day(path: &str) -> bool {
    path.rsplit('/').next().and_then(|name| name.get(..10)).is_some_and(|date| date.parse::<jiff::civil::Date>().is_ok())
}

pub fn read(source: &mut Source, scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
    sink(Item::Namespace("slack".into()))?;
    let mut workspaces = Vec::new();
    let mut keys = HashSet::new();
    let roots = roots(source);
    if !roots.contains(&String::new()) {
        read_users(source, "", sink)?;
    }
    for root in &roots {
        let mut workspace = read_users(source, root, sink)?;
        // The users of all workspaces in a Grid may carry the organisation's id.
        if !keys.insert(workspace.key.clone()) {
            workspace.key = format!("{}/{}", workspace.key, workspace.name);
        }
        workspaces.push(workspace);
    }
    for (root, workspace) in roots.iter().zip(workspaces) {
        let mut conversations = Vec::new();
        for (name, kind, public) in LISTS {
            each_of(source, &format!("{root}{name}"), |entry| {
                conversations.push((room(&entry, kind, public), entry));
                Ok(())
            })?;
        }
        if roots.len() == 1 || conversations.iter().any(|(room, _)| room.kind == RoomKind::Channel) {
            sink(Item::Room(workspace))?;
        }
        let channels =
            &conversations.iter().filter(|(room, _)| room.public).map(|(room, _)| (room.key.clone(), room.name.clone())).collect();
        for (room, entry) in conversations {
            CONVERSATION.check(&entry, &[&room.topic], sink)?;
            let folder = |name: &Value| {
                let mut folders = source.spellings(text(name)).into_iter().map(|name| format!("{root}{name}/"));
                folders.find(|folder| !source.names(folder, "").is_empty())
            };
            let folders = [&entry["name"], &entry["id"]].into_iter().filter_map(folder).collect();
            read_conversation(room, &Conversation { entry, root, folders, channels, source }, scratch_dir, sink)?;
        }
    }
    Ok(())
}

fn read_conversation(room: Room, conversation: &Conversation, scratch_dir: &Path, sink: Sink) -> anyhow::Result<()> {
    let mut source = conversation.source.clone();
    let mut days = Vec::new();
    for folder in &conversation.folders {
        days.extend(source.names(folder, ".json").into_iter().filter(|name| !name[folder.len()..].contains('/')));
    }
    if days.is_empty() && room.kind != RoomKind::Channel {
        return Ok(());
    }
    sink(Item::Room(room))?;
    let mut spool = Spool::new(scratch_dir, &source)?;
    let mut messages = Vec::new();
    for day in &days {
        if !is_day(day) && !has_messages(&mut source, day) {
            sink(omitted(skips::CANVAS, day))?;
            continue;
        }
        let mut found = Vec::new();
        let read = each_of(&mut source, day, |value| {
            found.extend(conversation.message(&value, day, sink)?.map(|message| spool.push(&message)));
            Ok(())
        });
        read.or_else(|error| sink(Item::Invalid(format!("{error:#}"))))?;
        // A full disk stops the import; it is not an invalid entry to skip.
        messages.extend(found.into_iter().collect::<anyhow::Result<Vec<_>>>()?);
    }
    let work = days.iter().filter_map(|day| source.size(day)).sum();
    spool.read(messages, work, |message| sink(Item::Message(Box::new(message))))
}

/// Third-party exporters do not always name a file after its day.
fn has_messages(source: &mut Source, name: &str) -> bool {
    let mut found = false;
    let _ = each_of(source, name, |first| {
        found = !first["ts"].is_null();
        anyhow::bail!("the first element decides")
    });
    found
}

fn each_of(source: &mut Source, name: &str, each: impl FnMut(Value) -> anyhow::Result<()>) -> anyhow::Result<()> {
    if source.size(name).is_some() {
        json::for_each_element(source.text(name)?, each).with_context(|| name.to_owned())?;
    }
    Ok(())
}

/// Returns their workspace.
fn read_users(source: &mut Source, root: &str, sink: Sink) -> anyhow::Result<Room> {
    let mut members = Vec::new();
    let mut teams = HashMap::<String, usize>::new();
    for name in USER_LISTS {
        each_of(source, &format!("{root}{name}"), |user| {
            let key = text(&user["id"]).to_owned();
            let profile = &user["profile"];
            *teams.entry(text(&user["team_id"]).to_owned()).or_default() += 1;
            let role = if user["is_restricted"] == true {
                Role::Guest
            } else if user["is_admin"] == true {
                Role::Moderator
            } else {
                Role::Member
            };
            let deactivated = user["deleted"] == true;
            let is_member = !deactivated && user["is_bot"] != true;
            let invitable = is_member && user["is_stranger"] != true;
            if is_member {
                members.push((key.clone(), role));
            }
            let display = first_text([&profile["real_name"], &user["real_name"], &profile["display_name"]]);
            let name = text(&user["name"]);
            let email = profile["email"].as_str().filter(|_| invitable);
            USER.check(&user, &[name, display, email.unwrap_or_default()], sink)?;
            sink(Item::Author(Author { invitable, deactivated, email: email.map(str::to_owned), ..Author::new(&key, name, display) }))
        })?;
    }
    // Users of connected organisations have other team ids.
    let (_, team) = teams.into_iter().map(|(team, users)| (users, team)).max().unwrap_or_default();
    Ok(Room {
        members: Some(members),
        ..Room::new(RoomKind::Workspace, format!("slack:{team}"), root.split('/').nth(1).unwrap_or("Slack"))
    })
}

/// User ids and URLs. A user who has uploaded no picture has a link to Gravatar or to a stock image, which is left out.
pub fn pictures(source: &mut Source) -> anyhow::Result<Vec<(String, String)>> {
    let mut pictures = BTreeMap::new();
    let mut folders = roots(source);
    folders.insert(0, String::new());
    folders.dedup();
    for name in folders.iter().flat_map(|root| USER_LISTS.map(|name| format!("{root}{name}"))) {
        each_of(source, &name, |user| {
            let profile = &user["profile"];
            let url = first_text(["image_512", "image_192", "image_original", "image_72"].map(|size| &profile[size]));
            let is_stock = profile["is_custom_image"] == false || url.contains("gravatar.com/") || url.contains("/img/avatars");
            if !url.is_empty() && !is_stock {
                pictures.insert(text(&user["id"]).to_owned(), url.to_owned());
            }
            Ok(())
        })?;
    }
    Ok(pictures.into_iter().collect())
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
