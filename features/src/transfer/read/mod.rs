//! Detects the format of an export and reads it as items. Everything here blocks.

pub(crate) mod blocks;
mod coverage;
mod discord;
mod emoji;
mod json;
mod lines;
pub mod markup;
pub(super) mod mattermost;
mod slack;
mod slack_message;
mod source;
mod spool;
pub mod time;

use std::io::Read;
use std::path::Path;

use anyhow::{bail, ensure};

use super::model::{ARCHIVE_VERSION, Author, Item, MANIFEST, ROOM_TYPES};
use super::report::Options;
use crate::transfer::skips;
use coverage::omitted;
use json::Sink;
pub use source::Source;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Slack,
    Discord,
    Mattermost,
    Archive,
    Lines,
}

impl Format {
    pub fn name(self) -> &'static str {
        match self {
            Self::Slack => "Slack",
            Self::Discord => "Discord",
            Self::Mattermost => "Mattermost",
            Self::Archive => "Hubbub archive",
            Self::Lines => "JSON Lines",
        }
    }
}

/// An export whose format is known.
#[derive(Clone)]
pub struct Export {
    pub format: Format,
    pub source: Source,
    /// The entries that hold its messages.
    entries: Vec<String>,
}

impl Export {
    pub fn detect(mut source: Source, options: &Options) -> anyhow::Result<Self> {
        if source.size(MANIFEST).is_some() {
            return Ok(Self { format: Format::Archive, entries: source.names("rooms/", ".jsonl"), source });
        }
        if !slack::roots(&source).is_empty() {
            return Ok(Self { format: Format::Slack, entries: source.names("", ".json"), source });
        }
        let all = source.names("", "");
        let is_single = all.len() == 1;
        let mut found = Vec::new();
        for name in all {
            let is_attachment = name.starts_with("data/") || name.contains("_Files/");
            if is_single || !is_attachment && name.to_ascii_lowercase().contains(".json") {
                found.extend(sniff(&mut source, &name, is_single && options.room.is_some())?.map(|format| (format, name)));
            }
        }
        let Some(&(format, _)) = found.first() else {
            bail!(
                "unknown format; supported are Slack exports (zip or folder), DiscordChatExporter JSON, Mattermost bulk JSONL, \
                 Hubbub archives, and JSON Lines with `ts`, `user` and `text` (one object per line, not an array)"
            );
        };
        let is_one = found.len() == 1 || found.iter().all(|(format, _)| *format == Format::Discord);
        ensure!(is_one, "found {} separate exports; import them one at a time", found.len());
        Ok(Self { format, source, entries: found.into_iter().map(|(_, name)| name).collect() })
    }

    /// About how far `source.consumed` rises while the export is read.
    pub fn work(&self) -> u64 {
        let passes = match self.format {
            Format::Discord => 3,
            Format::Slack | Format::Mattermost => 2,
            Format::Archive | Format::Lines => 1,
        };
        passes * self.entries.iter().filter_map(|name| self.source.size(name)).sum::<u64>()
    }

    /// The key of each author who has a profile picture, and its URL.
    pub(super) fn pictures(mut self) -> anyhow::Result<Vec<(String, String)>> {
        if self.format == Format::Slack { slack::pictures(&mut self.source) } else { Ok(Vec::new()) }
    }

    /// Returns the number of lines of a JSON Lines file, and otherwise 0.
    pub fn read(mut self, options: &Options, scratch_dir: &Path, sink: Sink) -> anyhow::Result<u64> {
        let source = &mut self.source;
        ensure!(options.room.is_none() || self.format == Format::Lines, "this export names its own channels; leave the room name out");
        let used = source.used.clone();
        let is_converted = !matches!(self.format, Format::Lines | Format::Archive);
        used.lock().clear();
        let sink: Sink = &mut |mut item| {
            if let Item::Message(message) = &mut item {
                used.lock().extend(message.files.iter().filter_map(|file| file.path.clone()));
                // It stays, since it may have replies and reactions.
                if is_converted && message.files.is_empty() && message.text.chars().all(|c| c.is_whitespace() || c == '\0') {
                    sink(omitted(skips::MISSING_CONTENT, &format!("message {}", message.key)))?;
                    message.text = "_(no content in the export)_".into();
                }
            }
            sink(item)
        };
        let mut lines = 0;
        match self.format {
            Format::Lines => lines = lines::read(source, &self.entries[0], options, sink)?,
            Format::Slack => slack::read(source, scratch_dir, sink)?,
            Format::Discord => discord::read(source, &self.entries, scratch_dir, sink)?,
            Format::Mattermost => mattermost::read(source, &self.entries[0], scratch_dir, sink)?,
            Format::Archive => read_archive(source, &self.entries, sink)?,
        }
        let mut unread = source.names("", "");
        let is_for_readers = |name: &str| self.format == Format::Archive && (name.ends_with(".html") || name == ROOM_TYPES);
        unread.retain(|name| !(used.lock().contains(name) || is_for_readers(name)));
        for name in unread {
            let is_day = self.format == Format::Slack && slack::is_day(&name);
            let reason = match is_day {
                true if source.has_legacy_path(&name) => skips::LEGACY_FOLDER,
                true => skips::UNLISTED_DAY,
                false => "file that belongs to no message",
            };
            sink(omitted(reason, &name))?;
        }
        Ok(lines)
    }
}

/// `has_room`: the user expects JSON Lines, so a first line that is empty or invalid is reported as such.
fn sniff(source: &mut Source, name: &str, has_room: bool) -> anyhow::Result<Option<Format>> {
    let mut start = Vec::new();
    source.text(name)?.take(32 << 10).read_to_end(&mut start)?;
    let start: String = String::from_utf8_lossy(&start).split_whitespace().collect();
    let has = |fields: &[&str]| !start.starts_with('[') && fields.iter().all(|field| start.contains(field));
    Ok(if has(&[r#""guild":{"#, r#""channel":{"#, r#""messages":["#]) {
        Some(Format::Discord)
    } else if has(&[r#""type":"version""#]) {
        Some(Format::Mattermost)
    } else {
        (has(&[r#""ts":"#, r#""user":"#]) || has_room && (start.is_empty() || start.starts_with('{'))).then_some(Format::Lines)
    })
}

fn read_archive(source: &mut Source, pages: &[String], sink: Sink) -> anyhow::Result<()> {
    sink(Item::Namespace("hubbub".into()))?;
    for name in std::iter::once(MANIFEST).chain(pages.iter().map(String::as_str)) {
        json::for_each_line(source.text(name)?, |number, item| match item {
            Ok(Item::Version(version)) if version > ARCHIVE_VERSION => bail!("the archive has version {version}; upgrade hubbub"),
            Ok(Item::Author(author)) => sink(Item::Author(Author { invitable: true, ..author })),
            Ok(item) => sink(item),
            Err(reason) => sink(Item::Invalid(format!("{name}, line {number}: {reason}"))),
        })?;
    }
    Ok(())
}
