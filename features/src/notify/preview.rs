//! Turns a message into the plain text that pushes, digests and the inbox show.

use std::sync::LazyLock;

use regex::Regex;
use schema::record::User;
use schema::{RoomKind, UserId};

use super::Notifier;
use super::decide::Subject;
use crate::platform::{rows, text};

const PREVIEW_CHARS: usize = 300;

/// `<@id>` or `<#id|name>`.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"<[@#][^<>| ]+(?:\|[^<>]*)?>").expect("the pattern is valid"));

pub struct Preview {
    /// The author and the room.
    pub title: String,
    pub text: String,
}

pub fn searchable(text: &str) -> String {
    TOKEN.replace_all(text, " ").to_lowercase()
}

impl Notifier {
    pub(super) async fn preview(&self, subject: &Subject) -> Result<Preview, store::Error> {
        let keys = subject.mentioned.iter().copied().chain([subject.author]).map(User::key_of).collect();
        let users = rows::get_all::<User>(&self.host, keys).await?;
        let name = |id: UserId| {
            let user = users.iter().flatten().find(|user| user.id == id)?;
            Some(if user.display.is_empty() { user.name.as_str() } else { user.display.as_str() })
        };
        let nodes = text::parse(subject.text.as_deref().unwrap_or_default(), subject.imported);
        let plain = text::plain(&nodes, &|id| id.parse().ok().and_then(name).unwrap_or(id).to_owned());
        let text = plain.char_indices().nth(PREVIEW_CHARS).map_or_else(|| plain.clone(), |(end, _)| format!("{}…", &plain[..end]));
        let author = name(subject.author).unwrap_or("Hubbub");
        let title = match (subject.kind, subject.room_name.as_str()) {
            (_, "") => author.to_owned(),
            (RoomKind::Channel, room) => format!("{author} · #{room}"),
            (_, room) => format!("{author} · {room}"),
        };
        Ok(Preview { title, text })
    }
}
