//! `hubbub import`: history matches the file, and a second run adds nothing.

pub mod conversation;

use std::collections::HashMap;
use std::io::Read;
use std::path::Path;
use std::process::{Command, Output};

use flate2::read::GzDecoder;
use schema::{Event, EventBody};
use serde_json::Value;

fn hubbub(data_dir: &Path, arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_hubbub")).args(arguments).env("HUBBUB_NODE_DATA_DIR", data_dir).output().unwrap()
}

fn stdout_of(output: Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn import(data_dir: &Path, file: &Path, room: &str) -> Value {
    let file = file.to_str().unwrap();
    serde_json::from_str(&stdout_of(hubbub(data_dir, &["--json", "import", file, "--room", room]))).unwrap()
}

/// Returns the stored messages as (at, user, text, thread), with usernames in place of ids.
fn stored_messages(data_dir: &Path, room: &str) -> Vec<(u64, String, String, Option<String>)> {
    let users: Value = serde_json::from_str(&stdout_of(hubbub(data_dir, &["--json", "user", "list"]))).unwrap();
    let users = users["users"].as_array().unwrap().iter();
    let names: HashMap<String, String> = users.map(|u| (u["id"].as_str().unwrap().into(), u["name"].as_str().unwrap().into())).collect();
    let events = stdout_of(hubbub(data_dir, &["export", "--events", room]));
    let events = events.lines().map(|line| serde_json::from_str::<Event>(line).unwrap()).enumerate();
    let mut messages = Vec::new();
    for (index, event) in events {
        assert_eq!(event.seq, index as u64 + 1, "history has no gap");
        if let EventBody::Message(message) = event.body {
            let origin = message.origin.unwrap();
            let text = with_names(&message.text, &names);
            messages.push((origin.at, names[&event.user.to_string()].clone(), text, origin.thread));
        }
    }
    messages
}

fn with_names(text: &str, names: &HashMap<String, String>) -> String {
    let mut parts = text.split("<@");
    let mut named = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let name = part.split_once('>').and_then(|(id, rest)| names.get(id).map(|name| (name, rest)));
        match name {
            Some((name, rest)) => named.push_str(&format!("<@{name}>{rest}")),
            None => named.push_str(&format!("<@{part}")),
        }
    }
    named
}

/// Returns the file's messages as (user, text, thread).
fn file_messages(file: &Path) -> Vec<(String, String, Option<String>)> {
    let mut text = String::new();
    GzDecoder::new(std::fs::File::open(file).unwrap()).read_to_string(&mut text).unwrap();
    let field = |line: &Value, name: &str| line[name].as_str().map(str::to_owned);
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    lines.map(|line| (field(&line, "user").unwrap(), field(&line, "text").unwrap(), field(&line, "thread"))).collect()
}

#[test]
fn a_long_conversation_is_imported_exactly_once() {
    let (folder, input) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let file = conversation::file(input.path(), 5_000);
    let messages = file_messages(&file).len();
    let first = import(folder.path(), &file, "general");
    let room = first["room"].as_str().unwrap().to_owned();
    let stored = stored_messages(folder.path(), &room);
    let plain: Vec<_> = stored.iter().map(|(_, user, text, thread)| (user.clone(), text.clone(), thread.clone())).collect();
    assert_eq!(plain.len(), messages);
    assert!(plain == file_messages(&file), "history differs from the file");
    assert!(stored.is_sorted_by_key(|(at, ..)| *at), "times are kept as data, in the file's order");
    let second = import(folder.path(), &file, "general");
    assert_eq!((&second["room"], &second["lines"], &second["existing"]), (&first["room"], &first["lines"], &first["messages"]));
    assert_eq!(stored_messages(folder.path(), &room).len(), messages, "a second run adds nothing");
}

