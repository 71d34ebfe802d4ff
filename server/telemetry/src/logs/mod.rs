//! Logging to stderr: pretty on a terminal, otherwise one JSON object per line. Each line names its request or connection, repeated lines
//! are suppressed, and errors go to Sentry if it is configured. Callers are responsible for what they log; no printable type holds a
//! secret.

mod config;
mod context;
mod fields;
mod level;
mod line;
mod queue;
mod repeats;
mod reports;

use std::io::IsTerminal;
use std::sync::OnceLock;
use std::time::Duration;

use metrics::counter;
use tokio::runtime::Handle;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, reload};

use self::line::Line;
use self::queue::Queue;
use self::repeats::Repeats;
use self::reports::Reports;

pub use config::{Log, LogFormat};
pub use context::{LogContext, RequestId};
pub use level::{SETUP_LINK_TARGET, check, level, set_level};
pub use reports::probe as probe_dsn;
pub use reports::{check as check_dsn, set_node_id};

/// The name of the tracing event for a panic.
const PANIC: &str = "panic";

/// The layers to flush when the process exits.
static FLUSH_ON_EXIT: OnceLock<(Repeats, Option<Reports>)> = OnceLock::new();
/// Set in a long-running process.
static QUEUE: OnceLock<Queue> = OnceLock::new();
const QUEUE_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("\"{0}\" is not a log level; use error, warn, info, debug, trace, or a filter such as \"info,hubbub=debug\"")]
    Level(String),
    #[error("log.sentry_dsn: {0}")]
    Dsn(String),
    #[error("log.sentry_dsn: cannot start the error reporting thread: {0}")]
    Thread(String),
    #[error("logging is not initialised in this process")]
    NotStarted,
}

/// Like [`start`], for a server: logging never blocks, and the process must call [`flush`] before it exits.
pub fn start_queued(log: &Log) -> anyhow::Result<()> {
    if !level::has_handle() {
        let _ = QUEUE.set(Queue::start(std::io::stderr(), QUEUE_BYTES_MAX)?);
    }
    Ok(start(log)?)
}

/// Prints a last line to stderr, after the queued log. A server waits for at most two seconds.
pub fn print_last(line: &str) {
    match QUEUE.get() {
        Some(queue) => queue.write_last(format!("{line}\n").as_bytes()),
        None => eprintln!("{line}"),
    }
}

/// Initialises logging once per process. A second call changes only the level.
pub fn start(log: &Log) -> Result<(), Error> {
    let filter = level::filter(&log.level)?;
    if level::has_handle() {
        return set_level(&log.level);
    }
    let (level, handle) = reload::Layer::new(filter);
    let is_terminal = std::io::stderr().is_terminal();
    let pretty = match log.format {
        LogFormat::Auto => is_terminal,
        LogFormat::Pretty => true,
        LogFormat::Json => false,
    };
    let writer = QUEUE.get().map_or_else(|| BoxMakeWriter::new(std::io::stderr), |queue| BoxMakeWriter::new(queue.clone()));
    // The log's reader may exit, and reporting that on the same stream would panic.
    let lines = tracing_subscriber::fmt::layer().with_writer(writer).log_internal_errors(false);
    let lines = if pretty {
        lines.with_target(false).map_event_format(|format| Line::text(format.with_ansi(is_terminal))).boxed()
    } else {
        lines.json().flatten_event(true).with_current_span(true).with_span_list(false).map_event_format(Line::json).boxed()
    };
    let reports = if log.sentry_dsn.is_empty() { None } else { Some(Reports::start(&log.sentry_dsn)?) };
    let repeats = Repeats::new(log.repeats_max);
    // An existing subscriber, such as a test's, stays in place, and its level cannot be changed from here.
    if tracing_subscriber::registry().with(level).with(lines).with(reports.clone()).with(repeats.clone()).try_init().is_ok() {
        level::set_handle(handle);
        log_panics();
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(upkeep(repeats.clone()));
        }
        let _ = FLUSH_ON_EXIT.set((repeats, reports));
    }
    Ok(())
}

/// Runs until it is dropped.
async fn upkeep(repeats: Repeats) {
    loop {
        repeats.log_summaries();
        reports::register_counters();
        counter!(description: "Log lines dropped because the log's reader was too slow.", "hubbub_logs_lines_dropped_total")
            .absolute(QUEUE.get().map_or(0, Queue::dropped_lines));
        actors::tick::sleep(Duration::from_millis(repeats::INTERVAL_MS)).await;
    }
}

/// Flushes suppression summaries, error reports and queued lines before the process exits. The last two each take at most two seconds.
pub async fn flush() {
    let Some((repeats, reports)) = FLUSH_ON_EXIT.get() else { return };
    repeats.log_summaries();
    if let Some(reports) = reports {
        reports.flush().await;
    }
    QUEUE.get().into_iter().for_each(Queue::flush);
}

/// Logs each panic as an ordinary error event with its location. A client that is waiting for a response gets `internal`.
fn log_panics() {
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = std::backtrace::Backtrace::capture();
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let what = panic.payload_as_str().unwrap_or("no message");
        tracing::error!(name: PANIC, place, what, %backtrace, "panic");
        // Only this thread's panic ends the process.
        if std::thread::current().name() == Some("main") {
            QUEUE.get().into_iter().for_each(Queue::flush);
        }
    }));
}
