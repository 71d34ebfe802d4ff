//! The compare-and-set loop, under contention and with lost answers.

use std::future::ready;

use features::platform::rows::transact;
use futures_util::future::join_all;
use schema::UserId;
use schema::record::{Record, ReportWatchers};
use store::op::Op;
use store::sim::Fault;
use store::{Error, RecordsExt, SimStore};

/// Not idempotent, so a change that is applied twice shows.
async fn append(store: &SimStore, number: u8) -> Result<(), Error> {
    let change = |row: Option<ReportWatchers>| async move {
        // Lets every competing writer read the same version.
        tokio::task::yield_now().await;
        let mut row = row.unwrap_or_default();
        row.users.push(UserId::from_bytes([number; 16]));
        Ok((Some(row), ()))
    };
    transact(store, ReportWatchers::default().key(), change).await
}

async fn length(store: &SimStore) -> usize {
    store.fetch::<ReportWatchers>(ReportWatchers::default().key()).await.unwrap().map_or(0, |(row, _)| row.users.len())
}

fn failing(mut faults: Vec<Fault>) -> SimStore {
    SimStore::new(move |op| if matches!(op, Op::Put { .. }) { faults.pop().unwrap_or(Fault::None) } else { Fault::None })
}

#[tokio::test]
async fn sixty_four_simultaneous_writers_all_succeed() {
    let store = SimStore::default();
    assert!(join_all((0..64).map(|number| append(&store, number))).await.iter().all(Result::is_ok));
    assert_eq!(length(&store).await, 64);
}

#[tokio::test]
async fn a_write_with_an_unknown_outcome_is_applied_once() {
    for faults in [vec![Fault::ResponseLost], vec![Fault::Dropped], vec![Fault::ResponseLost, Fault::Dropped]] {
        let store = failing(faults);
        assert_eq!(append(&store, 1).await, Ok(()));
        assert_eq!(length(&store).await, 1);
    }
}

#[tokio::test]
async fn a_store_that_never_answers_ends_the_loop() {
    let store = failing(vec![Fault::Dropped; 100]);
    assert!(matches!(append(&store, 1).await, Err(Error::Unknown(_))));
}

#[tokio::test]
async fn an_unchanged_row_is_not_written() {
    let store = SimStore::default();
    append(&store, 1).await.unwrap();
    store.set_faults(|_| Fault::ReadOnly);
    let keep = |row: Option<ReportWatchers>| ready(Ok::<_, Error>((row, ())));
    assert_eq!(transact(&store, ReportWatchers::default().key(), keep).await, Ok(()));
}
