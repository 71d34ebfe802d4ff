//! `hubbub store scan`: counts where words are stored, to verify an erasure or encryption at rest.
//!
//! A temporary backup shows the current data of any backend. The embedded store's files also show deleted data that awaits a scrub.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, ensure};
use hubbub_backup::{Location, Request};
use hubbub_config::Config;
use serde_json::json;
use store::embedded::{Matches, scan_words};

use super::connection::AdminConnection;
use super::output;
use crate::storage::location;

pub async fn scan(connection: &AdminConnection, words: &[String], config: &Config, json: bool) -> anyhow::Result<()> {
    let is_valid = |word: &String| word.len() >= 4 && word.bytes().all(|byte| byte.is_ascii_alphanumeric());
    ensure!(words.iter().all(is_valid), "the word must be at least 4 ASCII letters or digits");
    let data_dir = std::path::absolute(&config.node.data_dir)?;
    // A fixed name, so that the next scan removes the copy that an interrupted one left.
    let backup = data_dir.join("scan");
    let _ = std::fs::remove_dir_all(&backup);
    let found = search(connection, words, config, &backup).await;
    let removed = std::fs::remove_dir_all(&backup);
    let found = found?;
    removed.with_context(|| format!("cannot remove {}", backup.display()))?;
    for (word, matches) in words.iter().zip(&found) {
        let index = features::search::scan_index(&data_dir, None, &word.to_ascii_lowercase());
        output::print(&match json {
            true => as_json(word, matches, index.ok()),
            false if words.len() == 1 => as_text(matches, index),
            false => format!("word     {word}\n{}", as_text(matches, index)),
        });
    }
    Ok(())
}

async fn search(connection: &AdminConnection, words: &[String], config: &Config, backup: &Path) -> anyhow::Result<Vec<Matches>> {
    let request = Request { allow_missing: true, is_temporary: true, ..Request::new(Location::Path(backup.to_owned())) };
    let report = super::backup::create(connection, request).await?;
    if !report.missing.is_empty() {
        eprintln!("hubbub: missing or damaged files, which may not have been searched: {}", report.missing.len());
    }
    crate::storage::file_transfer::add_remaining(config, backup).await?;
    // Whatever the backend: `hubbub store copy` leaves the old directory behind.
    let store = Some(location::store_dir(&config.node.data_dir)).filter(|store| store.is_dir());
    let words = words.to_vec();
    let backup = backup.to_owned();
    let master = config.encryption.master_key()?;
    Ok(tokio::task::spawn_blocking(move || scan_words(&words, &backup, store.as_deref(), master.as_ref())).await??)
}

fn as_json(word: &str, matches: &Matches, index: Option<u64>) -> String {
    let mut line = json!({
        "word": word,
        "records": matches.records,
        "journal": matches.journal,
        "files": matches.files,
        "index": index,
        "tables": matches.tables,
        "deleted_keys": matches.deleted_keys,
    });
    if let Some(found) = matches.store_files {
        let decrypted = if matches.is_encrypted { found.decrypted } else { Some(0) };
        line["store"] = json!({ "plain": found.plain, "encrypted": decrypted });
    }
    format!("{line}\n")
}

fn as_text(matches: &Matches, index: anyhow::Result<u64>) -> String {
    let Matches { records, journal, files, .. } = matches;
    let index = index.map_or_else(|error| format!("not readable: {error:#}"), |terms| terms.to_string());
    let mut text = format!("records  {records}\njournal  {journal}\nfiles    {files}\nindex    {index}\n");
    let mut exception = "";
    if let Some(found) = matches.store_files {
        let plain = found.plain;
        text += &match found.decrypted {
            Some(decrypted) => {
                exception = ", except in the store's files";
                format!("store    {plain} plain, {decrypted} encrypted\n")
            }
            None if matches.is_encrypted => format!("store    {plain} plain, unknown encrypted: set the store's encryption.key\n"),
            None => format!("store    {plain}\n"),
        };
    }
    text += &table_lines("table", &matches.tables);
    text += &table_lines("deleted", &matches.deleted_keys);
    format!("{text}encrypted data was not searched{exception}\n")
}

fn table_lines(label: &str, rows: &BTreeMap<&'static str, u64>) -> String {
    rows.iter().map(|(table, count)| format!("{label:<9}{table} {count}\n")).collect()
}
