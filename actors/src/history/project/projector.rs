//! Carries what slots journaled into the projections, for all slots of the node at once, and raises their watermarks.
//!
//! Order is everything: rows, then a sync, then the watermark. A crash in between repeats rows that change nothing.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use schema::SlotId;
use store::{Error, Journal};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::round::Batch;
use crate::config::Config;
use crate::history::Reader;

/// Events of one round, over all slots: so few that a slot whose appends wait gets its turn again at once.
const ROUND_EVENTS: usize = 4_096;
/// Of those, for slots that have waited since before the round, whatever came to fuller ones meanwhile.
const ROUND_DUE_EVENTS: usize = ROUND_EVENTS / 4;
/// After a failure.
const AGAIN: Duration = Duration::from_secs(1);
/// Of what may be above a slot's watermark, and half as much of what may be above all: as much is carried without a pause, or appends would come to wait.
const PRESSED_PART: usize = 8;
const CONCURRENT_RETRIES: usize = 16;

pub struct Projector {
    pub reader: Reader,
    pub journal: Arc<dyn Journal>,
    /// Rung by a slot that has much to carry.
    pub bell: Arc<Notify>,
    pub config: Config,
    /// Told when a slot's watermark rose.
    pub projected: Box<dyn Fn(SlotId, u64) + Send + Sync>,
}

/// Until when a round need not hurry; `None`: somebody waits for it.
#[derive(Clone, Copy, Default)]
pub(super) struct Calm(Option<Instant>);

impl Projector {
    pub async fn run(self: Arc<Self>) {
        futures_util::future::join3(self.run_rounds(), self.run_retries(), self.run_sweeps()).await;
    }

    async fn run_retries(&self) {
        loop {
            tokio::time::sleep(AGAIN).await;
            if let Err(error) = self.retry_failed().await {
                tracing::debug!(%error, "projection retry failed");
            }
        }
    }

    async fn run_rounds(&self) {
        loop {
            let mut calm = Calm::default();
            if !self.is_pressed() {
                let (busy, quiet) = self.config.project_every;
                tokio::time::sleep(busy).await;
                let _ = tokio::time::timeout(quiet, self.bell.notified()).await;
                calm = Calm(Some(Instant::now() + self.config.project_calmly));
            }
            let ends = self.ends(self.healthy_slots());
            // A failure is recorded on the slots of its round.
            if self.carry_up_to(ends, calm).await.is_err() {
                tokio::time::sleep(AGAIN).await;
            }
        }
    }

    fn is_pressed(&self) -> bool {
        let Config { tail_events_max, tail_bytes_max, node_tail_bytes_max, .. } = self.config;
        let is_full = |slot| {
            let tail = self.reader.slot_tail(slot);
            tail.events() >= tail_events_max / PRESSED_PART || tail.bytes() >= tail_bytes_max / PRESSED_PART
        };
        // Not what appends have reserved: of that there is nothing to carry yet.
        let bytes: usize = self.healthy_slots().map(|slot| self.reader.slot_tail(slot).bytes()).sum();
        bytes >= node_tail_bytes_max / PRESSED_PART / 2 || self.healthy_slots().any(is_full)
    }

