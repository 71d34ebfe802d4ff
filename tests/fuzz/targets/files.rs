//! Files and commands from operators and tools: import lines, the configuration, admin commands, load test histories and access logs.

use std::iter::empty;

use hubbub_admin::{AdminCommand, AdminResponse};
use loadtest::check::{self, Tolerances};
use loadtest::history::{self, Entry, ObservedEvent, RequestKey, Run};
use loadtest::scenario::access_log::AccessLogStats;
use schema::client::{Post, Resume};
use schema::event::{Member, Message};
use schema::{ClientEvent, Cmid, DeviceId, Event, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId};

use super::super::mutate::InputFormat;
use super::super::tree::Tree;
use super::{Target, assert_readable, folder};

pub const CONFIG: Target = Target { name: "config", format: InputFormat::Text(WORDS), seeds: config_seeds, feed: config };
pub const ORDER: Target = Target { name: "order", format: InputFormat::Json, seeds: admin_command_seeds, feed: admin_command };
pub const HISTORY: Target = Target { name: "history", format: InputFormat::Json, seeds: history_seeds, feed: history };
pub const ACCESS_LOG: Target = Target { name: "access_log", format: InputFormat::Bytes, seeds: access_log_seeds, feed: access_log };

const ID: &str = "01937b2c-4e5f-7a6b-8c7d-9eafb0c1d210";

fn access_log_seeds() -> Vec<Vec<u8>> {
    let lines = [
        r#"lb haproxy[7]: 10.0.0.1 - - [21/Nov/2026:11:40:00 +0100] "POST /v1/rooms/1/messages HTTP/1.1" 200 120"#,
        r#"{"ip":"10.0.0.2","method":"GET","uri":"/v1/rooms/1/messages","time":"2026-11-21T11:42:00.5+01:00"}"#,
        r#"{"ip":"10.0.0.2","request":"PUT /v1/rooms/1/read HTTP/1.1","status":"200","ts":1795261320000}"#,
    ];
    vec![lines.join("\n").into_bytes()]
}

/// No line makes the log cover more than the century in which times are accepted.
fn access_log(input: &[u8]) {
    let mut stats = AccessLogStats::default();
    String::from_utf8_lossy(input).lines().for_each(|line| stats.add_line(line));
    assert!(stats.known <= stats.lines && (0.0..53e6).contains(&stats.minutes()));
    assert!(stats.to_toml("a").starts_with("[persona.a]\n"));
}

const WORDS: &[&str] = &[
    "[node]\n",
    "[listen]\n",
    "[limits]\n",
    "[auth]\n",
    "[edge]\n",
    "[store]\n",
    "[rooms]\n",
    "[log]\n",
    "data_dir",
    "http",
    "origins",
    "issuer",
    "level",
    "format",
    "heartbeat_ms",
    "refresh_days",
    "tls_certificate",
    " = ",
    "\"",
    "'''",
    "[]",
    "{}",
    "true",
    "1979-05-27",
    "-1",
    "0",
    "0x7f",
    "1e9",
    "9223372036854775807",
    "127.0.0.1:0",
    "\n",
];

fn config_seeds() -> Vec<Vec<u8>> {
    let whole = hubbub_config::load(None, empty()).map(|loaded| loaded.to_toml()).unwrap_or_default();
    let small = "# a comment\n[node]\ndata_dir = \"x\"\n[edge]\norigins = [\"https://a.example\"]\n[limits]\nheartbeat_ms = 5_000\n";
    vec![whole.into_bytes(), small.as_bytes().to_vec(), b"[auth]\nsignup = \"closed\"\n[log]\nlevel = \"debug\"\n".to_vec()]
}

/// A printed configuration must load unchanged, apart from redacted secrets. An error must be readable.
fn config(input: &[u8]) {
    let folder = folder();
    let file = folder.path().join("hubbub.toml");
    std::fs::write(&file, input).expect("the file is written");
    match hubbub_config::load(Some(&file), empty()) {
        Err(error) => assert_readable(&error.to_string()),
        Ok(loaded) => {
            std::fs::write(&file, loaded.to_toml()).expect("the file is written");
            let again = hubbub_config::load(Some(&file), empty()).expect("the printed configuration loads");
            assert_eq!(again.to_json(), loaded.to_json());
        }
    }
}

