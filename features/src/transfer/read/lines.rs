//! Our JSON Lines format: one message per line, all for one channel.

use std::io::Read;

use anyhow::Context;
use schema::RoomKind;
use schema::limits::TEXT_BYTES_MAX;
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::coverage::Shape;
use super::json::{self, Sink};
use super::source::Source;
use super::time;
use crate::transfer::model::{Item, Message, Room};
use crate::transfer::report::Options;

const NAME_BYTES_MAX: usize = 200;
const LINE: Shape = Shape { name: "message", converted: &[], metadata: &[] };

#[derive(Deserialize)]
struct Line {
    ts: Value,
    user: String,
    text: String,
    thread: Option<Value>,
    #[serde(flatten)]
    others: serde_json::Map<String, Value>,
}

pub fn read(source: &mut Source, entry: &str, options: &Options, sink: Sink) -> anyhow::Result<u64> {
    let room = options.room.as_deref().context("a JSON Lines file needs a channel name; give one with --room")?;
    let workspace = options.workspace.as_deref().unwrap_or("imported");
    // Nothing is created before the first valid line.
    let mut preamble = vec![
        Item::Room(Room::new(RoomKind::Workspace, workspace, workspace)),
        Item::Room(Room { is_visibility_unknown: true, ..Room::new(RoomKind::Channel, room, room) }),
        Item::EarlierNames(earlier_names(source.text(entry)?, workspace, room)?),
    ];
    json::for_each_line(source.text(entry)?, |number, line| match line.and_then(|line| message(number, line)) {
        Ok((message, others)) => {
            LINE.check(&others, &[&message.text], sink)?;
            preamble.drain(..).chain([Item::Message(Box::new(message))]).try_for_each(&mut *sink)
        }
        Err(reason) => sink(Item::Invalid(format!("line {number}: {reason}"))),
    })
}

/// Also returns the fields that the format does not have.
fn message(line: u64, Line { ts, user, text, thread, others }: Line) -> Result<(Message, Value), String> {
    let at = time::parse(&ts)?;
    let author = composed(&user);
    let label = thread.map(|thread| thread.as_str().map_or_else(|| thread.to_string(), str::to_owned));
    if text.len() > TEXT_BYTES_MAX {
        return Err(format!("the text has {} bytes; the limit is {TEXT_BYTES_MAX}", text.len()));
    }
    if text.contains('\0') {
        return Err("the text has a NUL character".into());
    }
    if author.is_empty() || author.len().max(label.as_ref().map_or(0, String::len)) > NAME_BYTES_MAX {
        return Err(format!("`user` must not be empty, and `user` and `thread` may have {NAME_BYTES_MAX} bytes"));
    }
    let key = format!("{at}\0{}\0{}", author.to_lowercase(), composed(&text));
    Ok((Message { key, repeatable: true, line, at, author, text, label, unconverted: true, ..Message::default() }, others.into()))
}

/// Accents can be encoded in two ways, which must not make two authors or messages.
fn composed(text: &str) -> String {
    icu_normalizer::ComposingNormalizerBorrowed::new_nfc().normalize(text.trim()).into_owned()
}

/// Release 0.1.0 named an import after the file's first 64 KiB. The file may have ended at any line then.
fn earlier_names(file: impl Read, workspace: &str, room: &str) -> anyhow::Result<Vec<String>> {
    let mut start = Vec::new();
    file.take(64 << 10).read_to_end(&mut start)?;
    let mut hash = Sha256::new_with_prefix(format!("{workspace}\0{room}\0"));
    let name = |line: &[u8]| {
        hash.update(line);
        hash.clone().finalize().iter().map(|byte| format!("{byte:02x}")).collect()
    };
    Ok(start.split_inclusive(|byte| *byte == b'\n').map(name).collect())
}