#[test]
fn an_invalid_line_stops_the_import_unless_it_is_skipped() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("talk.jsonl");
    let line = |n: u32| format!("{{\"ts\":\"2020-01-01T00:00:0{n}\",\"user\":\"Ann\",\"text\":\"line {n}\"}}\n");
    std::fs::write(&file, format!("{}not json\n{}", line(1), line(3))).unwrap();
    let data_dir = folder.path().join("data");
    let arguments = ["import", file.to_str().unwrap(), "--room", "talk"];
    let stopped = hubbub(&data_dir, &arguments);
    assert!(!stopped.status.success());
    let error = String::from_utf8(stopped.stderr).unwrap();
    let rooms = || -> Value { serde_json::from_str(&stdout_of(hubbub(&data_dir, &["--json", "room", "list"]))).unwrap() };
    let room = rooms()["rooms"].as_array().unwrap().iter().find(|room| room["name"] == "talk").unwrap()["room"].clone();
    let expected = format!(
        "hubbub: line 2: expected ident (column 2); earlier lines were imported into room {}. Fix the line or add --skip-bad, then run the command again\n",
        room.as_str().unwrap()
    );
    let (notice, error) = error.split_once('\n').unwrap();
    assert!(notice.starts_with("hubbub: created a new data directory"), "{notice}");
    assert_eq!(error, expected);
    assert_eq!(stored_messages(&data_dir, room.as_str().unwrap()).len(), 1, "the earlier line was imported");
    let resumed = hubbub(&data_dir, &[&["--json"], &arguments[..], &["--skip-bad"]].concat());
    let report: Value = serde_json::from_str(&stdout_of(resumed)).unwrap();
    assert_eq!((report["lines"].as_u64(), report["bad"].as_u64()), (Some(3), Some(1)));
    let texts: Vec<_> = stored_messages(&data_dir, report["room"].as_str().unwrap()).into_iter().map(|(_, _, text, _)| text).collect();
    assert_eq!(texts, ["line 1", "line 3"]);
}

#[test]
fn an_import_that_fails_at_its_first_line_creates_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let (file, empty, data_dir) = (folder.path().join("talk.jsonl"), folder.path().join("empty.jsonl"), folder.path().join("data"));
    std::fs::write(&file, "{\"ts\":\"yesterday\",\"user\":\"Ann\",\"text\":\"hi\"}\n").unwrap();
    std::fs::write(&empty, "\n").unwrap();
    let stopped = hubbub(&data_dir, &["import", file.to_str().unwrap(), "--room", "talk"]);
    let error = String::from_utf8(stopped.stderr).unwrap();
    assert!(error.contains("line 1: \"yesterday\" is not a timestamp") && error.contains("nothing was imported"), "{error}");
    stdout_of(hubbub(&data_dir, &["import", empty.to_str().unwrap(), "--room", "talk"]));
    for list in ["room", "user"] {
        let list = stdout_of(hubbub(&data_dir, &[list, "list"]));
        assert!(list.is_empty(), "{list}");
    }
}

#[test]
fn an_export_imports_elsewhere_with_the_same_texts_times_and_authors() {
    let folder = tempfile::tempdir().unwrap();
    let (source, destination, file) = (folder.path().join("here"), folder.path().join("there"), folder.path().join("talk.jsonl"));
    let lines: String = (0..300)
        .map(|n| {
            let text = ["hello <@Bob>", "a <b> \\\"quoted\\\" \\n line", "", "<@nobody at all>", "Grüße 👋 <@"][n % 5];
            let thread = if n % 3 == 0 { ",\"thread\":\"t1\"" } else { "" };
            let user = ["Ann", "Bob", "c-3.po"][n % 3];
            format!("{{\"ts\":\"2020-01-01T00:{:02}:{:02}.{:03}Z\",\"user\":\"{user}\",\"text\":\"{text}\"{thread}}}\n", n / 60, n % 60, n)
        })
        .collect();
    std::fs::write(&file, &lines).unwrap();
    let first = import(&source, &file, "talk");
    let exported = stdout_of(hubbub(&source, &["export", first["room"].as_str().unwrap()]));
    assert_eq!(exported.lines().count(), 300);
    assert_eq!(exported, lines, "the export equals the imported file");
    std::fs::write(&file, &exported).unwrap();
    let second = import(&destination, &file, "talk");
    assert_eq!(stored_messages(&source, first["room"].as_str().unwrap()), stored_messages(&destination, second["room"].as_str().unwrap()));
}

#[test]
fn imports_continue_after_the_placeholder_owner_gets_a_password() {
    let folder = tempfile::tempdir().unwrap();
    let (file, data_dir) = (folder.path().join("talk.jsonl"), folder.path().join("data"));
    std::fs::write(&file, "{\"ts\":\"2020-01-01T00:00:01\",\"user\":\"Ann\",\"text\":\"hi\"}\n").unwrap();
    import(&data_dir, &file, "talk");
    stdout_of(hubbub(&data_dir, &["user", "password", "importer"]));
    let second = import(&data_dir, &file, "more");
    assert_eq!(stored_messages(&data_dir, second["room"].as_str().unwrap()).len(), 1);
}
