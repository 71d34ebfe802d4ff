//! The recorded data directories have content in every layer of the embedded store, so the tests that open them read each format.

use std::path::Path;

use schema::SlotId;
use schema::record::{SLOTS, Watermark};
use store::{Embedded, EmbeddedConfig, Journal, Records, StoredBlock};

use super::fixture::{Fixture, RELEASES};

/// A shorter value could occur in a file by chance.
const DISTINCT_BYTES: usize = 32;

/// The bytes of the directory's files with this extension. Neither log compresses values.
fn read_log(directory: &Path, extension: &str) -> Vec<u8> {
    let paths = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let mut log = Vec::new();
    for path in paths.filter(|path| path.extension().is_some_and(|found| found == extension)) {
        log.extend(std::fs::read(path).unwrap());
    }
    log
}

fn contains(log: &[u8], value: &[u8]) -> bool {
    log.windows(value.len()).any(|window| window == value)
}

async fn unprojected_blocks(store: &Embedded) -> Vec<StoredBlock> {
    let mut blocks = Vec::new();
    for slot in (0..SLOTS).map(SlotId) {
        let watermark = store.get(Watermark::key_of(slot)).await.unwrap().map_or(0, |row| row.stamp);
        blocks.extend(store.read(slot, watermark + 1, 10).await.unwrap());
    }
    blocks
}

#[tokio::test]
async fn a_released_data_directory_has_unprojected_blocks_and_both_flushed_and_unflushed_records() {
    // The first two releases had no journal log.
    for (release, name) in RELEASES[2..].iter().flat_map(|release| [(release, "embedded"), (release, "encrypted")]) {
        let fixture = Fixture::unpack(release, name);
        let directory = fixture.path("data/store");
        let journal_log = read_log(&directory.join("journal"), "blocks");
        let write_ahead_log = read_log(&directory.join("db"), "jnl");
        let config = EmbeddedConfig { reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
        let store = Embedded::open(&directory, config).unwrap();

        let blocks = unprojected_blocks(&store).await;
        assert!(blocks.iter().any(|stored| contains(&journal_log, &stored.block)), "{release} {name}: the log has no unprojected block");

        let mut rows = store.rows(None, 100_000).await.unwrap();
        rows.retain(|row| row.value.len() >= DISTINCT_BYTES);
        // A record that is readable, but not in the write-ahead log, comes from a table file.
        assert!(rows.iter().any(|row| !contains(&write_ahead_log, &row.value)), "{release} {name}: no record is flushed");
        assert!(rows.iter().any(|row| contains(&write_ahead_log, &row.value)), "{release} {name}: every record is flushed");
    }
}
