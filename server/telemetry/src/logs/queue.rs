//! A bounded queue between the threads that log and the one thread that writes. If the log's reader stalls, lines are dropped and counted.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use tracing::Metadata;
use tracing_subscriber::fmt::MakeWriter;

/// The name of an event after which the process aborts.
const FATAL: &str = "fatal";
/// How long an exiting process waits for the reader.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
const RETAINED_BYTES: usize = 64 * 1024;

#[derive(Clone)]
pub struct Queue(Arc<Inner>);

struct Inner {
    state: Mutex<State>,
    queued: Condvar,
    written: Condvar,
    bytes_max: usize,
}

#[derive(Default)]
struct State {
    pending: Vec<u8>,
    queued_lines: u64,
    written_lines: u64,
    dropped_lines: u64,
}

impl Queue {
    pub fn start(output: impl Write + Send + 'static, bytes_max: usize) -> io::Result<Self> {
        let queue = Self(Arc::new(Inner { state: Mutex::default(), queued: Condvar::new(), written: Condvar::new(), bytes_max }));
        let writer = queue.clone();
        std::thread::Builder::new().name("log-writer".into()).spawn(move || writer.write_to(output))?;
        Ok(queue)
    }

    /// Queues the line beyond the limit too, and waits until it is written.
    pub(crate) fn write_last(&self, line: &[u8]) {
        self.push(line, usize::MAX);
        self.flush();
    }

    /// Waits until the queued lines are written, for at most `FLUSH_TIMEOUT`.
    pub fn flush(&self) {
        let mut state = self.0.state.lock();
        let lines = state.queued_lines;
        self.0.written.wait_while_until(&mut state, |state| state.written_lines < lines, Instant::now() + FLUSH_TIMEOUT);
    }

    /// The lines dropped since the start.
    pub(crate) fn dropped_lines(&self) -> u64 {
        self.0.state.lock().dropped_lines
    }

    fn push(&self, line: &[u8], bytes_max: usize) {
        let mut state = self.0.state.lock();
        if state.pending.len() + line.len() > bytes_max {
            state.dropped_lines += 1;
            return;
        }
        state.pending.extend_from_slice(line);
        state.queued_lines += 1;
        drop(state);
        self.0.queued.notify_one();
    }

    fn write_to(&self, mut output: impl Write) {
        let mut batch = Vec::new();
        let mut reported_drops = 0;
        loop {
            let mut state = self.0.state.lock();
            self.0.queued.wait_while(&mut state, |state| state.pending.is_empty());
            std::mem::swap(&mut state.pending, &mut batch);
            let lines = state.queued_lines;
            let drops = state.dropped_lines;
            drop(state);
            // The reader may have exited, and there is nowhere to report that.
            drop(output.write_all(&batch));
            batch.clear();
            batch.shrink_to(RETAINED_BYTES);
            if drops > reported_drops {
                tracing::warn!(lines = drops - reported_drops, "log lines were dropped because the log's reader was too slow");
                reported_drops = drops;
            }
            self.0.state.lock().written_lines = lines;
            self.0.written.notify_all();
        }
    }
}

/// Each write must be one whole line.
pub struct LineWriter<'a> {
    queue: &'a Queue,
    is_fatal: bool,
}

impl Write for LineWriter<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if self.is_fatal {
            self.queue.write_last(line);
        } else {
            self.queue.push(line, self.queue.0.bytes_max);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Queue {
    type Writer = LineWriter<'a>;

    fn make_writer(&'a self) -> LineWriter<'a> {
        LineWriter { queue: self, is_fatal: false }
    }

    fn make_writer_for(&'a self, metadata: &Metadata<'_>) -> LineWriter<'a> {
        LineWriter { queue: self, is_fatal: metadata.name() == FATAL }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};

    use super::*;

    #[test]
    fn a_stalled_reader_costs_whole_lines_but_not_the_fatal_one() {
        let (reader, writer) = io::pipe().unwrap();
        let queue = Queue::start(writer, 4_096).unwrap();
        let subscriber = tracing_subscriber::fmt().without_time().with_writer(queue.clone()).finish();
        let _guard = tracing::subscriber::set_default(subscriber);
        let mut logged = 0;
        // More than a pipe holds.
        while logged < 2_000 || queue.dropped_lines() == 0 {
            tracing::info!("{logged:0>100} end");
            logged += 1;
        }
        let read = std::thread::spawn(|| {
            let lines = BufReader::new(reader).lines().map(Result::unwrap);
            lines.take_while(|line| !line.ends_with("disk failed")).inspect(|line| assert!(line.ends_with(" end"), "{line}")).count()
        });
        tracing::error!(name: FATAL, "{:0>5000} disk failed", 0);
        assert_eq!(read.join().unwrap() as u64 + queue.dropped_lines(), logged);
    }
}