    pub(super) fn is_calm(&self, calm: Calm) -> bool {
        calm.0.is_some_and(|until| Instant::now() < until) && !self.is_pressed()
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = SlotId> {
        (0..self.config.slots).map(SlotId)
    }

    /// Everything that was in the tails before the call is carried when it returns; it does, however much comes meanwhile.
    /// On a store with a write barrier this writes the rows without waiting for it, and leaves the watermarks.
    pub async fn carry(&self) -> Result<(), Error> {
        let ends = self.ends(self.slots());
        if !ends.is_empty() && self.has_barrier().await? {
            let batches = self.oldest(&self.due(&ends), usize::MAX);
            return self.write_rows(&batches, Calm::default()).await;
        }
        self.carry_up_to(ends, Calm::default()).await
    }

    /// The same of this slot: whoever takes it over has little to read. A hand-over cannot wait for a write barrier, so on such a
    /// store the next owner replays the journal instead.
    pub async fn carry_slot(&self, slot: SlotId) -> Result<(), Error> {
        let ends = self.ends([slot]);
        if ends.is_empty() || self.has_barrier().await? {
            return Ok(());
        }
        self.carry_up_to(ends, Calm::default()).await
    }

    async fn has_barrier(&self) -> Result<bool, Error> {
        Ok(self.reader.records.write_barrier().await?.is_some())
    }

    /// The newest block of each slot that has a tail.
    fn ends(&self, slots: impl IntoIterator<Item = SlotId>) -> Vec<(SlotId, u64)> {
        slots.into_iter().filter_map(|slot| Some((slot, self.reader.slot_tail(slot).span()?.1))).collect()
    }

    fn due(&self, ends: &[(SlotId, u64)]) -> Vec<SlotId> {
        let is_due = |slot, end| self.reader.slot_tail(slot).span().is_some_and(|(first, _)| first <= end);
        ends.iter().filter(|(slot, end)| is_due(*slot, *end)).map(|(slot, _)| *slot).collect()
    }

    fn oldest(&self, slots: &[SlotId], events: usize) -> Vec<Batch> {
        slots.iter().filter_map(|slot| self.reader.slot_tail(*slot).oldest(events).map(|(block, events)| (*slot, block, events))).collect()
    }

    async fn carry_up_to(&self, ends: Vec<(SlotId, u64)>, calm: Calm) -> Result<(), Error> {
        loop {
            let due = self.due(&ends);
            if due.is_empty() {
                return Ok(());
            }
            let barrier = self.reader.records.write_barrier().await.inspect_err(|error| self.fail(&self.oldest(&due, 1), error))?;
            // A barrier takes seconds, so one has to cover everything.
            let batches = if barrier.is_some() { self.oldest(&due, usize::MAX) } else { self.chosen(&due) };
            self.round(&batches, barrier, calm).await?;
        }
    }

    /// Writes each failed slot's rows separately. A slot rejoins the shared rounds as soon as it succeeds.
    async fn retry_failed(&self) -> Result<(), Error> {
        let failed = self.slots().filter(|slot| self.has_failed(*slot));
        let (due, empty): (Vec<SlotId>, Vec<SlotId>) = failed.partition(|slot| self.reader.slot_tail(*slot).span().is_some());
        empty.into_iter().for_each(|slot| self.record(slot, &Ok(())));
        if due.is_empty() {
            return Ok(());
        }
        let barrier = self.reader.records.write_barrier().await?;
        let (batches, mut written) = (self.oldest(&due, ROUND_EVENTS), Vec::new());
        for part in batches.chunks(CONCURRENT_RETRIES) {
            let writes: Vec<_> = part.chunks(1).map(|batch| self.write_rows(batch, Calm::default())).collect();
            for (result, batch) in join_all(writes).await.into_iter().zip(part) {
                match result {
                    Ok(()) => written.push(batch.clone()),
                    Err(error) => self.record(batch.0, &Err(error)),
                }
            }
        }
        if written.is_empty() { Ok(()) } else { self.commit(&written, barrier).await }
    }

    fn has_failed(&self, slot: SlotId) -> bool {
        self.reader.slot_tail(slot).projection_failure.is_set()
    }

    fn healthy_slots(&self) -> impl Iterator<Item = SlotId> {
        self.slots().filter(move |slot| !self.has_failed(*slot))
    }

    /// A part for those that are due, the quietest first: with little they are done. The rest for the fullest, whose appends
    /// would be the first to wait.
    fn chosen(&self, due: &[SlotId]) -> Vec<Batch> {
        // Whatever stands in a tail counts, or it would never have a turn.
        let sized = |slot| (self.reader.slot_tail(slot).events().max(1), slot);
        let mut quietest: Vec<(usize, SlotId)> = due.iter().copied().map(sized).collect();
        quietest.sort_unstable();
        let mut fullest: Vec<(usize, SlotId)> =
            self.slots().filter(|slot| !self.has_failed(*slot) || due.contains(slot)).map(sized).collect();
        fullest.sort_unstable_by_key(|(events, _)| Reverse(*events));
        let mut shares: HashMap<SlotId, usize> = HashMap::new();
        let kept = share_out(ROUND_DUE_EVENTS, &quietest, &mut shares);
        share_out(ROUND_EVENTS - ROUND_DUE_EVENTS + kept, &fullest, &mut shares);
        let batch = |(_, slot): (usize, SlotId)| {
            let share = shares.get(&slot).filter(|share| **share > 0)?;
            let (block, events) = self.reader.slot_tail(slot).oldest(*share)?;
            Some((slot, block, events))
        };
        fullest.into_iter().filter_map(batch).collect()
    }
}

/// Adds to each slot's share what it has beyond it, in this order, until so many events are given. What is left of them.
fn share_out(mut left: usize, slots: &[(usize, SlotId)], shares: &mut HashMap<SlotId, usize>) -> usize {
    for (events, slot) in slots {
        let share = shares.entry(*slot).or_default();
        let more = left.min(events.saturating_sub(*share));
        (*share, left) = (*share + more, left - more);
    }
    left
}
