//! Standard spellings of released keys. Both forms are accepted and only the standard one is documented. `config print` keeps the
//! released one, which scripts may read.

/// A section, a released key and its standard spelling.
const SPELLINGS: &[(&str, &str, &str)] = &[
    ("edge", "lots", "io_workers"),
    ("limits", "joined_bytes_max", "coalesce_bytes_max"),
    ("limits", "lot_inbox_bytes_max", "worker_queue_bytes_max"),
];

pub fn standard_key<'a>(section: &str, key: &'a str) -> &'a str {
    SPELLINGS.iter().find(|entry| (entry.0, entry.1) == (section, key)).map_or(key, |entry| entry.2)
}

pub(crate) fn released_key<'a>(section: &str, key: &'a str) -> &'a str {
    SPELLINGS.iter().find(|entry| (entry.0, entry.2) == (section, key)).map_or(key, |entry| entry.1)
}
