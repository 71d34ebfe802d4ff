//! The sweep that trims the journals of all served slots, including those without new events. It sleeps once they are empty.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::future::join_all;
use schema::SlotId;
use schema::record::Watermark;
use store::{Error, RecordsExt, SegmentLimits};
use tokio::time::Instant;

use super::Projector;

const SWEEPS_PER_SEGMENT: u32 = 10;
/// Trims are spread over this fraction of the interval, so that they do not delay appends with a burst of conditional writes.
const STAGGER_DIVISOR: u32 = 2;
/// Slots that are trimmed at the same time.
const TRIMS_AT_ONCE: u32 = 16;

/// A slot's watermark that is known to be durable.
struct Durable {
    block: u64,
    since: Instant,
    /// The journal has no blocks left, so it needs no sweep until the watermark rises.
    is_empty: bool,
}

impl Projector {
    pub(super) async fn run_sweeps(&self) {
        let segment_age = Duration::from_millis(SegmentLimits::current().age_ms);
        let interval = (segment_age / SWEEPS_PER_SEGMENT).clamp(Duration::from_millis(500), Duration::from_secs(30));
        let mut durable = HashMap::new();
        loop {
            self.tails.commits.wait_until(|| self.has_work() || !self.untrimmed(&durable).is_empty()).await;
            tokio::time::sleep(interval).await;
            let ready = self.secure_watermarks(self.untrimmed(&durable), &mut durable).await;
            let gap = interval / STAGGER_DIVISOR / ready.len().max(1) as u32;
            let mut trims = Vec::new();
            for (index, Watermark { slot, block }) in (0_u32..).zip(ready) {
                let is_sealed = durable.get(&slot).is_some_and(|durable| durable.since.elapsed() >= segment_age);
                trims.push(async move {
                    tokio::time::sleep(gap * (index - index % TRIMS_AT_ONCE)).await;
                    self.trim(slot, block).await;
                    (is_sealed && self.is_journal_empty(slot).await).then_some(slot)
                });
            }
            for slot in join_all(trims).await.into_iter().flatten() {
                durable.entry(slot).and_modify(|durable| durable.is_empty = true);
            }
        }
    }

    /// The watermarks of the served slots whose journals may still hold projected blocks.
    fn untrimmed(&self, durable: &HashMap<SlotId, Durable>) -> Vec<Watermark> {
        let is_empty = |slot, block| block == 0 || durable.get(&slot).is_some_and(|durable| durable.is_empty && durable.block == block);
        let served = self.slots().filter(|slot| self.reader.is_serving(*slot));
        let watermarks = served.map(|slot| Watermark { slot, block: self.tails.slot(slot).watermark() });
        watermarks.filter(|watermark| !is_empty(watermark.slot, watermark.block)).collect()
    }

    /// Asks the store, because it seals segments by its own clock.
    async fn is_journal_empty(&self, slot: SlotId) -> bool {
        !self.tails.slot(slot).trim_failure.is_set() && self.journal.read(slot, 1, 1).await.is_ok_and(|blocks| blocks.is_empty())
    }

    /// Returns the watermarks that the journals may be trimmed to. `durable` remembers them between sweeps.
    async fn secure_watermarks(&self, current: Vec<Watermark>, durable: &mut HashMap<SlotId, Durable>) -> Vec<Watermark> {
        let is_durable = |watermark: &Watermark| durable.get(&watermark.slot).is_some_and(|durable| durable.block == watermark.block);
        let (mut ready, risen): (Vec<Watermark>, Vec<Watermark>) = current.into_iter().partition(is_durable);
        if risen.is_empty() {
            return ready;
        }
        let results = self.rewrite(&risen).await.unwrap_or_else(|error| vec![Err(error); risen.len()]);
        for (watermark, result) in risen.into_iter().zip(results) {
            if result.is_ok() {
                durable.insert(watermark.slot, Durable { block: watermark.block, since: Instant::now(), is_empty: false });
                ready.push(watermark);
            } else {
                self.record_trim(watermark.slot, &result);
            }
        }
        ready
    }

    /// Makes the watermarks durable, as they are plain writes. If one were lost after a trim, the next owner would look for dropped blocks.
    async fn rewrite(&self, watermarks: &[Watermark]) -> Result<Vec<Result<(), Error>>, Error> {
        let Some(barrier) = self.env.records.write_barrier().await? else { return Ok(vec![Ok(()); watermarks.len()]) };
        let writes: Vec<_> = watermarks.iter().map(|watermark| self.env.records.raise(watermark, watermark.block)).collect();
        let results = join_all(writes).await;
        barrier.await?;
        Ok(results)
    }

    pub(super) async fn trim(&self, slot: SlotId, block: u64) {
        let result = self.journal.trim(slot, block).await;
        self.record_trim(slot, &result);
    }

    fn record_trim(&self, slot: SlotId, result: &Result<(), Error>) {
        self.tails.slot(slot).trim_failure.record(slot, "journal trim", result);
    }
}
