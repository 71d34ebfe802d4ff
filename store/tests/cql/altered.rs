//! Alters the tables under running nodes, as a later release's migration would. The test has its own keyspace, because a database may fail
//! other requests during a schema change.

use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use schema::cql::table_name;
use schema::record::{Installation, Table};
use scylla::client::session_builder::SessionBuilder;
use store::conformance::run;
use store::cql::migrate;
use store::{Cql, CqlConfig, Expect, Put, Records};

use super::keyspace::KEYSPACE;
use super::owners::{Acked, fence_and_append, verify_journal};

const SLOT: SlotId = SlotId(7);
const BLOCKS: u64 = 300;

/// Adds a column to the journal and to every core record table, one at a time.
async fn alter(config: CqlConfig) {
    let session = SessionBuilder::new().known_nodes(&config.contact_points).build().await.expect("the database is reachable");
    let tables = Table::ALL
        .iter()
        .filter(|table| **table <= Table::Removals)
        .map(|table| table_name(*table))
        .chain(["journal".into(), "journal_segments".into()]);
    for table in tables {
        let statement = format!("ALTER TABLE {}.{table} ADD later text", config.keyspace);
        session.query_unpaged(statement, ()).await.expect("a column is added");
    }
}

#[test]
fn nodes_keep_working_while_columns_are_added() {
    let config = CqlConfig { keyspace: format!("altered_{}", std::process::id()), ..KEYSPACE.clone() };
    run(async {
        migrate(&config, config.contact_points.len() as u16).await.expect("the schema is created");
        let (store, mut acked) = (Cql::open(&config).await.expect("a node starts"), Acked::new());
        let key = Installation::key_of();
        let Ok(Put::Done { version }) = store.put(key.clone(), Bytes::from("before"), Expect::Absent).await else {
            panic!("the row was not created");
        };
        let altered = tokio::spawn(alter(config.clone()));
        fence_and_append(&store, SLOT, 1, BLOCKS, |_| Duration::from_secs(60), &mut acked).await;
        altered.await.expect("the tables change");
        let put = store.put(key.clone(), Bytes::from("after"), Expect::Version(version)).await;
        assert!(matches!(put, Ok(Put::Done { .. })), "{put:?}");
        assert_eq!(store.get(key).await.expect("the read succeeds").expect("the row exists").value, "after");
        verify_journal(&Cql::open(&config).await.expect("another node starts"), SLOT, &acked).await;
    });
}
