//! One fuzz target per decoder, each with its input format, seeds and the properties of accepted input.

mod assistant;
mod auth;
mod documents;
mod edge;
mod files;
mod folder;
mod http;
mod image;
mod link;
mod location;
mod markdown;
mod member;
mod mention;
mod remote;
mod rows;
mod search;
mod transfer;
mod webhook;
mod wire;

use std::path::PathBuf;

use super::mutate::InputFormat;

#[derive(Debug)]
pub struct Target {
    pub name: &'static str,
    pub format: InputFormat,
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// Decodes one input, and panics if a property is violated.
    pub feed: fn(&[u8]),
}

pub const ALL: &[Target] = &[
    wire::CLIENT_JSON,
    wire::CLIENT_MSGPACK,
    wire::SERVER_JSON,
    wire::SERVER_MSGPACK,
    wire::ANY_JSON,
    wire::ANY_MSGPACK,
    wire::BLOCK,
    wire::EVENT,
    wire::RECORD,
    wire::PEER,
    wire::REST,
    mention::MENTION,
    markdown::MARKDOWN,
    search::QUERY,
    documents::UPDATE,
    image::IMAGE,
    location::LOCATION,
    edge::FRAMES,
    edge::HANDSHAKE,
    edge::FALLBACK,
    http::HTTP_REQUEST,
    auth::TOKEN,
    folder::PATH,
    folder::IGNORE,
    transfer::EXPORT,
    transfer::MARKUP,
    webhook::INCOMING,
    webhook::BLOCKS,
    webhook::SCRIPTS,
    assistant::MODEL_STREAM,
    files::CONFIG,
    files::ORDER,
    rows::STORE_ROW,
    rows::STORE_LOG,
    rows::JOURNAL_LOG,
    rows::BACKUP,
    files::HISTORY,
    files::ACCESS_LOG,
    link::LINK,
    remote::REMOTE,
    member::REQUEST,
    member::QUESTION,
];

/// Returns the golden files of one kind that have this suffix, sorted by name.
fn golden(kind: &str, suffix: &str) -> Vec<Vec<u8>> {
    golden_in(&format!("schema/golden/{kind}"), suffix)
}

fn golden_in(relative_path: &str, suffix: &str) -> Vec<Vec<u8>> {
    let current = std::env::current_dir().expect("a working directory");
    let folder = current.ancestors().map(|folder| folder.join(relative_path));
    let folder = folder.into_iter().find(|folder| folder.is_dir()).expect("golden files of that kind");
    let entries = std::fs::read_dir(folder).expect("a folder of golden files");
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("readable").path()).collect();
    files.retain(|file| file.to_string_lossy().ends_with(suffix));
    files.sort();
    let read = |file: PathBuf| std::fs::read(file).expect("a golden file is read");
    files.into_iter().map(read).map(|bytes| if suffix.ends_with("hex") { from_hex(&bytes) } else { bytes }).collect()
}

fn from_hex(text: &[u8]) -> Vec<u8> {
    let digits: Vec<u8> = text.iter().filter_map(|digit| (*digit as char).to_digit(16)).map(|digit| digit as u8).collect();
    digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect()
}

/// Creates a directory for one input of a decoder that reads files. It is in memory if the system has `/dev/shm`.
fn folder() -> tempfile::TempDir {
    loadtest::process::raise_open_files();
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a temporary directory")
}

/// Asserts that an error message is one non-empty line of at most 2,000 bytes.
fn assert_readable(text: &str) {
    assert!(!text.trim().is_empty() && text.len() <= 2_000 && !text.contains('\n'), "unreadable error message: {text:?}");
}
