//! One block, by one conditional statement. Only the first append of a process or of a segment also reads.

use schema::SlotId;

use super::{Place, TRIES, column, restless, signed};
use crate::clock::now_ms;
use crate::cql::Cql;
use crate::cql::reply::Refusal;
use crate::{Append, Appended, Error};

impl Cql {
    pub(super) async fn append_block(&self, append: Append) -> Result<Appended, Error> {
        let bytes = append.block.len();
        assert!(bytes <= schema::limits::BLOCK_BYTES_MAX, "a block of {bytes} bytes");
        let (slot, number) = (append.slot, append.head + 1);
        for _ in 0..TRIES {
            let Some(place) = self.place(slot).await? else {
                return Ok(Appended::Moved { epoch: 0, head: 0, last_batch: None });
            };
            if place.is_sealed {
                let next = self.next_segment(slot, place.segment.first, append.epoch).await?;
                self.know(slot, next.map(Place::new));
                continue;
            }
            let seals = place.segment.ends_with(number, now_ms());
            let sealed = Some(Place { is_sealed: true, ..place });
            let refusal = self.append_to(&append, place.segment.first, seals).await?;
            let has_landed = refusal.as_ref().is_none_or(|refusal| refusal.uuid("last_batch") == Some(append.batch));
            if has_landed && number == place.segment.first && !self.is_last(slot, number).await? {
                // The caller's retry goes to the real last segment, which knows the outcome.
                self.know(slot, None);
                return Err(restless(slot));
            }
            let Some(refusal) = refusal else {
                if seals {
                    self.know(slot, sealed);
                }
                return Ok(Appended::Applied);
            };
            let Some(epoch) = refusal.number("epoch") else {
                self.know(slot, None);
                continue;
            };
            let (head, last_batch) = (refusal.number("head").unwrap_or_default(), refusal.uuid("last_batch"));
            if refusal.is_set("sealed") {
                self.know(slot, sealed);
                // Nothing but the seal was in the way.
                if epoch == append.epoch && head == append.head && last_batch != Some(append.batch) {
                    continue;
                }
            }
            return Ok(Appended::Moved { epoch, head, last_batch });
        }
        Err(restless(slot))
    }

    async fn append_to(&self, append: &Append, segment: u64, seals: bool) -> Result<Option<Refusal>, Error> {
        let Append { slot, epoch, head, batch, block } = append;
        let number = signed(head + 1);
        let values = (number, batch, seals, block, column(*slot), signed(segment), number, signed(*epoch), signed(*head), batch);
        self.conditional(&self.statements.journal.append, values).await
    }

    /// Known since the slot was fenced from here, as a rule. `None`: nobody has fenced it yet.
    pub(super) async fn place(&self, slot: SlotId) -> Result<Option<Place>, Error> {
        let known = self.places.lock().get(&slot).copied();
        if known.is_some() {
            return Ok(known);
        }
        let place = self.segments(slot).await?.last().map(Place::new);
        self.know(slot, place);
        Ok(place)
    }

    pub(super) fn know(&self, slot: SlotId, place: Option<Place>) {
        let mut places = self.places.lock();
        match place {
            Some(place) => places.insert(slot, place),
            None => places.remove(&slot),
        };
    }
}
