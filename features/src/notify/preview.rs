//! Turns a message into the plain text that pushes, digests and the inbox show.

use std::sync::LazyLock;

use pulldown_cmark::{Event, Options, Parser, TagEnd};
use regex::{Captures, Regex};
use schema::record::User;
use schema::{RoomKind, UserId};

use super::Notifier;
use super::decide::Subject;

const PREVIEW_CHARS: usize = 300;

/// `<@id>` or `<#id|name>`.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"<([@#])([^<>| ]+)(?:\|([^<>]*))?>").expect("the pattern is valid"));
static SPOILER: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(?s)\|\|[^| ](?:.*?[^| ])??\|\|").expect("the pattern is valid"));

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
        let users = self.fetch_all::<User>(keys).await?;
        let name = |id: UserId| {
            let user = users.iter().flatten().find(|user| user.id == id)?;
            Some(if user.display.is_empty() { user.name.as_str() } else { user.display.as_str() })
        };
        let plain = without_formatting(subject.text.as_deref().unwrap_or_default());
        let named = TOKEN.replace_all(&plain, |token: &Captures<'_>| {
            let label = token[2].parse::<UserId>().ok().and_then(name).or(token.get(3).map(|label| label.as_str()));
            format!("{}{}", &token[1], label.unwrap_or(&token[2]))
        });
        let text = named.char_indices().nth(PREVIEW_CHARS).map_or_else(|| named.to_string(), |(end, _)| format!("{}…", &named[..end]));
        let author = name(subject.author).unwrap_or("Hubbub");
        let title = match (subject.kind, subject.room_name.as_str()) {
            (_, "") => author.to_owned(),
            (RoomKind::Channel, room) => format!("{author} · #{room}"),
            (_, room) => format!("{author} · {room}"),
        };
        Ok(Preview { title, text })
    }
}

fn without_formatting(markdown: &str) -> String {
    let mut plain = String::new();
    for event in Parser::new_ext(&SPOILER.replace_all(markdown, "▇▇▇"), Options::ENABLE_STRIKETHROUGH) {
        match event {
            Event::Text(text) | Event::Code(text) | Event::Html(text) | Event::InlineHtml(text) => plain.push_str(&text),
            Event::SoftBreak | Event::HardBreak | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::Heading(_)) => plain.push(' '),
            _ => {}
        }
    }
    // A message such as `+` or `1.` is nothing but formatting.
    let shown = if plain.trim().is_empty() { markdown } else { &plain };
    shown.split_whitespace().collect::<Vec<_>>().join(" ")
}
