//! Takes over a slot: fences its last segment and, while the fenced segment is sealed, its successor.

use schema::SlotId;

use super::{ATTEMPTS_MAX, Position, column, signed, too_many_changes};
use crate::cql::Cql;
use crate::{Error, Fenced};

enum Step {
    Done(Fenced),
    /// The segment is sealed: the next one has to be fenced too.
    Sealed,
    Missing,
}

impl Cql {
    pub(super) async fn fence_slot(&self, slot: SlotId, epoch: u64) -> Result<Fenced, Error> {
        assert_ne!(epoch, 0, "epochs start at 1");
        if let Some(epoch) = self.higher_epoch(slot, epoch).await? {
            return Ok(Fenced::Stale { epoch });
        }
        let mut missing = None;
        'retry: for _ in 0..ATTEMPTS_MAX {
            let segment = match self.segments(slot).await?.last() {
                // The last segment is never dropped.
                Some(last) if missing == Some(last.first) => return Err(Error::MissingBlock { slot: slot.0, block: last.first }),
                Some(last) => Some(last),
                None => self.first_segment(slot, epoch).await?,
            };
            let Some(mut segment) = segment else { continue };
            loop {
                match self.fence_segment(slot, segment.first, epoch).await? {
                    Step::Done(fenced) => {
                        if let Fenced::Ok { .. } = fenced {
                            if !self.is_last(slot, segment.first).await? {
                                continue 'retry;
                            }
                            self.cache_position(slot, Some(Position::new(segment)));
                        }
                        return Ok(fenced);
                    }
                    Step::Sealed => match self.next_segment(slot, segment.first, epoch).await? {
                        Some(next) => segment = next,
                        None => continue 'retry,
                    },
                    Step::Missing => {
                        missing = Some(segment.first);
                        continue 'retry;
                    }
                }
            }
        }
        Err(too_many_changes(slot))
    }

    /// A fast path for ownership probes, which fence often and with an epoch that no owner has. A quorum read is enough, because an
    /// acknowledged fence is on a quorum. A cached open segment suffices, since any new owner fenced it; after a sealed one, the new owner
    /// may have fenced only the successor.
    ///
    /// A slot without a cached position is usually about to be taken over, so the read is skipped.
    async fn higher_epoch(&self, slot: SlotId, epoch: u64) -> Result<Option<u64>, Error> {
        let cached = self.positions.lock().get(&slot).copied();
        let Some(position) = cached else { return Ok(None) };
        let segment = if position.is_sealed { self.segments(slot).await?.last() } else { Some(position.segment) };
        let Some(segment) = segment else { return Ok(None) };
        let state = self.settled_segment_state(slot, segment.first).await?;
        // Another process sealed or dropped the segment, so a newer owner may have fenced only a later one.
        if state.is_none_or(|state| state.is_sealed && !position.is_sealed) {
            self.cache_position(slot, None);
            return Ok(None);
        }
        Ok(state.map(|state| state.epoch).filter(|current| *current > epoch))
    }

    async fn fence_segment(&self, slot: SlotId, segment: u64, epoch: u64) -> Result<Step, Error> {
        let values = (signed(epoch), column(slot), signed(segment), signed(epoch));
        if let Some(refusal) = self.urgent(slot, &self.statements.journal.fence, values).await? {
            return Ok(refusal.number("epoch").map_or(Step::Missing, |epoch| Step::Done(Fenced::Stale { epoch })));
        }
        // The statement above settled all writes in flight and is itself on a quorum, so a quorum read needs no further Paxos round.
        Ok(match self.settled_segment_state(slot, segment).await? {
            None => Step::Missing,
            Some(state) if state.epoch > epoch => Step::Done(Fenced::Stale { epoch: state.epoch }),
            Some(state) if state.is_sealed => Step::Sealed,
            Some(state) => Step::Done(Fenced::Ok { head: state.head }),
        })
    }
}
