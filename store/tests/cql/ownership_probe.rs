//! An ownership probe by a node that does not know that the journal has moved to a new segment.

use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use schema::limits::SEGMENT_BLOCKS_MAX;
use store::conformance::{Subject, run};
use store::{Append, Appended, Fenced, Journal};
use uuid::Uuid;

use super::keyspace::Scope;
use super::owners::{Acked, fence_and_append};

const SLOT: SlotId = SlotId(6);

#[test]
fn probe_finds_a_new_owner_in_an_unknown_segment() {
    run(async {
        let scope = Scope::new();
        let (old, other) = (scope.store(), scope.second_node());
        // The last of these blocks seals the segment.
        fence_and_append(&*old, SLOT, 5, SEGMENT_BLOCKS_MAX, |_| Duration::from_secs(60), &mut Acked::new()).await;
        // Simulates an append by the old owner that was cancelled after it created the next segment.
        let append = Append { slot: SLOT, epoch: 5, head: SEGMENT_BLOCKS_MAX, batch: Uuid::from_u128(1), block: Bytes::from("next") };
        assert_eq!(other.append(append).await, Ok(Appended::Applied));
        assert_eq!(other.fence(SLOT, 9).await, Ok(Fenced::Ok { head: SEGMENT_BLOCKS_MAX + 1 }));
        assert_eq!(old.fence(SLOT, 1).await, Ok(Fenced::Stale { epoch: 9 }));
    });
}
