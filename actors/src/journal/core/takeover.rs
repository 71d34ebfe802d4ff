//! Pure. The takeover: fences the journal while reading the watermark, then replays the blocks above the watermark in order.

use std::sync::Arc;

use schema::block::Block;
use store::{Error, Fenced};

use super::{Core, Effect, Mode, Stop};
use crate::journal::block::weight;

impl Core {
    /// Issues both requests at once, because each costs a store round trip while the slot's rooms wait.
    pub(super) fn fence(&mut self, effects: &mut Vec<Effect>) {
        self.mode = Mode::Fencing { watermark: None, head: None };
        self.is_confirming = false;
        effects.extend([Effect::ReadWatermark, Effect::Fence { epoch: self.epoch }]);
    }

    pub(super) fn on_watermark_read(&mut self, result: Result<u64, Error>, effects: &mut Vec<Effect>) {
        let Mode::Fencing { head, .. } = self.mode else { return };
        match result {
            Ok(block) => self.replay_when_ready(Some(block), head, effects),
            Err(error) => self.on_takeover_error(error, Effect::ReadWatermark, effects),
        }
    }

    pub(super) fn on_fenced(&mut self, result: Result<Fenced, Error>, effects: &mut Vec<Effect>) {
        let Mode::Fencing { watermark, .. } = self.mode else { return };
        match result {
            Ok(Fenced::Ok { head }) => self.replay_when_ready(watermark, Some(head), effects),
            Ok(Fenced::Stale { epoch }) => self.stop(Stop::Superseded { epoch }, effects),
            Err(error) => self.on_takeover_error(error, Effect::Fence { epoch: self.epoch }, effects),
        }
    }

    fn replay_when_ready(&mut self, watermark: Option<u64>, head: Option<u64>, effects: &mut Vec<Effect>) {
        self.mode = Mode::Fencing { watermark, head };
        let (Some(watermark), Some(upto)) = (watermark, head) else { return };
        let acknowledged = self.acknowledged.max(watermark);
        if upto < acknowledged {
            return self.on_low_head(watermark, upto, acknowledged, effects);
        }
        (self.watermark, self.head) = (watermark, watermark);
        self.mode = Mode::Replaying { upto };
        self.continue_replay(effects);
    }

    /// Usually another owner has fenced and written since this fence, and fencing again reports its epoch. If that fence succeeds with a
    /// low head too, the store has lost blocks.
    fn on_low_head(&mut self, watermark: u64, head: u64, acknowledged: u64, effects: &mut Vec<Effect>) {
        if !std::mem::replace(&mut self.is_confirming, true) {
            self.mode = Mode::Fencing { watermark: Some(watermark), head: None };
            return effects.push(Effect::Fence { epoch: self.epoch });
        }
        self.has_regressed = true;
        let slot = self.slot.0;
        let reason =
            format!("the journal of slot {slot} has gone backwards: it ends at block {head}, but {acknowledged} were acknowledged");
        self.stop(Stop::Internal(Error::Corrupt(reason)), effects);
    }

    pub(super) fn on_tail_read(&mut self, result: Result<Vec<(u64, Block)>, Error>, effects: &mut Vec<Effect>) {
        let Mode::Replaying { upto } = self.mode else { return };
        match result {
            Ok(blocks) if blocks.is_empty() => self.on_missing_block(effects),
            Ok(blocks) => {
                for (number, block) in blocks {
                    if number > upto {
                        break;
                    }
                    if number != self.head + 1 {
                        return self.on_missing_block(effects);
                    }
                    let bytes = block.events.iter().map(weight).sum();
                    self.grow_tail(number, block.events.len(), bytes);
                    self.head = number;
                    self.replayed.push((number, block.events.into_iter().map(Arc::new).collect()));
                }
                self.continue_replay(effects);
            }
            Err(error) => self.on_takeover_error(error, Effect::ReadTail { from: self.head + 1 }, effects),
        }
    }

    /// Handles a missing block above the watermark. Another owner may have projected and trimmed it, so the takeover restarts once with a
    /// fresh watermark. A second miss means that the block is lost.
    fn on_missing_block(&mut self, effects: &mut Vec<Effect>) {
        if std::mem::replace(&mut self.has_refenced, true) {
            return self.stop(Stop::Internal(Error::MissingBlock { slot: self.slot.0, block: self.head + 1 }), effects);
        }
        self.replayed.clear();
        self.tail.clear();
        (self.tail_events, self.tail_bytes) = (0, 0);
        self.fence(effects);
    }

    fn continue_replay(&mut self, effects: &mut Vec<Effect>) {
        let Mode::Replaying { upto } = self.mode else { return };
        if self.head < upto {
            return effects.push(Effect::ReadTail { from: self.head + 1 });
        }
        self.mode = Mode::Serving;
        effects.push(Effect::Serving { watermark: self.watermark, tail: std::mem::take(&mut self.replayed) });
        self.append_next(effects);
    }

    fn on_takeover_error(&mut self, error: Error, step: Effect, effects: &mut Vec<Effect>) {
        match error {
            Error::Unknown(_) | Error::ReadOnly(_) => effects.push(Effect::Retry(Box::new(step))),
            other => self.stop(Stop::Internal(other), effects),
        }
    }
}
