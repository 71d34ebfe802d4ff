//! Forces late commits: appends time out just after they are sent, and are retried while the first attempt is still in the database.

use std::time::Duration;

use schema::SlotId;
use store::conformance::{Subject, run};

use super::keyspace::Scope;
use super::owners::{Acked, fence_and_append, verify_journal};

const SLOT: SlotId = SlotId(5);
/// One segment and part of the next.
const BLOCKS: u64 = 600;

#[test]
fn appends_that_time_out_at_any_point_commit_once() {
    run(async {
        let scope = Scope::new();
        let mut acked = Acked::new();
        // The timeout grows, so that every append eventually gets a response.
        let timeout = |attempts: u64| Duration::from_micros(300 << attempts.min(14));
        fence_and_append(&*scope.store(), SLOT, 1, BLOCKS, timeout, &mut acked).await;
        assert_eq!(acked.len() as u64, BLOCKS, "no other owner competes for the slot");
        verify_journal(&*scope.second_node(), SLOT, &acked).await;
    });
}
