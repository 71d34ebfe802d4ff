//! Drains the part of a request body that the handler did not read.
//!
//! If the server responds and closes while the client is still writing, the client's TCP stack discards the response, and a proxy takes
//! the node for dead. A short remainder is therefore read and dropped before the response is sent, and a long one afterwards.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use futures_util::future::poll_fn;
use hyper::body::{Bytes, Frame, SizeHint};
use parking_lot::Mutex;
use tokio::time::timeout;

/// The response waits for at most this much of the body, and for at most this long.
const DRAIN_BYTES_MAX: usize = 16 << 20;
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// A client that is still sending this long after its response is disconnected.
const LINGER_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub(crate) struct SharedBody(Arc<Shared>);

struct Shared {
    body: Mutex<Body>,
    /// False while a client that sent `Expect` waits for permission, which the first read gives.
    is_sent: AtomicBool,
}

impl SharedBody {
    pub fn new(body: Body, expects_continue: bool) -> Self {
        Self(Arc::new(Shared { body: Mutex::new(body), is_sent: AtomicBool::new(!expects_continue) }))
    }

    /// Returns a `Body` that reads from the same stream, for the handler.
    pub fn handle(&self) -> Body {
        Body::new(self.clone())
    }

    pub async fn drain(mut self) {
        if self.is_end_stream() || !self.0.is_sent.load(Ordering::Relaxed) {
            return;
        }
        let is_short = self.size_hint().lower() <= DRAIN_BYTES_MAX as u64;
        if !is_short || timeout(DRAIN_TIMEOUT, self.discard(DRAIN_BYTES_MAX)).await != Ok(true) {
            features::task::spawn(async move { timeout(LINGER_TIMEOUT, self.discard(usize::MAX)).await.is_ok() });
        }
    }

    /// Returns whether the body ended within the limit.
    async fn discard(&mut self, bytes_max: usize) -> bool {
        let mut bytes = 0_usize;
        while let Some(Ok(frame)) = poll_fn(|context| Pin::new(&mut *self).poll_frame(context)).await {
            bytes = bytes.saturating_add(frame.data_ref().map_or(0, Bytes::len));
            if bytes > bytes_max {
                return false;
            }
        }
        true
    }
}

impl HttpBody for SharedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.0.is_sent.store(true, Ordering::Relaxed);
        Pin::new(&mut *self.0.body.lock()).poll_frame(context)
    }
    fn is_end_stream(&self) -> bool {
        self.0.body.lock().is_end_stream()
    }
    fn size_hint(&self) -> SizeHint {
        self.0.body.lock().size_hint()
    }
}
