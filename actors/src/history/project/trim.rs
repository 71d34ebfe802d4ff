//! The sweep that trims the journals of all served slots, including those without new events.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::future::join_all;
use schema::SlotId;
use schema::record::Watermark;
use store::{Error, RecordsExt, SegmentLimits};

use super::Projector;

const SWEEPS_PER_SEGMENT: u64 = 10;
/// Trims are spread over this fraction of the interval, so that they do not delay appends with a burst of conditional writes.
const STAGGER_DIVISOR: u32 = 2;

impl Projector {
    pub(super) async fn run_sweeps(&self) {
        let interval = Duration::from_millis((SegmentLimits::current().age_ms / SWEEPS_PER_SEGMENT).clamp(500, 30_000));
        let mut durable = HashMap::new();
        loop {
            tokio::time::sleep(interval).await;
            let served: Vec<SlotId> = self.slots().filter(|slot| self.reader.is_serving(*slot)).collect();
            let ready = self.secure_watermarks(served, &mut durable).await;
            let gap = interval / STAGGER_DIVISOR / ready.len().max(1) as u32;
            let mut trims = Vec::new();
            for (index, Watermark { slot, block }) in (0_u32..).zip(ready) {
                trims.push(async move {
                    tokio::time::sleep(gap * index).await;
                    self.trim(slot, block).await;
                });
            }
            join_all(trims).await;
        }
    }

    /// Returns the watermarks that the journals may be trimmed to. `durable` remembers them between sweeps.
    async fn secure_watermarks(&self, slots: Vec<SlotId>, durable: &mut HashMap<SlotId, u64>) -> Vec<Watermark> {
        let current = slots.into_iter().map(|slot| Watermark { slot, block: self.reader.slot_tail(slot).watermark() });
        let (mut ready, risen): (Vec<Watermark>, Vec<Watermark>) =
            current.filter(|watermark| watermark.block > 0).partition(|watermark| durable.get(&watermark.slot) == Some(&watermark.block));
        if risen.is_empty() {
            return ready;
        }
        let results = self.rewrite(&risen).await.unwrap_or_else(|error| vec![Err(error); risen.len()]);
        for (watermark, result) in risen.into_iter().zip(results) {
            if result.is_ok() {
                durable.insert(watermark.slot, watermark.block);
                ready.push(watermark);
            } else {
                self.record_trim(watermark.slot, &result);
            }
        }
        ready
    }

    /// Makes the watermarks durable, as they are plain writes. If one were lost after a trim, the next owner would look for dropped blocks.
    async fn rewrite(&self, watermarks: &[Watermark]) -> Result<Vec<Result<(), Error>>, Error> {
        let Some(barrier) = self.reader.records.write_barrier().await? else { return Ok(vec![Ok(()); watermarks.len()]) };
        let writes: Vec<_> = watermarks.iter().map(|watermark| self.reader.records.raise(watermark, watermark.block)).collect();
        let results = join_all(writes).await;
        barrier.await?;
        Ok(results)
    }

    pub(super) async fn trim(&self, slot: SlotId, block: u64) {
        let result = self.journal.trim(slot, block).await;
        self.record_trim(slot, &result);
    }

    fn record_trim(&self, slot: SlotId, result: &Result<(), Error>) {
        self.reader.slot_tail(slot).trim_failure.record(slot, "journal trim", result);
    }
}
