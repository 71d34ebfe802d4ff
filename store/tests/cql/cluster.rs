//! Kills one of three fully replicated database nodes while two owners compete for every slot. The test runs only on request: `HUBBUB_CQL`
//! names the nodes and `HUBBUB_CQL_VICTIM` is the process ID to kill. The caller must restart that node.

use std::sync::Arc;
use std::time::Duration;

use schema::SlotId;
use store::conformance::{Subject, run};
use tokio::sync::watch;

use super::keyspace::{Scope, ScopedStore};
use super::owners::{Acked, fence_and_append, verify_journal};

const SLOTS: u16 = 64;
/// Takeovers per owner and slot.
const ROUNDS: u64 = 12;
const BLOCKS: u64 = 6;

/// Takes over the slot repeatedly. `appended` counts acknowledged blocks across all slots.
async fn compete(store: Arc<ScopedStore>, slot: SlotId, owner: u64, appended: watch::Sender<usize>) -> Acked {
    let mut acked = Acked::new();
    for round in 0..ROUNDS {
        let before = acked.len();
        fence_and_append(&*store, slot, round * 2 + owner + 1, BLOCKS, |_| Duration::from_secs(30), &mut acked).await;
        appended.send_modify(|blocks| *blocks += acked.len() - before);
    }
    acked
}

#[test]
fn database_node_crash_during_takeovers_loses_and_duplicates_nothing() {
    let victim = std::env::var("HUBBUB_CQL_VICTIM").expect("HUBBUB_CQL_VICTIM is the process of a database node");
    run(async {
        let scope = Scope::new();
        let (one, two, appended) = (scope.store(), scope.second_node(), watch::Sender::new(0));
        let tasks: Vec<_> = (0..SLOTS)
            .map(SlotId)
            .flat_map(|slot| [(slot, 0, one.clone()), (slot, 1, two.clone())])
            .map(|(slot, owner, store)| (slot, tokio::spawn(compete(store, slot, owner, appended.clone()))))
            .collect();
        let _ = appended.subscribe().wait_for(|blocks| *blocks >= usize::from(SLOTS)).await;
        let killed = std::process::Command::new("kill").args(["-9", &victim]).status();
        assert!(killed.is_ok_and(|status| status.success()), "process {victim} could not be killed");
        let mut acked = vec![Acked::new(); usize::from(SLOTS)];
        for (slot, task) in tasks {
            for (number, batch) in task.await.expect("the owner task finishes") {
                let previous = acked[usize::from(slot.0)].insert(number, batch);
                assert_eq!(previous, None, "block {number} of slot {} was acknowledged to both owners", slot.0);
            }
        }
        println!("{} blocks were acknowledged", acked.iter().map(Acked::len).sum::<usize>());
        for (slot, acked) in (0..SLOTS).map(SlotId).zip(&acked) {
            verify_journal(&*one, slot, acked).await;
        }
        drop((one, two));
    });
}
