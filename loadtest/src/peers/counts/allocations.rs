//! Reads the number of allocations from the statistics that jemalloc prints to the node's log.
//!
//! jemalloc prints them each time a number of bytes has been allocated, so a reading is late by at most that many bytes. Thread caches
//! are off, because their requests reach the statistics only when a cache is flushed.

use anyhow::{Context, Error};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    pub allocations: u64,
    /// Each printout costs the node one allocation and one system call.
    pub printouts: u64,
}

/// Returns the `NAME=VALUE` to start the node with. It keeps the options that the user has set.
pub fn environment(interval_bytes: usize) -> String {
    const NAME: &str = "_RJEM_MALLOC_CONF";
    let own = std::env::var(NAME).ok().filter(|options| !options.is_empty()).map(|options| options + ",").unwrap_or_default();
    // The letters omit everything but the summary over all arenas.
    format!("{NAME}={own}tcache:false,stats_interval:{interval_bytes},stats_interval_opts:gdablxeh")
}

pub fn read(log: &str) -> Result<Reading, Error> {
    // The last line may be incomplete. The columns begin with allocated bytes and `nmalloc`.
    let lines = log.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let totals: Vec<u64> = lines.filter_map(|line| line.strip_prefix("total:")?.split_whitespace().nth(1)?.parse().ok()).collect();
    let allocations = *totals.last().context("the node prints no allocator statistics; it must use jemalloc with the `stats` feature")?;
    Ok(Reading { allocations, printouts: totals.len() as u64 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_complete_total_is_read() {
        let log = "small: 900 10 1\ntotal:  1000  12  1  3\n{\"level\":\"WARN\"}\ntotal:  2000  345  2  7\ntotal:  3000  4";
        assert_eq!(read(log).unwrap(), Reading { allocations: 345, printouts: 2 });
        assert!(read("listening\n").is_err());
    }
}
