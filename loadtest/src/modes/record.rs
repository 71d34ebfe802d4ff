//! `hubbub-bench record`: derives a scenario persona from an access log.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};

use super::output;
use crate::report::judge;
use crate::scenario::access_log::AccessLogStats;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Proxy access log in common or combined format, or JSON Lines with method, path (or uri) and client address
    log: PathBuf,
    /// The persona's name
    #[arg(long, default_value = "recorded")]
    name: String,
}

pub fn record(options: &Options) -> Result<u8> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    ensure!(!options.name.is_empty() && options.name.chars().all(is_plain), "a persona name may contain only letters, digits, `-` and `_`");
    let file = std::fs::File::open(&options.log).with_context(|| format!("cannot read {}", options.log.display()))?;
    let mut stats = AccessLogStats::default();
    for line in BufReader::new(file).lines() {
        stats.add_line(&line?);
    }
    ensure!(stats.known > 0, "none of the {} lines is a supported request; expected an access log of /v1/…", stats.lines);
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
