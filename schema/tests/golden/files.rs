//! Compares samples with their golden files, and writes missing files when `GOLDEN_WRITE` is set.
//!
//! The files are `golden/<kind>/<name>.json` and `.msgpack.hex`. A later level adds `<name>.<level>.json`, which the sample then encodes
//! to, while the older file must still decode.

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use schema::wire::{Format, from_json, from_msgpack, to_json, to_msgpack};
use serde::{Serialize, de::DeserializeOwned};

use super::positions;

const HEX_PER_LINE: usize = 64;

fn golden_dir(kind: &str) -> PathBuf {
    Path::new("golden").join(kind)
}

/// Checks a sample in both formats.
pub fn check<T: Serialize + DeserializeOwned + PartialEq>(kind: &str, name: &str, sample: &T) {
    check_json(kind, name, sample);
    check_msgpack(kind, name, sample);
}

pub fn check_json<T: Serialize + DeserializeOwned + PartialEq>(kind: &str, name: &str, sample: &T) {
    let text = String::from_utf8(to_json(sample).to_vec()).expect("JSON is UTF-8") + "\n";
    let golden = read_or_create(kind, name, "json", &text);
    assert_eq!(golden, text, "{kind}/{name}.json is encoded differently now: add a field with a default, or a new level");
    let decoded: T = from_json(golden.as_bytes()).unwrap_or_else(|error| panic!("{kind}/{name}.json no longer decodes: {error}"));
    assert!(decoded == *sample, "{kind}/{name}.json decodes to a different value");
    positions::assert_positional_forms_rejected::<T>(&format!("{kind}/{name}"), Format::Json, sample);
}

pub fn check_msgpack<T: Serialize + DeserializeOwned + PartialEq>(kind: &str, name: &str, sample: &T) {
    let text = to_hex(&to_msgpack(sample));
    let golden = read_or_create(kind, name, "msgpack.hex", &text);
    assert_eq!(golden, text, "{kind}/{name}.msgpack.hex is encoded differently now: add a field with a default, or a new level");
    let decoded: T =
        from_msgpack(&from_hex(&golden)).unwrap_or_else(|error| panic!("{kind}/{name}.msgpack.hex no longer decodes: {error}"));
    assert!(decoded == *sample, "{kind}/{name}.msgpack.hex decodes to a different value");
    positions::assert_positional_forms_rejected::<T>(&format!("{kind}/{name}"), Format::MessagePack, sample);
    // Client input is decoded strictly even when forwarded, because a session owner cannot act on a field that it does not know.
    if !matches!(kind, "client" | "rest") && !name.starts_with("said") {
        positions::assert_unknown_fields_ignored::<T>(&format!("{kind}/{name}"), sample);
    }
}

pub fn read_msgpack(kind: &str, name: &str) -> Vec<u8> {
    from_hex(&fs::read_to_string(golden_dir(kind).join(format!("{name}.msgpack.hex"))).expect("a golden file"))
}

/// Checks that every file of a kind, at any level, still decodes as `T` and has a sample.
pub fn check_all_decode<T: DeserializeOwned>(kind: &str, samples: &[&str]) {
    let mut files: Vec<PathBuf> =
        fs::read_dir(golden_dir(kind)).expect("a folder of golden files").map(|entry| entry.expect("readable").path()).collect();
    files.sort();
    assert!(!files.is_empty());
    for file in files {
        let name = file.file_name().and_then(|name| name.to_str()).expect("a plain name");
        let text = fs::read_to_string(&file).expect("a golden file is text");
        let decoded = match name.ends_with(".json") {
            true => from_json::<T>(text.as_bytes()).map(drop),
            false => from_msgpack::<T>(&from_hex(&text)).map(drop),
        };
        assert!(decoded.is_ok(), "{kind}/{name} no longer decodes: {}", decoded.unwrap_err());
        let has_sample = samples.iter().any(|sample| sample.split('.').next() == name.split('.').next());
        assert!(has_sample, "{kind}/{name} has no sample: golden files must never be retired");
    }
}

fn read_or_create(kind: &str, name: &str, extension: &str, encoded: &str) -> String {
    let file = golden_dir(kind).join(format!("{name}.{extension}"));
    if let Ok(text) = fs::read_to_string(&file) {
        return text;
    }
    assert!(
        std::env::var_os("GOLDEN_WRITE").is_some(),
        "{kind}/{name}.{extension} is missing: run `cargo xtask gen --golden` and commit what it writes"
    );
    fs::create_dir_all(golden_dir(kind)).expect("failed to create the golden directory");
    fs::write(&file, encoded).expect("failed to write a golden file");
    encoded.to_owned()
}

pub fn to_hex(bytes: &[u8]) -> String {
    let mut text = String::new();
    for line in bytes.chunks(HEX_PER_LINE / 2) {
        line.iter().for_each(|byte| write!(text, "{byte:02x}").expect("writing to a String cannot fail"));
        text.push('\n');
    }
    text
}

pub fn from_hex(text: &str) -> Vec<u8> {
    let digits: Vec<u8> =
        text.bytes().filter(|byte| !byte.is_ascii_whitespace()).map(|digit| (digit as char).to_digit(16).expect("hex") as u8).collect();
    digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect()
}
