//! The demo's users and conversations, loaded from the TOML files in `talk/`. All of it is fictional and written for Hubbub.

use std::collections::HashMap;

use anyhow::{Context, Result};
use schema::event::RoomKind;
use schema::id::UserId;
use serde::Deserialize;

/// The password of every demo user. The node listens only on loopback.
pub const PASSWORD: &str = "lighthouse-98.4";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Roster {
    pub workspace: String,
    pub people: Vec<DemoUser>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DemoUser {
    pub name: String,
    pub display: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Room {
    pub kind: RoomKind,
    #[serde(default)]
    pub name: String,
    #[serde(default)]
    pub topic: String,
    /// The first member creates the room.
    pub members: Vec<String>,
    /// The room's messages, in order.
    pub say: Vec<Line>,
}

/// A message and the actions applied to it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Line {
    pub by: String,
    pub text: String,
    /// The label by which later lines of the room refer to this one.
    #[serde(default, rename = "as")]
    pub label: Option<String>,
    /// The label of the line that this one replies to.
    #[serde(default)]
    pub to: Option<String>,
    /// Whether the reply goes into the thread of `to`.
    #[serde(default)]
    pub thread: bool,
    /// Whether [`POSTER`] is attached.
    #[serde(default)]
    pub poster: bool,
    #[serde(default)]
    pub edit: Option<String>,
    #[serde(default)]
    pub delete: bool,
    #[serde(default)]
    pub pin: bool,
    /// Each entry is an emoji followed by the users who reacted with it.
    #[serde(default)]
    pub react: Vec<Vec<String>>,
}

pub const POSTER: &[u8] = include_bytes!("talk/poster.png");

const ROOMS: &[&str] = &[
    include_str!("talk/1-general.toml"),
    include_str!("talk/2-studio.toml"),
    include_str!("talk/3-music.toml"),
    include_str!("talk/4-rota.toml"),
    include_str!("talk/5-kitchen.toml"),
    include_str!("talk/6-festival.toml"),
    include_str!("talk/7-ines-tomas.toml"),
    include_str!("talk/8-mira-aiko.toml"),
];

pub fn roster() -> Result<Roster> {
    toml::from_str(include_str!("talk/people.toml")).context("talk/people.toml")
}

pub fn rooms() -> Result<Vec<Room>> {
    ROOMS.iter().map(|text| toml::from_str(text).context("a file in talk/")).collect()
}

/// Converts each `@name` to the wire form, `<@user-id>`.
pub fn with_mentions(text: &str, users: &HashMap<String, UserId>) -> String {
    users.iter().fold(text.to_owned(), |text, (name, id)| text.replace(&format!("@{name}"), &format!("<@{id}>")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn authors_are_members_and_replies_refer_to_earlier_lines() {
        let names: Vec<_> = roster().unwrap().people.into_iter().map(|user| user.name).collect();
        for room in rooms().unwrap() {
            let mut labels = Vec::new();
            assert!(room.members.iter().all(|member| names.contains(member)));
            for line in &room.say {
                assert!(room.members.contains(&line.by), "{} is not in {}", line.by, room.name);
                assert!(line.to.iter().all(|label| labels.contains(label)), "no earlier line is labelled {:?} in {}", line.to, room.name);
                assert!(line.react.iter().flat_map(|one| &one[1..]).all(|name| room.members.contains(name)));
                labels.extend(line.label.clone());
            }
        }
    }

    #[test]
    fn a_name_becomes_a_mention() {
        let ann = UserId::from_bytes([1; 16]);
        let users = HashMap::from([("ann".to_owned(), ann)]);
        assert_eq!(with_mentions("@ann, hi", &users), format!("<@{ann}>, hi"));
    }
}
