//! A backup's hold keeps projected journal blocks. The test has its own keyspace, because a hold affects all slots.

use std::time::Duration;

use schema::SlotId;
use schema::record::BackupHold;
use store::conformance::run;
use store::cql::migrate;
use store::{Cql, CqlConfig, Expect, Journal, RecordsExt};

use super::keyspace::KEYSPACE;
use super::owners::{Acked, fence_and_append};

const SLOT: SlotId = SlotId(7);
/// One segment and part of the next.
const BLOCKS: u64 = 600;

async fn first_after_trim(store: &Cql, hold: BackupHold) -> u64 {
    store.store(&hold, Expect::Any).await.expect("a hold is written");
    store.trim(SLOT, BLOCKS).await.expect("the trim succeeds");
    store.read(SLOT, 1, 1).await.expect("the journal is read")[0].number
}

#[test]
fn journals_are_not_trimmed_during_a_backup() {
    let config = CqlConfig { keyspace: format!("held_{}", std::process::id()), ..KEYSPACE.clone() };
    run(async {
        migrate(&config, config.contact_points.len() as u16).await.expect("the schema is created");
        let store = Cql::open(&config).await.expect("a node starts");
        fence_and_append(&store, SLOT, 1, BLOCKS, |_| Duration::from_secs(60), &mut Acked::new()).await;
        assert_eq!(first_after_trim(&store, BackupHold { until: u64::MAX }).await, 1);
        assert!(first_after_trim(&store, BackupHold { until: 0 }).await > 1);
    });
}
