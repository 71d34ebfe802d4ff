//! Pure. Builds one append at a time, interprets its outcome, and tracks the size of the tail.

use schema::block::Block;
use schema::limits;
use store::{Append, Appended, Error};
use uuid::Uuid;

use super::{Core, Effect, InFlight, Mode, Stop};

pub(super) const BLOCK_PAYLOAD_BYTES_MAX: usize = limits::BLOCK_BYTES_MAX - store::encryption::OVERHEAD;

impl Core {
    pub(super) fn append_next(&mut self, effects: &mut Vec<Effect>) {
        let full = self.tail_events >= self.limits.tail_events_max || self.tail_bytes >= self.limits.tail_bytes_max;
        if self.mode != Mode::Serving || self.in_flight.is_some() || self.open.is_empty() || full || self.waits_for_gap() {
            return;
        }
        self.gap = None;
        let (events, bytes) = self.open.take(limits::BLOCK_EVENTS_MAX, BLOCK_PAYLOAD_BYTES_MAX);
        let block = Block::encode_events(events.iter().map(|event| &**event));
        let append = Append { slot: self.slot, epoch: self.epoch, head: self.head, batch: batch_id(self.epoch, self.head), block };
        let append = if events.iter().all(|event| event.body.is_removal()) { append.into_removal() } else { append };
        effects.push(Effect::Append { append: append.clone(), is_retry: false });
        self.in_flight = Some(InFlight { append, events, bytes });
    }

    pub(super) fn on_appended(&mut self, result: Result<Appended, Error>, effects: &mut Vec<Effect>) {
        let InFlight { append, events, bytes } = self.in_flight.take().expect("a result belongs to the append in flight");
        let batch = Some(append.batch);
        match result {
            // An earlier attempt may have committed before the epoch rose, so the batch ID is checked first.
            Ok(Appended::Applied) | Ok(Appended::Moved { .. }) if is_committed(&result, batch) => {
                self.head += 1;
                self.grow_tail(self.head, events.len(), bytes);
                effects.push(Effect::Applied { block: self.head, events });
                if let Ok(Appended::Moved { epoch, .. }) = result
                    && epoch > self.epoch
                {
                    return self.stop(Stop::Superseded { epoch }, effects);
                }
                self.append_next(effects);
            }
            Ok(Appended::Moved { epoch, .. }) if epoch > self.epoch => self.stop(Stop::Superseded { epoch }, effects),
            Ok(_) => self.stop(Stop::Moved, effects),
            Err(Error::Unknown(_)) => {
                effects.push(Effect::Append { append: append.clone(), is_retry: true });
                self.in_flight = Some(InFlight { append, events, bytes });
            }
            Err(Error::ReadOnly(_)) => self.stop(Stop::ReadOnly, effects),
            Err(error) => self.stop(Stop::Internal(error), effects),
        }
    }

    pub(super) fn grow_tail(&mut self, block: u64, events: usize, bytes: usize) {
        self.tail.push_back((block, events, bytes));
        self.tail_events += events;
        self.tail_bytes += bytes;
    }

    pub(super) fn on_projected(&mut self, upto: u64) {
        while let Some((block, events, bytes)) = self.tail.front().copied()
            && block <= upto
        {
            self.tail.pop_front();
            self.tail_events -= events;
            self.tail_bytes -= bytes;
        }
        self.watermark = self.watermark.max(upto);
    }
}

fn is_committed(result: &Result<Appended, Error>, batch: Option<Uuid>) -> bool {
    match result {
        Ok(Appended::Applied) => true,
        Ok(Appended::Moved { last_batch, .. }) => *last_batch == batch,
        Err(_) => false,
    }
}

/// An epoch is never reused and appends once at each head, so the pair identifies a batch.
fn batch_id(epoch: u64, head: u64) -> Uuid {
    Uuid::new_v8((u128::from(epoch) << 64 | u128::from(head)).to_be_bytes())
}