fn admin_command_seeds() -> Vec<Vec<u8>> {
    let commands = [
        r#"{"add_user":{"name":"ann","display":"Ann","password":"secret secret","admin":true}}"#.to_owned(),
        r#"{"list_users":{"after":"","limit":50}}"#.to_owned(),
        r#"{"rotate_keys":{}}"#.to_owned(),
        format!(r#"{{"export":{{"room":"{ID}","after":3}}}}"#),
        r#"{"create_room":{"owner":"ann","kind":"group","settings":{"name":"x"},"members":["bob"]}}"#.to_owned(),
        r#"{"set_log_level":{"level":"debug"}}"#.to_owned(),
        r#"{"done":{}}"#.to_owned(),
        format!(r#"{{"room":{{"room":"{ID}"}}}}"#),
    ];
    commands.map(String::into_bytes).to_vec()
}

/// Admin commands and responses must round-trip.
fn admin_command(input: &[u8]) {
    if let Ok(command) = serde_json::from_slice::<AdminCommand>(input) {
        let text = serde_json::to_string(&command).expect("a command can be written");
        let again: AdminCommand = serde_json::from_str(&text).expect("the command decodes");
        assert_eq!(serde_json::to_string(&again).expect("the command encodes again"), text);
    }
    if let Ok(response) = serde_json::from_slice::<AdminResponse>(input) {
        let text = serde_json::to_string(&response).expect("a response can be written");
        let again: AdminResponse = serde_json::from_str(&text).expect("the response decodes");
        assert_eq!(serde_json::to_string(&again).expect("the response encodes again"), text);
    }
}

/// One history with two devices, a room, ordered messages, a restart and a page.
fn history_seeds() -> Vec<Vec<u8>> {
    let room = RoomId::default();
    let at = |seq: u64| Resume { room, seq };
    let event = |seq: u64, body: EventBody| {
        let (user, cmid) = (UserId::from_bytes([1; 16]), Cmid::from_bytes([seq as u8; 16]));
        Event { room, seq, ordinal: seq, at: seq, user, cmid, body }
    };
    let member = Member { user: UserId::from_bytes([1; 16]), role: Role::Owner };
    let created = EventBody::Created { kind: RoomKind::Group, settings: RoomSettings::default(), members: vec![member] };
    let message = |text: &str| EventBody::Message(Message { text: text.into(), reply: None, origin: None, ..Default::default() });
    let events = vec![event(1, created), event(2, message("hi")), event(3, message("there"))];
    let mut entries = vec![Entry::Client { user: UserId::from_bytes([1; 16]), device: DeviceId::from_bytes([1; 16]) }];
    entries.extend([Entry::Hello { resume: vec![] }, Entry::Ready { heads: vec![at(1)] }]);
    for event in &events[1..] {
        let (cmid, text) = (event.cmid, "hi".into());
        let request = ClientEvent::Post(Post {
            id: 1,
            room,
            cmid,
            after: 1,
            prev: None,
            text,
            reply: None,
            attachments: Vec::new(),
            thread: None,
            custom: None,
        });
        entries.push(Entry::Sent { request });
        entries.push(Entry::Delivered { room, event: ObservedEvent::of(event) });
        entries.push(Entry::Acked { room, cmid, seq: Some(event.seq) });
    }
    let seen = events.iter().map(ObservedEvent::of).collect();
    entries.extend([Entry::Lost {}, Entry::Hello { resume: vec![at(3)] }, Entry::Ready { heads: vec![at(3)] }]);
    entries.push(Entry::Page { room, requested: 0, fill: false, from: 1, to: 3, head: 3, events: seen });
    entries.push(Entry::End { unknown: vec![RequestKey { room, cmid: events[2].cmid }], have: vec![at(3)] });
    entries.extend([Entry::Plan { fault: "kill -9".into(), times: 1 }, Entry::Fault { fault: "kill -9".into() }]);
    entries.push(Entry::Final { room, base: 0, head: 3, events });
    let lines: Vec<history::Line> = entries.into_iter().enumerate().map(|(at, entry)| history::Line(at as u64, entry)).collect();
    vec![serde_json::to_vec(&lines).expect("lines are written")]
}

/// A malformed file must be rejected with a message, and the checker must reach a verdict on any other without panicking.
fn history(input: &[u8]) {
    let folder = folder();
    let file = folder.path().join("history.jsonl");
    let lines: Vec<Tree> = serde_json::from_slice(input).unwrap_or_default();
    let lines: Vec<String> = lines.iter().filter_map(|line| serde_json::to_string(line).ok()).collect();
    std::fs::write(&file, if lines.is_empty() { input.to_vec() } else { lines.join("\n").into_bytes() }).expect("the file is written");
    match Run::read(&file) {
        Err(error) => assert!(!error.to_string().is_empty()),
        Ok(run) => drop(check::check(&run, Tolerances::default()).to_string()),
    }
}
