//! Reads of whole tables cross more tombstones than `cargo xtask cassandra --quick-tables` allows in one statement.

use std::collections::BTreeSet;

use bytes::Bytes;
use schema::cql::table_name;
use schema::record::{Key, Table};
use scylla::client::session_builder::SessionBuilder;
use store::conformance::run;
use store::cql::migrate;
use store::{Cql, CqlConfig, Embedded, EmbeddedConfig, Expect, Range, Records, Write};

use super::keyspace::KEYSPACE;

/// The database's limit is 100.
const DELETED: u16 = 130;

/// Deleted names between live ones, as a load test leaves them. Returns the live keys.
async fn fill_usernames(store: &Cql) -> Vec<Key> {
    let key = |name: &str| Key::new(Table::Usernames, &[&name.as_bytes()[..2]], &[name.as_bytes()]);
    let live = ["ann", "lo", "load-064x", "lola", "zoe"].map(key).to_vec();
    let deleted: Vec<Key> = (0..2 * DELETED).map(|number| key(&format!("load-{number:03}"))).collect();
    for key in live.iter().chain(&deleted) {
        store.put(key.clone(), Bytes::from_static(b"row"), Expect::Absent).await.unwrap();
    }
    for key in deleted {
        store.delete(key).await.unwrap();
    }
    live
}

/// Tombstones before, after and instead of a partition's rows, and many deleted partitions around few live ones. Returns the live keys.
async fn fill_history(store: &Cql) -> Vec<Key> {
    let key = |partition: &str, number: u16| Key::new(Table::History, &[partition.as_bytes()], &[&number.to_be_bytes()]);
    let mut live: Vec<Key> = (DELETED..2 * DELETED).flat_map(|number| [key("before", number), key("after", number - DELETED)]).collect();
    live.extend((0..5).map(|number| key(&format!("live {number}"), 0)));
    let mut deleted: Vec<Key> =
        (0..DELETED).flat_map(|number| [key("before", number), key("after", DELETED + number), key("instead", number)]).collect();
    deleted.extend((0..10 * DELETED).map(|number| key(&format!("deleted {number}"), 0)));
    let puts = live.iter().map(|key| Write { key: key.clone(), stamp: 1, value: Some(Bytes::from_static(b"row")) });
    let deletes = deleted.into_iter().map(|key| Write { key, stamp: 2, value: None });
    store.put_many(puts.chain(deletes).collect()).await.unwrap();
    live
}

/// Reads a table as checks and migrations do, and returns its sorted keys.
async fn keys(store: &impl Records, table: Table) -> Vec<Key> {
    let mut after = Key::new(table, &[], &[]);
    let mut seen = BTreeSet::new();
    let mut keys = Vec::new();
    loop {
        let partitions = store.partitions(after, 3).await.unwrap();
        let Some(last) = partitions.last() else { break };
        after = last.clone();
        for partition in partitions {
            assert!(seen.insert(partition.partition.clone()), "{partition:?} is listed twice");
            keys.extend(store.scan(Range::all(partition, 1_000)).await.unwrap().into_iter().map(|row| row.key));
        }
    }
    keys.sort();
    keys
}

#[test]
fn a_backup_and_a_listing_find_every_row_among_tombstones() {
    // This keyspace stays at the base feature level, where no deletion leaves a page marker.
    let config = CqlConfig { keyspace: format!("{}_tombstones", KEYSPACE.keyspace), ..KEYSPACE.clone() };
    run(async {
        migrate(&config, 1).await.unwrap();
        let store = Cql::open(&config).await.unwrap();
        let tables = [(Table::Usernames, fill_usernames(&store).await), (Table::History, fill_history(&store).await)];
        let session = SessionBuilder::new().known_nodes(&config.contact_points).build().await.unwrap();
        for (table, _) in &tables {
            let plain = session.query_unpaged(format!("SELECT * FROM {}.{}", config.keyspace, table_name(*table)), ()).await;
            let error = plain.expect_err("the database has a tombstone limit of 100").to_string();
            assert!(error.contains("TOMBSTONES"), "{error}");
        }

        let folder = tempfile::tempdir().unwrap();
        let [backup, data] = ["backup", "data"].map(|name| folder.path().join(name));
        store.backup(backup.clone(), 1).await.unwrap();
        store::restore(&backup, &data).unwrap();
        let restored = Embedded::open(&data, EmbeddedConfig { reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }).unwrap();
        for (table, mut live) in tables {
            live.sort();
            assert_eq!(keys(&restored, table).await, live, "the backup of {table:?}");
            assert_eq!(keys(&store, table).await, live, "the listing of {table:?}");
        }
    });
}
