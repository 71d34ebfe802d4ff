//! Halts a slot whose journal has lost acknowledged blocks, because serving it would acknowledge their seqs again for other events.
//!
//! A halt lasts until the process ends. It is also recorded in the store, where it stops every later takeover of the installation: a new
//! owner does not know which blocks were acknowledged, and a store that lost one slot's blocks has probably lost others.

use schema::SlotId;
use store::recovery::halt_key;
use store::{Error, retry_unknown};

use super::State;
use crate::slot::SlotContext;

impl State {
    pub(super) fn halt_reason(&self) -> Option<&String> {
        self.ctx.tails.slot(self.slot).halt.get()
    }

    /// Halts the slot, and records the reason for other nodes.
    pub(super) fn record_regression(&self, error: &Error) {
        let reason = format!("{error}; stop all nodes, put the newest copy of the data in place, and run `hubbub store resume`");
        let _ = self.ctx.tails.slot(self.slot).halt.set(reason.clone());
        let records = self.ctx.env.records.clone();
        let key = halt_key(self.ctx.env.config.installation);
        tokio::spawn(async move {
            let recorded = retry_unknown(|| async {
                records.put_max(key.clone(), reason.clone().into(), 1).await?;
                records.sync().await
            });
            if let Err(error) = recorded.await {
                tracing::error!(%error, "cannot record the halt in the store; do not restart a node before `hubbub store resume`");
            }
        });
    }

    /// Ends the activation of a halted slot, without starting another.
    pub(super) fn stop_halted(&mut self, reason: &str) {
        tracing::error!(slot = self.slot.0, reason, "stopped serving the slot");
        self.close_tail();
        self.serving_waiters.drain(..).for_each(|waiter| drop(waiter.send(Err(reason.to_owned()))));
    }
}

/// Halts the slot and fails if the store has a recorded halt.
pub(super) async fn check_recorded(ctx: &SlotContext, slot: SlotId) -> Result<(), Error> {
    let Some(row) = ctx.env.records.get(halt_key(ctx.env.config.installation)).await? else { return Ok(()) };
    let reason = ctx.tails.slot(slot).halt.get_or_init(|| String::from_utf8_lossy(&row.value).into_owned());
    Err(Error::Corrupt(reason.clone()))
}
