//! A virtual user's reconnect loop, from the first connection to the end of the run. It chooses the node; `reconnect` chooses the delay.

use std::rc::Rc;
use std::time::Duration;

use schema::RoomId;
use tokio::time::{sleep, sleep_until};

use super::connection::{Disconnect, DisconnectReason, Shared, User};
use super::reconnect::{AttemptOutcome, ReconnectBackoff};
use crate::client::Error;
use crate::measure::ActionKind;
use crate::report::Offending;

const ADDRESS_LIMIT_HINT: &str = "; raise `limits.connections_per_address_max`, and behind a proxy set `edge.trusted_proxies`";

fn describe(error: &Error) -> String {
    let hint = if matches!(error, Error::Status { status: 429, .. }) { ADDRESS_LIMIT_HINT } else { "" };
    format!("{error}{hint}")
}

impl User {
    /// Connects, and reconnects until the run ends.
    pub async fn run(self: Rc<Self>, shared: Rc<Shared>) {
        let mut backoff = ReconnectBackoff::new(shared.clock.now_us(), self.core().backoff_max);
        loop {
            let offline_until = self.connection.borrow_mut().offline_until.take();
            if let Some(until) = offline_until {
                sleep_until(until).await;
                backoff.back_online(shared.clock.now_us());
            }
            if self.connection.borrow().ended {
                return;
            }
            let (outcome, try_next_node) = match self.connect(backoff.intended_us, &shared).await {
                Ok(Disconnect { reason: DisconnectReason::Fatal(code), .. }) => {
                    let description = format!("user {} was disconnected with {code}, which forbids reconnecting", self.core().number);
                    shared.accounting.borrow_mut().ledger.violations.add(Offending::Wrong, RoomId::default(), None, description);
                    return;
                }
                Ok(Disconnect { reason, was_ready }) => {
                    let is_unauthenticated = matches!(reason, DisconnectReason::Unauthenticated);
                    if is_unauthenticated && let Err(error) = Box::pin(shared.accounts.renew(self.account, self.target.get())).await {
                        shared.last_error.replace(Some(format!("signing in again: {}", describe(&error))));
                    }
                    let requested_delay = if let DisconnectReason::ReconnectAfter(wait) = reason { Some(wait) } else { None };
                    let outcome = match was_ready {
                        true => AttemptOutcome::Established { requested_delay },
                        false => AttemptOutcome::Failed { retry_after: requested_delay.unwrap_or_default() },
                    };
                    let is_cut = self.connection.borrow().offline_until.is_some();
                    (outcome, !is_unauthenticated && !is_cut)
                }
                Err(error) => {
                    shared.last_error.replace(Some(describe(&error)));
                    (AttemptOutcome::Failed { retry_after: Duration::ZERO }, true)
                }
            };
            match outcome {
                _ if self.connection.borrow().ended => return,
                AttemptOutcome::Failed { .. } => {
                    let mut accounting = shared.accounting.borrow_mut();
                    accounting.tally.failed_connects += 1;
                    accounting.tally.of_mut(ActionKind::Connect).put_off += 1;
                }
                AttemptOutcome::Established { requested_delay: None } => shared.accounting.borrow_mut().tally.lost_connections += 1,
                AttemptOutcome::Established { .. } => {}
            }
            if try_next_node {
                self.target.set(shared.targets.next(self.target.get()));
            }
            let wait = backoff.next_delay(shared.clock.now_us(), outcome, rand::random());
            if self.connection.borrow().offline_until.is_none() && !wait.is_zero() {
                self.wait_to_reconnect(wait, matches!(outcome, AttemptOutcome::Established { requested_delay: Some(_) })).await;
            }
        }
    }

    /// `is_requested` means that the node asked for the delay. A user with pending requests then stops waiting early.
    async fn wait_to_reconnect(&self, wait: Duration, is_requested: bool) {
        let timer = sleep(wait);
        tokio::pin!(timer);
        loop {
            tokio::select! {
                () = &mut timer => return,
                () = self.wakeup.notified(), if is_requested => {
                    if self.core().in_flight() > 0 || self.connection.borrow().ended {
                        return;
                    }
                }
            }
        }
    }
}
