//! Reports errors and panics to a Sentry-compatible service, with the release, node, stack and any request ID. Callers only queue a report;
//! a dedicated thread resolves the stack and sends it. A slow or unavailable service therefore costs only reports, which are counted.
//!
//! Only the fields in `FIELDS`, which describe the machine, are sent: no user, address, room or message text.

mod event;
mod sentry;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};

use backtrace::Backtrace;
use metrics::counter;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use self::sentry::{Error, Sentry};
use super::fields::{MESSAGE, fields};
use super::{PANIC, context, repeats};

pub use self::sentry::{check, probe};

/// Maximum unsent reports. Further ones are dropped.
const QUEUED_MAX: usize = 64;
/// How long an exiting process waits for unsent reports.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(10);
const FIELD_BYTES_MAX: usize = 4_096;
const FIELDS: [&str; 12] = [MESSAGE, "error", "fatal", "reason", "what", "place", "worker", "slot", "epoch", "node", "status", "file"];

/// This node's ID in the cluster. Unset until the node has joined.
static NODE: OnceLock<u64> = OnceLock::new();

pub fn set_node_id(number: u64) {
    let _ = NODE.set(number);
}

/// The data captured where an error is logged, all of which is cheap to collect.
struct Report {
    at: SystemTime,
    metadata: &'static Metadata<'static>,
    fields: Vec<(&'static str, String)>,
    context: Vec<(&'static str, String)>,
    /// Unresolved addresses, because looking up symbols is slow.
    stack: Backtrace,
}

impl Report {
    fn is_panic(&self) -> bool {
        self.metadata.name() == PANIC
    }
}

/// Clones share their state.
#[derive(Clone)]
pub struct Reports {
    queue: SyncSender<Report>,
    /// The number of queued reports that are neither sent nor abandoned.
    pending: Arc<AtomicUsize>,
}

impl Reports {
    /// Fails if the DSN is invalid or the thread cannot be started.
    pub fn start(dsn: &str) -> Result<Self, super::Error> {
        let sentry = Sentry::new(dsn).map_err(super::Error::Dsn)?;
        let (queue, reports) = sync_channel(QUEUED_MAX);
        let pending = Arc::<AtomicUsize>::default();
        let thread_pending = pending.clone();
        let thread = std::thread::Builder::new().name("reports".into());
        thread.spawn(move || run_sender(&sentry, &reports, &thread_pending)).map_err(|error| super::Error::Thread(error.to_string()))?;
        Ok(Self { queue, pending })
    }

    /// Waits up to `FLUSH_TIMEOUT` for queued reports.
    pub async fn flush(&self) {
        let started = Instant::now();
        while self.pending.load(Ordering::Acquire) > 0 && started.elapsed() < FLUSH_TIMEOUT {
            tokio::time::sleep(FLUSH_POLL_INTERVAL).await;
        }
    }
}

impl<S: Subscriber> Layer<S> for Reports {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let metadata = event.metadata();
        if *metadata.level() != Level::ERROR || metadata.target() == repeats::TARGET {
            return;
        }
        let fields = fields(event, &FIELDS, FIELD_BYTES_MAX);
        let context = context::fields();
        let report = Report { at: SystemTime::now(), metadata, fields, context, stack: Backtrace::new_unresolved() };
        self.pending.fetch_add(1, Ordering::AcqRel);
        if self.queue.try_send(report).is_err() {
            self.pending.fetch_sub(1, Ordering::AcqRel);
            count("dropped", 1);
        }
    }
}

fn count(outcome: &'static str, reports: u64) {
    counter!(
        description: "Error reports. Rising `failed` or `dropped`: the service is down or throttling.",
        "hubbub_logs_reports_total", "outcome" => outcome
    )
    .increment(reports);
}

/// Registers the counters, so that their series start at 0.
pub(crate) fn register_counters() {
    ["sent", "failed", "dropped"].into_iter().for_each(|outcome| count(outcome, 0));
}

/// Runs until the process exits. While the service is rate limiting, new reports are dropped.
fn run_sender(sentry: &Sentry, reports: &Receiver<Report>, pending: &AtomicUsize) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = match runtime {
        Ok(runtime) => runtime,
        Err(error) => return tracing::warn!(%error, "error reporting is disabled"),
    };
    let mut throttled_until = Instant::now();
    for report in reports {
        let outcome = if Instant::now() < throttled_until {
            "dropped"
        } else {
            match runtime.block_on(sentry.send(event::from_report(report, NODE.get().copied()))) {
                Ok(()) => "sent",
                Err(error) => {
                    if let Error::RateLimited(after) = error {
                        throttled_until = Instant::now() + after;
                    }
                    tracing::warn!(%error, "failed to send an error report");
                    "failed"
                }
            }
        };
        count(outcome, 1);
        pending.fetch_sub(1, Ordering::AcqRel);
    }
}
