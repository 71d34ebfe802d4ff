//! Tells a slot's next owner which rooms may have unprocessed events, so that it need not scan the slot.
//!
//! The next owner finds the events above its watermark in the journal. If the row covers all blocks up to that watermark, no event lies
//! between the two. A row that is late, lost or outdated only causes a scan.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::record::{FeedHandover, Installation};
use schema::{InstallationId, SlotId};
use store::{Error, RecordsExt};
use tokio::time::timeout;

use crate::{Host, now_ms};

/// Keeps the row small. A consumer that would exceed it is left out, and scans.
const ROOMS_MAX: usize = 2_000;
const CONCURRENT_WRITES: usize = 32;
/// A failing store must not delay a shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);

/// Hands over all slots of a node that is about to stop. The consumers must still be running.
pub async fn hand_over(host: &Host) {
    if timeout(SHUTDOWN_TIMEOUT, store_handovers(host, |_| true)).await.is_err() {
        tracing::warn!("timed out storing the change feed's progress; the next start scans for it");
    }
}

/// Hands over the slots that move away. Every consumer runs this, and the first to see a slot acts for all.
pub(super) async fn follow_moves(host: &Host) {
    loop {
        // Created first, so that a move during the writes is not missed.
        let moved = host.slots_moved();
        store_handovers(host, |slot| !host.serves(slot)).await;
        moved.await;
    }
}

/// The slot's row, unless it describes the journal of another installation.
pub(super) async fn load(host: &Host, slot: SlotId) -> Result<Option<FeedHandover>, Error> {
    let Some((handover, _)) = host.records().fetch::<FeedHandover>(FeedHandover::key_of(slot)).await? else { return Ok(None) };
    Ok((handover.installation == installation(host).await?).then_some(handover))
}

async fn store_handovers(host: &Host, is_selected: impl Fn(SlotId) -> bool) {
    let slots = (0..host.slots()).map(SlotId).filter(|slot| is_selected(*slot));
    let blocks: Vec<(SlotId, u64)> = slots.filter_map(|slot| Some((slot, host.take_reported_block(slot)?))).collect();
    if blocks.is_empty() {
        return;
    }
    if let Err(error) = write(host, &blocks).await {
        tracing::warn!(%error, "cannot store the change feed's progress; the next owner of the slots scans for it");
    }
}

async fn write(host: &Host, blocks: &[(SlotId, u64)]) -> Result<(), Error> {
    // From here on, every backlog has seen these blocks.
    host.drain_commits();
    let mut handovers = describe(host, blocks);
    let installation = installation(host).await?;
    handovers.iter_mut().for_each(|handover| handover.installation = installation);
    for part in handovers.chunks(CONCURRENT_WRITES) {
        let writes: Vec<_> = part.iter().map(|handover| host.records().raise(handover, now_ms())).collect();
        try_join_all(writes).await?;
    }
    Ok(())
}

fn describe(host: &Host, blocks: &[(SlotId, u64)]) -> Vec<FeedHandover> {
    let members = host.feeds.all();
    let unfinished: Vec<_> = members.iter().map(|member| member.backlog().lock().unfinished_rooms()).collect();
    let mut handovers = Vec::new();
    for &(slot, block) in blocks {
        let mut consumers = Vec::new();
        let mut rooms = BTreeSet::new();
        for (member, by_slot) in members.iter().zip(&unfinished) {
            let Some(own) = &by_slot[usize::from(slot.0)] else { continue };
            if rooms.len() + own.iter().filter(|room| !rooms.contains(*room)).count() <= ROOMS_MAX {
                consumers.push(member.cursor_name().to_owned());
                rooms.extend(own.iter().copied());
            }
        }
        if !consumers.is_empty() {
            handovers.push(FeedHandover { installation: None, slot, block, consumers, rooms: rooms.into_iter().collect() });
        }
    }
    handovers
}

/// A node stops when the ID changes, so it is read once.
async fn installation(host: &Host) -> Result<Option<InstallationId>, Error> {
    let read = || async { Ok(host.records().fetch::<Installation>(Installation::key_of()).await?.map(|(row, _)| row.id)) };
    host.feeds.installation.get_or_try_init(read).await.copied()
}
