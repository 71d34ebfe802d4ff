//! Gives an idle HTTP connection a longer timeout than an unfinished request head.
//!
//! hyper has one timer for both, which it starts when it begins to wait for a head and polls after every read. This timer runs for the idle
//! timeout, and switches to hyper's duration when the stream has received a byte.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

#[derive(Default)]
struct Progress {
    /// Whether a byte has arrived since the last write. hyper can read before it starts the timer.
    has_input: AtomicBool,
    /// Whether the next wait counts as idle.
    may_idle: AtomicBool,
}

/// A stream that tells its timer when input arrives.
pub struct Watched<S> {
    pub stream: S,
    progress: Arc<Progress>,
}

pub struct HeadTimer {
    idle: Duration,
    progress: Arc<Progress>,
}

/// Unless `may_start_idle` is set, the first request must be complete within hyper's timeout.
pub fn watch<S>(stream: S, idle: Duration, may_start_idle: bool) -> (Watched<S>, HeadTimer) {
    let progress = Arc::new(Progress { may_idle: AtomicBool::new(may_start_idle), ..Progress::default() });
    (Watched { stream, progress: progress.clone() }, HeadTimer { idle, progress })
}

impl hyper::rt::Timer for HeadTimer {
    fn sleep(&self, head: Duration) -> Pin<Box<dyn hyper::rt::Sleep>> {
        let is_idle = self.progress.may_idle.swap(true, Ordering::Relaxed);
        let sleep = Box::pin(tokio::time::sleep(if is_idle { self.idle.max(head) } else { head }));
        Box::pin(HeadSleep { sleep, head: is_idle.then_some(head), progress: self.progress.clone() })
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn hyper::rt::Sleep>> {
        self.sleep(deadline.saturating_duration_since(Instant::now()))
    }
}

struct HeadSleep {
    sleep: Pin<Box<tokio::time::Sleep>>,
    /// The timeout that the first byte starts. `None` once it runs.
    head: Option<Duration>,
    progress: Arc<Progress>,
}

impl hyper::rt::Sleep for HeadSleep {}

impl Future for HeadSleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.progress.has_input.load(Ordering::Relaxed)
            && let Some(head) = self.head.take()
        {
            self.sleep.as_mut().reset(tokio::time::Instant::now() + head);
        }
        self.sleep.as_mut().poll(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Watched<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.stream).poll_read(cx, buffer);
        if polled.is_ready() {
            self.progress.has_input.store(true, Ordering::Relaxed);
        }
        polled
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Watched<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.progress.has_input.store(false, Ordering::Relaxed);
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }
    fn poll_write_vectored(mut self: Pin<&mut Self>, cx: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.progress.has_input.store(false, Ordering::Relaxed);
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }
    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
