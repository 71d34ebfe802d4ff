//! `hubbub-bench record`: derives a scenario persona from an access log.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, ensure};

use super::output;
use crate::report::judge;
use crate::report::screen::counted;
use crate::scenario::access_log::AccessLogStats;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Proxy access log in common or combined format, or JSON Lines with method, path (or uri), client address and time
    log: PathBuf,
    /// The persona's name
    #[arg(long, default_value = "recorded")]
    name: String,
}

pub fn record(options: &Options) -> Result<u8> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    ensure!(!options.name.is_empty() && options.name.chars().all(is_plain), "a persona name may contain only letters, digits, `-` and `_`");
    let cannot_read = || format!("cannot read {}", options.log.display());
    let file = std::fs::File::open(&options.log).with_context(cannot_read)?;
    let mut stats = AccessLogStats::default();
    // Clients control parts of a line, so it need not be UTF-8.
    for line in BufReader::new(file).split(b'\n') {
        stats.add_line(&encoding_rs::UTF_8.decode_with_bom_removal(&line.with_context(cannot_read)?).0);
    }
    stats.check().map_err(|reason| anyhow!("{}: {reason}", options.log.display()))?;
    if let Some((count, first)) = stats.malformed {
        eprintln!("warning: skipped {} in an unknown format, starting with line {first}", counted(count, "line"));
    }
    eprintln!(
        "{} lines, {} user requests, from {} addresses over {:.1} minutes",
        stats.lines,
        stats.known,
        stats.user_count(),
        stats.minutes()
    );
    output::print(&stats.to_toml(&options.name));
    Ok(judge::GREEN)
}
