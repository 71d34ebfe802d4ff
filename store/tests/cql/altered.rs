//! The tables change under nodes that run, as the next version's migration would change them. In a keyspace of its own: a database may
//! fail what others ask meanwhile.

use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use schema::cql::table_name;
use schema::record::{Installation, Table};
use scylla::client::session_builder::SessionBuilder;
use store::conformance::run;
use store::cql::migrate;
use store::{Cql, CqlConfig, Expect, Put, Records};

use super::duel::{Acked, judge, own};
use super::keyspace::KEYSPACE;

const SLOT: SlotId = SlotId(7);
const BLOCKS: u64 = 300;

/// A column more in the journal and in every core table of records, one after the other.
async fn alter(config: CqlConfig) {
    let session = SessionBuilder::new().known_nodes(&config.contact_points).build().await.expect("the database is there");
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
fn nodes_go_on_while_every_table_gets_a_column_more() {
    let config = CqlConfig { keyspace: format!("altered_{}", std::process::id()), ..KEYSPACE.clone() };
    run(async {
        migrate(&config, config.contact_points.len() as u16).await.expect("the schema is made");
        let (store, mut acked) = (Cql::open(&config).await.expect("a node starts"), Acked::new());
        let key = Installation::key_of();
        let Ok(Put::Done { version }) = store.put(key.clone(), Bytes::from("before"), Expect::Absent).await else {
            panic!("a row is not made");
        };
        let altered = tokio::spawn(alter(config.clone()));
        own(&store, SLOT, 1, BLOCKS, |_| Duration::from_secs(60), &mut acked).await;
        altered.await.expect("the tables change");
        let put = store.put(key.clone(), Bytes::from("after"), Expect::Version(version)).await;
        assert!(matches!(put, Ok(Put::Done { .. })), "{put:?}");
        assert_eq!(store.get(key).await.expect("it is read").expect("it is there").value, "after");
        judge(&Cql::open(&config).await.expect("another node starts"), SLOT, &acked).await;
    });
}
