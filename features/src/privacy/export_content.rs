//! Writes a user's rooms, messages, reactions and files into an archive. It never includes other users' messages.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};

use schema::record::{AuthorSpan, DraftRow, FileRecord};
use schema::{Event, EventBody, RoomId, UserId, limits};
use serde_json::{Value, json};
use store::RecordsExt;

use super::index;
use crate::Host;
use crate::files::Files;
use crate::platform::host::empty_if_damaged;
use crate::platform::zip::ZipStream;

const PAGE: usize = 1_000;

/// Counts spans and files.
#[derive(Default)]
pub struct Progress {
    done: AtomicU64,
    total: AtomicU64,
}

impl Progress {
    /// Stops at 95, because the archive is stored afterwards.
    pub fn percent(&self) -> u8 {
        (self.done.load(Ordering::Relaxed) * 95 / self.total.load(Ordering::Relaxed).max(1)) as u8
    }

    fn advance(&self) {
        self.done.fetch_add(1, Ordering::Relaxed);
    }
}

pub struct Content<'a> {
    pub host: &'a Host,
    pub files: &'a Files,
    pub user: UserId,
    pub progress: &'a Progress,
}

/// A user's edits and current reactions, by room and message.
#[derive(Default)]
struct Annotations {
    edits: HashMap<(RoomId, u64), Vec<String>>,
    custom_edits: HashMap<(RoomId, u64), Vec<Value>>,
    reactions: BTreeMap<(RoomId, u64, String), u64>,
    damaged_rooms: BTreeSet<RoomId>,
}

impl Content<'_> {
    pub async fn write(&self, archive: &mut ZipStream) -> anyhow::Result<()> {
        let spans = self.spans().await?;
        let files = self.files.owned_by(self.user).await?;
        self.progress.total.store((spans.len() * 2 + files.len()) as u64, Ordering::Relaxed);
        let mut rooms: Vec<RoomId> = spans.iter().map(|span| span.room).collect();
        rooms.dedup();
        let mut described = Vec::new();
        for room in rooms {
            described.extend(empty_if_damaged(self.describe_room(room).await)?);
        }
        add_json(archive, "rooms.json", &Value::Array(described)).await?;
        let Annotations { edits, custom_edits, reactions, damaged_rooms } = self.annotations(&spans).await?;
        archive.list_damaged_rooms(&damaged_rooms).await?;
        let reactions: Value = reactions
            .into_iter()
            .map(|((room, seq, emoji), at)| json!({ "room": room, "seq": seq, "emoji": emoji, "at": time(at) }))
            .collect();
        add_json(archive, "reactions.json", &reactions).await?;
        self.write_messages(archive, &spans, edits, custom_edits).await?;
        for file in &files {
            self.write_file(archive, file).await?;
        }
        Ok(())
    }

    async fn spans(&self) -> Result<Vec<AuthorSpan>, store::Error> {
        let mut spans: Vec<AuthorSpan> = Vec::new();
        loop {
            let page = index::spans(self.host, self.user, spans.last().map(|last| (last.room, last.span)), PAGE).await?;
            if page.is_empty() {
                return Ok(spans);
            }
            spans.extend(page);
        }
    }

    async fn describe_room(&self, room: RoomId) -> Result<Option<Value>, store::Error> {
        let Some(view) = self.host.room(room).await? else { return Ok(None) };
        let role = self.host.role(room, self.user).await?;
        let draft = self.host.records().fetch::<DraftRow>(DraftRow::key_of(self.user, room)).await?.map(|(row, _)| row.text);
        // A former member must not learn of later renames.
        let name = match self.host.events_unchecked(room, 1, 1).await?.first().map(|event| &event.body) {
            Some(EventBody::Created { settings, .. }) if role.is_none() => settings.name.clone(),
            _ => view.settings.name.clone(),
        };
        let workspace = view.settings.workspace;
        let peer = view.peer(self.user);
        Ok(Some(
            json!({ "room": room, "kind": view.kind, "name": name, "workspace": workspace, "peer": peer, "role": role, "draft": draft }),
        ))
    }

    async fn annotations(&self, spans: &[AuthorSpan]) -> anyhow::Result<Annotations> {
        let mut found = Annotations::default();
        for span in spans {
            let read = index::read(self.host, *span).await?;
            found.damaged_rooms.extend(read.is_damaged.then_some(span.room));
            for event in read.events {
                match &event.body {
                    EventBody::Edit { target, text, .. } => found.edits.entry((span.room, *target)).or_default().push(text.clone()),
                    EventBody::EditCustom { target, custom } => {
                        found.custom_edits.entry((span.room, *target)).or_default().push(json!(custom))
                    }
                    EventBody::React { target, emoji, on: true } => {
                        _ = found.reactions.insert((span.room, *target, emoji.clone()), event.at)
                    }
                    EventBody::React { target, emoji, on: false } => _ = found.reactions.remove(&(span.room, *target, emoji.clone())),
                    _ => {}
                }
            }
            self.progress.advance();
        }
        Ok(found)
    }

    /// A JSON array with one message per line. Only one span's messages are in memory at a time.
    async fn write_messages(
        &self,
        archive: &mut ZipStream,
        spans: &[AuthorSpan],
        mut edits: HashMap<(RoomId, u64), Vec<String>>,
        mut custom_edits: HashMap<(RoomId, u64), Vec<Value>>,
    ) -> anyhow::Result<()> {
        archive.start("messages.json", spans.len() as u64 * AuthorSpan::EVENTS * limits::TEXT_BYTES_MAX as u64)?;
        archive.write(b"[").await?;
        let mut separator = "";
        for span in spans {
            let mut text = String::new();
            for event in index::read(self.host, *span).await?.events {
                if let Some(mut message) = describe_message(&event, edits.remove(&(span.room, event.seq)).unwrap_or_default()) {
                    for custom in custom_edits.remove(&(span.room, event.seq)).unwrap_or_default() {
                        replace_custom(&mut message, custom);
                    }
                    text += &format!("{separator}\n{message}");
                    separator = ",";
                }
            }
            archive.write(text.as_bytes()).await?;
            self.progress.advance();
        }
        archive.write(b"\n]\n").await
    }

    async fn write_file(&self, archive: &mut ZipStream, file: &FileRecord) -> anyhow::Result<()> {
        archive.add_file(&format!("files/{}/{}", file.id, exported_name(file)), file.size(), self.files.read(file)).await?;
        self.progress.advance();
        Ok(())
    }
}

