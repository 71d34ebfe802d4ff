//! Taking a slot over: its last segment is fenced, and while that is sealed, the next.

use schema::SlotId;

use super::{Place, TRIES, column, restless, signed};
use crate::cql::Cql;
use crate::{Error, Fenced};

enum Step {
    Done(Fenced),
    /// The segment is sealed: the next one has to be fenced too.
    Sealed,
    /// There is no such segment.
    Gone,
}

impl Cql {
    pub(super) async fn fence_slot(&self, slot: SlotId, epoch: u64) -> Result<Fenced, Error> {
        assert_ne!(epoch, 0, "epochs start at 1");
        if let Some(epoch) = self.higher_epoch(slot, epoch).await? {
            return Ok(Fenced::Stale { epoch });
        }
        let mut gone = None;
        'anew: for _ in 0..TRIES {
            let segment = match self.segments(slot).await?.last() {
                // The last one is never dropped.
                Some(last) if gone == Some(last.first) => return Err(Error::MissingBlock { slot: slot.0, block: last.first }),
                Some(last) => Some(last),
                None => self.first_segment(slot, epoch).await?,
            };
            let Some(mut segment) = segment else { continue };
            loop {
                match self.fence_segment(slot, segment.first, epoch).await? {
                    Step::Done(fenced) => {
                        if let Fenced::Ok { .. } = fenced {
                            if !self.is_last(slot, segment.first).await? {
                                continue 'anew;
                            }
                            self.know(slot, Some(Place::new(segment)));
                        }
                        return Ok(fenced);
                    }
                    Step::Sealed => match self.next_segment(slot, segment.first, epoch).await? {
                        Some(next) => segment = next,
                        None => continue 'anew,
                    },
                    Step::Gone => {
                        gone = Some(segment.first);
                        continue 'anew;
                    }
                }
            }
        }
        Err(restless(slot))
    }

    /// Who asks whose a slot is asks with an epoch that is nobody's, often, and gets the answer from here: a fence that was
    /// acknowledged is on a quorum. An open segment that is known will do, since whoever took the slot fenced it; after a sealed one
    /// they may have fenced the next alone.
    /// A slot that was not known here is to be taken over, as a rule: nothing is asked before that.
    async fn higher_epoch(&self, slot: SlotId, epoch: u64) -> Result<Option<u64>, Error> {
        let known = self.places.lock().get(&slot).copied();
        let Some(place) = known else { return Ok(None) };
        let segment = if place.is_sealed { self.segments(slot).await?.last() } else { Some(place.segment) };
        let Some(segment) = segment else { return Ok(None) };
        let end = self.settled_end(slot, segment.first).await?;
        // Another process sealed or dropped it, so a newer owner may have fenced only a later segment.
        if end.is_none_or(|end| end.is_sealed && !place.is_sealed) {
            self.know(slot, None);
            return Ok(None);
        }
        Ok(end.map(|end| end.epoch).filter(|now| *now > epoch))
    }

    async fn fence_segment(&self, slot: SlotId, segment: u64, epoch: u64) -> Result<Step, Error> {
        let values = (signed(epoch), column(slot), signed(segment), signed(epoch));
        if let Some(refusal) = self.conditional(&self.statements.journal.fence, values).await? {
            return Ok(refusal.number("epoch").map_or(Step::Gone, |epoch| Step::Done(Fenced::Stale { epoch })));
        }
        // The statement above has settled whatever was under way, and is itself on a quorum: that may answer without another round.
        Ok(match self.settled_end(slot, segment).await? {
            None => Step::Gone,
            Some(end) if end.epoch > epoch => Step::Done(Fenced::Stale { epoch: end.epoch }),
            Some(end) if end.is_sealed => Step::Sealed,
            Some(end) => Step::Done(Fenced::Ok { head: end.head }),
        })
    }
}
