//! Turns SIGINT and SIGTERM into a graceful stop request.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::signal::unix::{SignalKind, signal};

use crate::run::StopSignal;

/// Shown after the first stop request.
pub(crate) const STOPPING_HINT: &str = "stopping: verification and the report take up to a minute; press Ctrl-C again to abort";

/// Handles signals until the runtime shuts down. Without a live screen, pass `has_started`: while it is true, the hint goes to stderr.
pub(crate) fn handle_signals(stop: &StopSignal, has_started: Option<&Arc<AtomicBool>>) {
    for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
        // If registration fails, the signal keeps its default behaviour.
        let Ok(mut signal) = signal(kind) else { continue };
        let stop = stop.clone();
        let has_started = has_started.cloned();
        tokio::spawn(async move {
            while signal.recv().await.is_some() {
                // A second signal, or one before the run has started, aborts immediately with its own error message.
                if !stop.is_requested() && has_started.as_ref().is_some_and(|it| it.load(Ordering::Relaxed)) {
                    eprintln!("{STOPPING_HINT}");
                }
                stop.request();
            }
        });
    }
}
