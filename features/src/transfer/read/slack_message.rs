//! One message of a Slack export.

use std::collections::HashMap;

use serde_json::Value;

use super::blocks::Converter;
use super::coverage::{Shape, covers, omitted};
use super::json::{Sink, first_text, list, text};
use super::source::Source;
use super::{emoji, markup, time};
use crate::transfer::model::{Author, File, Item, Message};
use crate::transfer::skips;

const NOTICES: [&str; 6] = ["channel_", "group_", "pinned_", "unpinned_", "message_", "tombstone"];
const MESSAGE: Shape = Shape {
    name: "message",
    converted: &["text", "subtype", "reactions", "edited", "pinned_to", "pinned_info", "user_profile", "bot_profile", "root", "replies"],
    metadata: &[
        "user",
        "username",
        "*team",
        "reply_users",
        "latest_reply",
        "last_read",
        "unicode",
        "url_private*",
        "permalink*",
        "edit_link",
        "mimetype",
        "filetype",
        "*_type",
        "mode",
        "file_access",
        "preview_highlight",
        "video_html",
        "channel",
    ],
};

pub(crate) struct Conversation<'a> {
    /// From the list of conversations.
    pub entry: Value,
    pub root: &'a str,
    pub folders: Vec<String>,
    /// The names of public channels, by id.
    pub channels: &'a HashMap<String, String>,
    pub source: &'a Source,
}

impl Conversation<'_> {
    /// The sink receives the author and whatever is left out.
    pub fn message(&self, value: &Value, day: &str, sink: Sink) -> anyhow::Result<Option<Message>> {
        let ts = &value["ts"];
        let subtype = text(&value["subtype"]);
        if NOTICES.iter().any(|notice| subtype.starts_with(notice)) {
            return sink(omitted("system notice", first_text([&value["text"], &value["subtype"]]))).map(|()| None);
        }
        let at = match time::parse(ts) {
            Ok(at) => at,
            Err(reason) => return sink(Item::Invalid(format!("{day}: {reason}"))).map(|()| None),
        };
        let author = author_of(value);
        let mut message = Message {
            key: ts.to_string(),
            at,
            author: author.key.clone(),
            text: self.text(value),
            thread: value.get("thread_ts").filter(|root| *root != ts && !root.is_null()).map(Value::to_string),
            broadcast: subtype.ends_with("_broadcast"),
            pinned: !list(&value["pinned_to"]).is_empty() || list(&self.entry["pins"]).iter().any(|pin| pin["id"] == *ts),
            edited: value["edited"].is_object(),
            ..Message::default()
        };
        sink(Item::Author(author))?;
        for reaction in list(&value["reactions"]) {
            let name = text(&reaction["name"]);
            let users = list(&reaction["users"]);
            users.iter().for_each(|user| emoji::add_reaction(&mut message, name, text(user)));
            if reaction["count"].as_u64() > Some(users.len() as u64) {
                sink(omitted("reaction whose users the export omits", name))?;
            }
        }
        for file in list(&value["files"]).iter().chain(value.get("file").filter(|_| subtype == "file_share")) {
            self.add_file(&mut message, file, sink)?;
        }
        if let Some(url) = value["file"]["url_private"].as_str().filter(|_| subtype != "file_share") {
            sink(omitted("message field `file.url_private`", url))?;
        }
        let kept: Vec<&str> = message.files.iter().map(|file| file.name.as_str()).chain([message.text.as_str()]).collect();
        MESSAGE.check(value, &kept, sink)?;
        Ok(Some(message))
    }

    fn text(&self, value: &Value) -> String {
        let convert = |text: &str| markup::without_headings(&markup::slack(text, &|id| self.channels.get(id).cloned()));
        let converted = Converter { markup: &convert }.message(text(&value["text"]), value, value["bot_id"].is_null());
        let comment = convert(text(&value["comment"]["comment"]));
        if covers(&converted, &comment) { converted } else { markup::join([converted, comment], "\n") }
    }

    /// Slack's own exports only link to files. Third-party exporters add them in one of two layouts.
    fn add_file(&self, message: &mut Message, file: &Value, sink: Sink) -> anyhow::Result<()> {
        let id = text(&file["id"]);
        let name = first_text([&file["name"], &file["title"]]);
        let mode = text(&file["mode"]);
        let beside = self.folders.iter().map(|folder| format!("{folder}attachments/{id}-"));
        let mut prefixes = [self.root, ""].into_iter().map(|root| format!("{root}__uploads/{id}/")).chain(beside);
        let path = prefixes.find_map(|prefix| self.source.names(&prefix, "").pop());
        let url = file["url_private"].as_str();
        let line = match (&path, url) {
            (None, Some(url)) if mode == "external" && !url.contains("t=xox") => markup::link(name, url),
            (None, None) if name.is_empty() => {
                let reason = match mode {
                    "hidden_by_limit" => skips::HIDDEN_FILE,
                    "tombstone" => skips::DELETED_FILE,
                    _ => skips::UNEXPORTED_FILE,
                };
                sink(omitted(reason, id))?;
                format!("_({reason})_")
            }
            _ => {
                message.files.push(File {
                    name: if name.is_empty() { id } else { name }.into(),
                    path,
                    url: url.map(str::to_owned),
                    // Posts, canvases and e-mails are not uploads, so their size need not be that of a download.
                    size: file["size"].as_u64().filter(|size| *size > 0 && matches!(mode, "" | "hosted" | "snippet")),
                    content_type: text(&file["mimetype"]).into(),
                    ..File::default()
                });
                return Ok(());
            }
        };
        message.text = markup::join([std::mem::take(&mut message.text), line], "\n");
        Ok(())
    }
}

/// Bots and external users are described only in their messages.
fn author_of(message: &Value) -> Author {
    let profile = &message["user_profile"];
    let bot = Value::from("bot");
    let speaker = text(&message["username"]);
    let key = first_text([&message["user"], &message["comment"]["user"], &message["bot_id"], &message["username"], &bot]);
    if !speaker.is_empty() && key != speaker && (message["bot_id"].is_string() || message["subtype"] == "bot_message") {
        return Author::speaker(key, speaker);
    }
    let name = first_text([&profile["name"], &message["username"], &message["bot_profile"]["name"], &message["user"], &bot]);
    Author::new(key, name, text(&profile["real_name"]))
}
