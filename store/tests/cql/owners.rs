//! Helpers that act as competing slot owners, retry unknown outcomes, and compare the journal with the acknowledgements.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use store::{Append, Appended, Error, Fenced, Journal, StoredBlock};
use uuid::Uuid;

/// The batch of each acknowledged block, by block number.
pub type Acked = BTreeMap<u64, Uuid>;

/// Fences the slot and appends up to `blocks` blocks, or until another owner takes over. `timeout` gives the time limit of each attempt,
/// after which the identical call is retried, as the contract requires.
pub async fn fence_and_append(
    store: &impl Journal,
    slot: SlotId,
    epoch: u64,
    blocks: u64,
    timeout: impl Fn(u64) -> Duration,
    acked: &mut Acked,
) {
    let mut head = loop {
        match store.fence(slot, epoch).await {
            Ok(Fenced::Ok { head }) => break head,
            Ok(Fenced::Stale { .. }) => return,
            Err(Error::Unknown(_)) => {}
            Err(error) => panic!("the fence failed: {error}"),
        }
    };
    for _ in 0..blocks {
        let batch = Uuid::now_v7();
        let append = Append { slot, epoch, head, batch, block: Bytes::from(batch.as_bytes().to_vec()) };
        let mut attempts = 0;
        let result = loop {
            attempts += 1;
            match tokio::time::timeout(timeout(attempts), store.append(append.clone())).await {
                Ok(Ok(result)) => break result,
                Ok(Err(Error::Unknown(_))) | Err(_) => {}
                Ok(Err(error)) => panic!("the append failed: {error}"),
            }
        };
        let is_committed = matches!(result, Appended::Moved { last_batch, .. } if last_batch == Some(batch));
        if result != Appended::Applied && !is_committed {
            return;
        }
        head += 1;
        assert_eq!(acked.insert(head, batch), None, "block {head} of slot {} was acknowledged twice", slot.0);
    }
}

/// Checks that every acknowledged block is present once, at its number, and that numbers are contiguous. There may be other blocks, from
/// owners that lost the slot before their acknowledgement.
pub async fn verify_journal(store: &impl Journal, slot: SlotId, acked: &Acked) {
    let mut blocks: Vec<StoredBlock> = Vec::new();
    loop {
        let from = blocks.last().map_or(1, |block| block.number + 1);
        match store.read(slot, from, 500).await {
            Ok(page) if page.is_empty() => break,
            Ok(page) => blocks.extend(page),
            Err(Error::Unknown(_)) => {}
            Err(error) => panic!("slot {}: {error}", slot.0),
        }
    }
    let numbers: Vec<u64> = blocks.iter().map(|block| block.number).collect();
    assert_eq!(numbers, (1..=blocks.len() as u64).collect::<Vec<_>>(), "slot {}", slot.0);
    for (number, batch) in acked {
        let positions: Vec<u64> = blocks.iter().filter(|block| block.block[..] == batch.as_bytes()[..]).map(|block| block.number).collect();
        assert_eq!(positions, [*number], "a block that was acknowledged in slot {}", slot.0);
    }
}
