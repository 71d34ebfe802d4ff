//! A virtual user's reconnect loop, from the first connection to the end of the run. It chooses the node; `reconnect` chooses the delay.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use schema::RoomId;
use tokio::time::{sleep_until, timeout};

use super::connection::{DisconnectReason, Shared, User};
use super::reconnect::{AttemptOutcome, ReconnectBackoff};
use crate::client::Error;
use crate::measure::ActionKind;
use crate::report::ViolationKind;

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
            if self.is_absent() {
                self.wait_until(|| !self.is_absent()).await;
                backoff.back_online(shared.clock.now_us());
            }
            let offline_until = self.connection.borrow_mut().offline_until.take();
            if let Some(until) = offline_until {
                sleep_until(until).await;
                backoff.back_online(shared.clock.now_us());
                continue;
            }
            if self.has_ended() {
                return;
            }
            let (outcome, next_target) = match self.connect(backoff.intended_us, &shared).await {
                Ok((DisconnectReason::Fatal(code), _)) => {
                    let description = format!("user {} was disconnected with {code}, which forbids reconnecting", self.core().number);
                    shared.accounting.borrow_mut().ledger.violations.add(ViolationKind::Wrong, RoomId::default(), None, description);
                    return;
                }
                Ok((reason, was_ready)) => {
                    let is_unauthenticated = matches!(reason, DisconnectReason::Unauthenticated);
                    if is_unauthenticated && let Err(error) = Box::pin(shared.accounts.renew(self.account, self.target.get())).await {
                        shared.last_error.replace(Some(format!("signing in again: {}", describe(&error))));
                    }
                    let requested_delay = if let DisconnectReason::ReconnectAfter(wait) = reason { Some(wait) } else { None };
                    let outcome = match was_ready {
                        true => AttemptOutcome::Established { requested_delay },
                        false => AttemptOutcome::Failed { retry_after: requested_delay.unwrap_or_default() },
                    };
                    let named = self.take_named_target(&shared);
                    if was_ready && !self.has_ended() {
                        shared.disconnects.borrow_mut().record(reason.cause(named.is_some()));
                    }
                    let stays = is_unauthenticated || self.is_cut();
                    (outcome, if stays { self.target.get() } else { named.unwrap_or_else(|| shared.targets.next(self.target.get())) })
                }
                Err(error) => {
                    shared.last_error.replace(Some(describe(&error)));
                    (AttemptOutcome::Failed { retry_after: Duration::ZERO }, shared.targets.next(self.target.get()))
                }
            };
            match outcome {
                _ if self.has_ended() => return,
                _ if self.is_absent() => continue,
                _ if self.is_cut() => {}
                AttemptOutcome::Failed { .. } => {
                    self.end_absence();
                    let mut accounting = shared.accounting.borrow_mut();
                    accounting.tally.failed_connects += 1;
                    shared.disconnects.borrow_mut().failed_attempts += 1;
                    accounting.tally.of_mut(ActionKind::Connect).count_disconnected();
                }
                AttemptOutcome::Established { requested_delay: None } => shared.accounting.borrow_mut().tally.lost_connections += 1,
                AttemptOutcome::Established { .. } => {}
            }
            self.target.set(next_target);
            let wait = backoff.next_delay(shared.clock.now_us(), outcome, rand::random());
            if !self.is_cut() && !wait.is_zero() {
                // If the node asked for the delay, a user with pending requests stops waiting early.
                let is_requested = matches!(outcome, AttemptOutcome::Established { requested_delay: Some(_) });
                Box::pin(timeout(wait, self.wait_until(|| is_requested && self.core().in_flight() > 0))).await.ok();
            }
        }
    }

    /// Also returns when the run ends.
    async fn wait_until(&self, condition: impl Fn() -> bool) {
        poll_fn(|context| {
            self.waker.set(Some(context.waker().clone()));
            if condition() || self.has_ended() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}
