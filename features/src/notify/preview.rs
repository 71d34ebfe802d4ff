//! Turns a message into the plain text that pushes, digests and the inbox show.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use regex::Regex;
use schema::record::User;
use schema::{RoomKind, UserId};
use tokio::time::Instant;

use super::Notifier;
use super::decide::Subject;
use crate::platform::{rows, text};
use crate::tenants::Tenants;

const PREVIEW_CHARS: usize = 300;
/// Stands for a message that has only custom data.
const WITHOUT_TEXT: &str = "Message";
/// How long pushes may show a name that has changed.
pub(crate) const NAME_LIFETIME: Duration = Duration::from_secs(60);

/// `<@id>` or `<#id|name>`.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"<[@#][^<>| ]+(?:\|[^<>]*)?>").expect("the pattern is valid"));

pub struct Preview {
    /// The author and the room. Empty for a system message in a room without a name.
    pub title: String,
    pub text: String,
}

pub(crate) fn searchable(text: &str) -> String {
    TOKEN.replace_all(text, " ").to_lowercase()
}

impl Notifier {
    pub(super) async fn preview(&self, subject: &Subject) -> Result<Preview, store::Error> {
        let users = self.load_users(&self.named(subject).await?).await?;
        let preview = Preview::new(subject, &users);
        Ok(if subject.text.as_deref() == Some("") { Preview { text: WITHOUT_TEXT.to_owned(), ..preview } } else { preview })
    }

    /// Like `preview`, with cached names. A message without text gets none, because the device has a translated fallback.
    pub(super) async fn push_preview(&self, subject: &Subject) -> Result<Preview, store::Error> {
        let ids = self.named(subject).await?;
        let cached: Option<Vec<_>> = ids.iter().map(|id| self.names.get(id)).collect();
        let users = match cached {
            Some(users) => users,
            None => self.load_users(&ids).await?,
        };
        Ok(Preview::new(subject, &users))
    }

    async fn load_users(&self, ids: &[UserId]) -> Result<Vec<Option<Arc<User>>>, store::Error> {
        let keys = ids.iter().copied().map(User::key_of).collect();
        let read_at = Instant::now();
        let users: Vec<_> = rows::get_all::<User>(&self.host, keys).await?.into_iter().map(|user| user.map(Arc::new)).collect();
        for (id, user) in ids.iter().zip(&users) {
            self.names.insert(*id, user.clone(), read_at);
        }
        Ok(users)
    }

    async fn named(&self, subject: &Subject) -> Result<Vec<UserId>, store::Error> {
        let mut users = Tenants::new(self.host.clone()).nameable(subject.room, subject.mentioned.clone()).await?;
        users.push(subject.author);
        Ok(users)
    }
}

impl Preview {
    fn new(subject: &Subject, users: &[Option<Arc<User>>]) -> Self {
        let name = |id: UserId| {
            let user = users.iter().flatten().find(|user| user.id == id)?;
            Some(if user.display.is_empty() { user.name.as_str() } else { user.display.as_str() })
        };
        let nodes = text::parse(subject.text.as_deref().unwrap_or_default(), subject.imported);
        let plain = text::plain(&nodes, &|id| id.parse().ok().and_then(name).unwrap_or(id).to_owned());
        let text = plain.char_indices().nth(PREVIEW_CHARS).map_or_else(|| plain.clone(), |(end, _)| format!("{}…", &plain[..end]));
        let sigil = if subject.kind == RoomKind::Channel { "#" } else { "" };
        let title = match (name(subject.author), subject.room_name.as_str()) {
            (author, "") => author.unwrap_or_default().to_owned(),
            (Some(author), room) => format!("{author} · {sigil}{room}"),
            (None, room) => format!("{sigil}{room}"),
        };
        Self { title, text }
    }
}
