//! Drains the part of a request body that the handler did not read.
//!
//! If the server responds and closes while the client is still writing, the client's TCP stack discards the response. The remainder is
//! therefore read and dropped, within limits, before the response is sent.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use futures_util::future::poll_fn;
use hyper::body::{Bytes, Frame, SizeHint};
use parking_lot::Mutex;

/// A client that sends more than this is disconnected.
const DRAIN_BYTES_MAX: usize = 16 << 20;
/// A client that takes longer than this is disconnected.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub struct SharedBody(Arc<Mutex<Body>>);

impl SharedBody {
    pub fn new(body: Body) -> Self {
        Self(Arc::new(Mutex::new(body)))
    }

    /// Returns a `Body` that reads from the same stream, for the handler.
    pub fn handle(&self) -> Body {
        Body::new(self.clone())
    }

    /// Skips a body that is announced to exceed the limit. That client is disconnected anyway, and gets its response first.
    pub async fn drain(mut self) {
        if self.size_hint().lower() > DRAIN_BYTES_MAX as u64 {
            return;
        }
        let read = async {
            let mut bytes = 0;
            while bytes <= DRAIN_BYTES_MAX
                && let Some(Ok(frame)) = poll_fn(|context| Pin::new(&mut self).poll_frame(context)).await
            {
                bytes += frame.data_ref().map_or(0, Bytes::len);
            }
        };
        let _ = tokio::time::timeout(DRAIN_TIMEOUT, read).await;
    }
}

impl HttpBody for SharedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut *self.0.lock()).poll_frame(context)
    }
    fn is_end_stream(&self) -> bool {
        self.0.lock().is_end_stream()
    }
    fn size_hint(&self) -> SizeHint {
        self.0.lock().size_hint()
    }
}
