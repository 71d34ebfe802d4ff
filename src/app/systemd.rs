//! Notifies the service manager (systemd's `sd_notify`) of readiness, shutdown and liveness. Does nothing without a service manager.

use std::time::Duration;

use sd_notify::NotifyState;

/// Reports readiness, and starts the watchdog pings if they are enabled.
pub(crate) fn notify_ready() {
    notify(NotifyState::Ready);
    if let Some(timeout) = sd_notify::watchdog_enabled() {
        features::task::spawn(ping_watchdog(timeout / 3));
    }
}

pub(crate) fn notify_stopping() {
    notify(NotifyState::Stopping);
}

/// Runs as an ordinary task, so the pings stop if the runtime stalls.
async fn ping_watchdog(interval: Duration) {
    let mut tick = tokio::time::interval(interval);
    loop {
        tick.tick().await;
        notify(NotifyState::Watchdog);
    }
}

fn notify(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!(%error, "failed to notify the service manager");
    }
}
