//! `hubbub store scan`: counts where a word is readable without an encryption key, to verify an erasure or encryption at rest.
//!
//! Stores compress their files, so searching those proves nothing. A backup holds the same rows and journal blocks uncompressed.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context, ensure};

use super::reach::Way;
use super::show;
use crate::admin::Order;
use crate::config::Config;

const CHUNK_BYTES: u64 = 1 << 20;

pub async fn scan(way: &Way, word: &str, config: &Config, json: bool) -> anyhow::Result<()> {
    ensure!(
        word.len() >= 4 && word.bytes().all(|byte| byte.is_ascii_alphanumeric()),
        "the word must be at least 4 ASCII letters or digits"
    );
    let (word, data_dir) = (word.to_ascii_lowercase(), std::path::absolute(&config.node.data_dir)?);
    // A fixed name, so that the next scan removes the copy that an interrupted one left.
    let backup = data_dir.join("scan");
    let _ = std::fs::remove_dir_all(&backup);
    let copied = copy_data(way, config, &backup).await;
    let [records, journal, files] = ["records", "journal", "files"].map(|part| count(&backup.join(part), word.as_bytes()));
    let removed = std::fs::remove_dir_all(&backup);
    copied?;
    removed.with_context(|| format!("cannot remove {}", backup.display()))?;
    let (records, journal, files) = (records?, journal?, files?);
    let index = features::search::scan_index(&data_dir, None, &word);
    show::print(&match json {
        true => format!("{}\n", serde_json::json!({ "records": records, "journal": journal, "files": files, "index": index.ok() })),
        false => {
            let index = index.map_or_else(|error| format!("not readable: {error:#}"), |terms| terms.to_string());
            format!("records  {records}\njournal  {journal}\nfiles    {files}\nindex    {index}\nencrypted data was not searched\n")
        }
    });
    Ok(())
}

async fn copy_data(way: &Way, config: &Config, to: &Path) -> anyhow::Result<()> {
    way.ask(Order::Backup { to: to.to_owned() }).await?;
    crate::app::file_transfer::add_remaining(config, to).await
}

/// Occurrences in a file, or in all files below a directory.
fn count(path: &Path, word: &[u8]) -> io::Result<usize> {
    if !path.try_exists()? {
        return Ok(0);
    }
    if path.is_dir() {
        return std::fs::read_dir(path)?.map(|entry| count(&entry?.path(), word)).sum();
    }
    let (file, mut buffer, mut found) = (File::open(path)?, Vec::new(), 0);
    while (&file).take(CHUNK_BYTES).read_to_end(&mut buffer)? > 0 {
        found += buffer.windows(word.len()).filter(|window| window.eq_ignore_ascii_case(word)).count();
        buffer.drain(..buffer.len().saturating_sub(word.len() - 1));
    }
    Ok(found)
}
