//! Reduces a rapidly repeating log line to a few lines and a count. `core` decides which lines to write, and this layer applies that. Lines
//! at `debug` and below are never suppressed, because they were requested explicitly.

mod core;

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Instant;

use metrics::counter;
use parking_lot::Mutex;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use self::core::{Decision, Suppressed};
use super::fields::{MESSAGE, fields};

pub(crate) use self::core::INTERVAL_MS;

/// Maximum length of the sample message in a summary.
const TEXT_BYTES_MAX: usize = 200;
/// The target of the summary lines, which are never suppressed.
pub(super) const TARGET: &str = module_path!();

#[derive(Clone, Copy, Debug)]
struct CallSite(&'static Metadata<'static>);

impl PartialEq for CallSite {
    fn eq(&self, other: &Self) -> bool {
        self.0.callsite() == other.0.callsite()
    }
}
impl Eq for CallSite {}
impl Hash for CallSite {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.callsite().hash(state);
    }
}

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct Repeats(Arc<Inner>);

struct Inner {
    started: Instant,
    core: Mutex<core::Repeats<CallSite>>,
}

impl Repeats {
    pub fn new(lines_max: u32) -> Self {
        Self(Arc::new(Inner { started: Instant::now(), core: Mutex::new(core::Repeats::new(lines_max)) }))
    }

    fn now_ms(&self) -> u64 {
        self.0.started.elapsed().as_millis() as u64
    }

    /// Logs a summary of the lines suppressed since the last call.
    pub fn log_summaries(&self) {
        let suppressed = self.0.core.lock().take_suppressed(self.now_ms());
        // Also adds 0, so that the series exists from the start.
        counter!(
            description: "Repeated log lines suppressed. The log summarises them every 10 s.",
            "hubbub_logs_lines_left_out_total"
        )
        .increment(suppressed.iter().map(|entry| entry.lines).sum());
        suppressed.into_iter().for_each(log_summary);
    }
}

fn log_summary(suppressed: Suppressed<CallSite>) {
    let Suppressed { kind: CallSite(metadata), lines, text } = suppressed;
    let place = format!("{}:{}", metadata.file().unwrap_or_default(), metadata.line().unwrap_or_default());
    macro_rules! log_at {
        ($level:ident) => {
            tracing::$level!(lines, like = text, place, "repeated log lines suppressed")
        };
    }
    match *metadata.level() {
        Level::ERROR => log_at!(error),
        Level::WARN => log_at!(warn),
        _ => log_at!(info),
    }
}

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::INFO || metadata.target() == TARGET {
            return true;
        }
        let call_site = CallSite(metadata);
        let decision = self.0.core.lock().admit(call_site, self.now_ms());
        if decision == Decision::SuppressFirst {
            // Formats outside the lock, because formatting a value may itself log.
            let text = fields(event, &[MESSAGE], TEXT_BYTES_MAX).pop().map(|(_, text)| text);
            self.0.core.lock().set_text(call_site, text.unwrap_or_default());
        }
        decision == Decision::Write
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Write};

    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    #[derive(Clone, Default)]
    struct Buffer(Arc<Mutex<Vec<u8>>>);

    impl Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().write(bytes)
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn frequent_line_is_summarised_and_others_are_written() {
        let (output, repeats) = (Buffer::default(), Repeats::new(2));
        let written = output.clone();
        let lines = tracing_subscriber::fmt::layer().json().flatten_event(true).with_writer(move || written.clone());
        tracing::subscriber::with_default(tracing_subscriber::registry().with(lines).with(repeats.clone()), || {
            for slot in 0..7 {
                tracing::warn!(slot, "the disk is slow");
                tracing::debug!(slot, "a look");
            }
            tracing::warn!("another");
            repeats.log_summaries();
            repeats.log_summaries();
        });
        let output = String::from_utf8(output.0.lock().clone()).unwrap();
        let lines: Vec<serde_json::Value> = output.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        let count = |message: &str| lines.iter().filter(|line| line["message"] == message).count();
        assert_eq!((count("the disk is slow"), count("a look"), count("another")), (2, 7, 1), "{output}");
        let summaries: Vec<_> = lines.iter().filter(|line| line["target"] == TARGET).collect();
        assert_eq!(
            (summaries.len(), &summaries[0]["lines"], &summaries[0]["like"], &summaries[0]["level"]),
            (1, &5.into(), &"the disk is slow".into(), &"WARN".into())
        );
    }
}