/// Pictures, emoji and stickers are stored without a file extension, which a desktop needs to open them.
fn exported_name(file: &FileRecord) -> String {
    match file.content_type.strip_prefix("image/") {
        Some(extension) if file.asset.is_some() && !file.name.contains('.') => format!("{}.{extension}", file.name),
        _ => file.name.clone(),
    }
}

pub(crate) async fn add_json(archive: &mut ZipStream, name: &str, value: &Value) -> anyhow::Result<()> {
    archive.add_text(name, format!("{value:#}\n").as_bytes()).await
}

fn describe_message(event: &Event, mut edits: Vec<String>) -> Option<Value> {
    let EventBody::Message(message) = &event.body else { return None };
    let mut described = json!(message);
    described["room"] = json!(event.room);
    described["seq"] = json!(event.seq);
    described["at"] = json!(time(message.origin.as_ref().map_or(event.at, |origin| origin.at)));
    if let Some(current) = edits.pop() {
        edits.insert(0, message.text.clone());
        described["text"] = json!(current);
        described["earlier_versions"] = json!(edits);
    }
    Some(described)
}

/// Keeps the replaced data in `earlier_custom`.
fn replace_custom(message: &mut Value, custom: Value) {
    let replaced = std::mem::replace(&mut message["custom"], custom);
    match &mut message["earlier_custom"] {
        Value::Array(earlier) => earlier.push(replaced),
        absent => *absent = json!([replaced]),
    }
}

/// RFC 3339, in UTC.
fn time(ms: u64) -> Option<String> {
    Some(jiff::Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok()?.to_string())
}
