//! A stale owner must get no acknowledgement from a dropped segment that a very late statement has recreated.

use bytes::Bytes;
use schema::SlotId;
use scylla::client::session_builder::SessionBuilder;
use store::conformance::run;
use store::{Append, Appended, Cql, Error, Fenced, Journal};
use uuid::Uuid;

use super::keyspace::KEYSPACE;

/// Above the slots of every other test in the keyspace.
const SLOT: u16 = 65_000;

#[test]
fn an_append_to_a_recreated_segment_is_not_acknowledged() {
    let config = KEYSPACE.clone();
    run(async {
        let stale = Cql::open(&config).await.unwrap();
        assert_eq!(stale.fence(SlotId(SLOT), 5).await, Ok(Fenced::Ok { head: 0 }));
        // Epoch 9 has moved on to a later segment, and segment 1 is empty and open at epoch 5 again.
        let session = SessionBuilder::new().known_nodes(&config.contact_points).build().await.unwrap();
        let keyspace = &config.keyspace;
        for statement in [
            format!("INSERT INTO {keyspace}.journal (slot, segment, epoch, head) VALUES ({SLOT}, 513, 9, 512)"),
            format!("INSERT INTO {keyspace}.journal_segments (slot, segment, opened_at) VALUES ({SLOT}, 513, 0)"),
        ] {
            session.query_unpaged(statement, ()).await.unwrap();
        }
        let append = Append { slot: SlotId(SLOT), epoch: 5, head: 0, batch: Uuid::from_u128(1), block: Bytes::from("lost") };
        assert!(matches!(stale.append(append.clone()).await, Err(Error::Unknown(_))));
        assert_eq!(stale.append(append).await, Ok(Appended::Moved { epoch: 9, head: 512, last_batch: None }));
    });
}
