//! Appends a block with one conditional statement. Only the first append of a process or of a segment also reads.

use schema::SlotId;

use super::{ATTEMPTS_MAX, Position, column, signed, too_many_changes};
use crate::clock::now_ms;
use crate::cql::Cql;
use crate::cql::reply::Refusal;
use crate::{Append, Appended, Error};

impl Cql {
    pub(super) async fn append_block(&self, append: Append) -> Result<Appended, Error> {
        let bytes = append.block.len();
        assert!(bytes <= schema::limits::BLOCK_BYTES_MAX, "a block of {bytes} bytes");
        let slot = append.slot;
        let number = append.head + 1;
        for _ in 0..ATTEMPTS_MAX {
            let Some(position) = self.position(slot).await? else {
                return Ok(Appended::Moved { epoch: 0, head: 0, last_batch: None });
            };
            if position.is_sealed {
                let next = self.next_segment(slot, position.segment.first, append.epoch).await?;
                self.cache_position(slot, next.map(Position::new));
                continue;
            }
            let seals = position.segment.ends_with(number, now_ms());
            let sealed = Some(Position { is_sealed: true, ..position });
            let refusal = self.append_to(&append, position.segment.first, seals).await?;
            let is_committed = refusal.as_ref().is_none_or(|refusal| refusal.uuid("last_batch") == Some(append.batch));
            if is_committed && number == position.segment.first && !self.is_last(slot, number).await? {
                // The caller's retry goes to the real last segment, which knows the outcome.
                self.cache_position(slot, None);
                return Err(too_many_changes(slot));
            }
            let Some(refusal) = refusal else {
                if seals {
                    self.cache_position(slot, sealed);
                }
                return Ok(Appended::Applied);
            };
            let Some(epoch) = refusal.number("epoch") else {
                self.cache_position(slot, None);
                continue;
            };
            let head = refusal.number("head").unwrap_or_default();
            let last_batch = refusal.uuid("last_batch");
            if refusal.is_set("sealed") {
                self.cache_position(slot, sealed);
                // Only the seal prevented the append.
                if epoch == append.epoch && head == append.head && last_batch != Some(append.batch) {
                    continue;
                }
            }
            return Ok(Appended::Moved { epoch, head, last_batch });
        }
        Err(too_many_changes(slot))
    }

    pub(in crate::cql) async fn append_to(&self, append: &Append, segment: u64, seals: bool) -> Result<Option<Refusal>, Error> {
        let Append { slot, epoch, head, batch, block } = append;
        let number = signed(head + 1);
        let values = (number, batch, seals, block, column(*slot), signed(segment), number, signed(*epoch), signed(*head), batch);
        self.urgent(*slot, &self.statements.journal.append, values).await
    }

    /// Returns the slot's append position, which is usually cached from the fence. `None` means that the slot was never fenced.
    pub(super) async fn position(&self, slot: SlotId) -> Result<Option<Position>, Error> {
        let cached = self.positions.lock().get(&slot).copied();
        if cached.is_some() {
            return Ok(cached);
        }
        let position = self.segments(slot).await?.last().map(Position::new);
        self.cache_position(slot, position);
        Ok(position)
    }

    pub(super) fn cache_position(&self, slot: SlotId, position: Option<Position>) {
        let mut positions = self.positions.lock();
        match position {
            Some(position) => positions.insert(slot, position),
            None => positions.remove(&slot),
        };
    }
}
