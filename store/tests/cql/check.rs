//! The writes of `config check --connect`.

use schema::record::{Key, Table};
use store::conformance::run;
use store::cql::verify_writes;
use store::{Cql, Range, Records};

use super::keyspace::KEYSPACE;

#[test]
fn the_check_leaves_no_row() {
    let config = &*KEYSPACE;
    run(async {
        assert_eq!(verify_writes(config).await, Ok(None));
        let store = Cql::open(config).await.unwrap();
        let partitions = store.partitions(Key::new(Table::Grants, &[], &[]), 100).await.unwrap();
        for partition in partitions.into_iter().filter(|key| key.partition.starts_with(b"check")) {
            assert_eq!(store.scan(Range::all(partition, 1)).await, Ok(Vec::new()));
        }
        assert_eq!(store.check_writes(), Ok(()));
    });
}
