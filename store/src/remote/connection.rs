//! The client's I/O layer. It maintains one connection to the store process and reconnects when it breaks.

use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::select_all;
use schema::timing::{Backoff, PauseDetector};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;
use uuid::Uuid;

use super::codec::{Decoder, encode};
use super::core::{Completion, Core, RequestError};
use super::frame::{Frame, Response, Welcome};
use super::handshake::{HandshakeError, Stream, check_store, client_handshake};
use super::metrics::metrics;
use super::secret::Secret;
use super::tls::Dialer;
use crate::locks::NodeMutex;

pub type Waiter = oneshot::Sender<Result<Response, RequestError>>;

/// The size of one socket write or read.
pub const CHUNK_BYTES: usize = 64 << 10;
/// Covers dialling and the handshake together.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// An attempt whose packets were dropped only ends at its timeout, so further attempts start beside it at these times.
const ATTEMPT_OFFSETS_MS: [u64; 4] = [0, 750, 1_500, 2_250];
const EXPIRY_INTERVAL: Duration = Duration::from_millis(50);
const LIVENESS_INTERVAL_MS: u64 = 250;
/// Used with jitter, so that the nodes do not all dial a restarted store process at once.
const RECONNECT_BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(500));

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// The error of the last attempt. It is empty until the first attempt ends.
    Unreachable(String),
    Connected(Welcome),
    /// The handshake was rejected, which needs an operator's action.
    Refused(&'static str),
}

pub struct Connection {
    pub core: NodeMutex<Core<Waiter>>,
    pub wake_writer: Notify,
    /// Wakes the suspended expiry timer.
    pub wake_timer: Notify,
    pub status: watch::Sender<Status>,
    pub started: Instant,
    /// Once set, only this store is accepted at a reconnection.
    pub store: OnceLock<Uuid>,
}

impl Connection {
    pub fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    /// Runs until the future is dropped.
    pub async fn run(self: Arc<Self>, dialer: Dialer, secret: Secret) {
        tokio::select! {
            () = self.stay_connected(&dialer, &secret) => {}
            () = self.expiry_loop() => {}
        }
    }

    async fn stay_connected(&self, dialer: &Dialer, secret: &Secret) {
        let mut backoff = RECONNECT_BACKOFF;
        loop {
            let status = match tokio::time::timeout(HANDSHAKE_TIMEOUT, connect(dialer, secret, self.store.get().copied())).await {
                Ok(Ok((welcome, decoder, stream))) => {
                    backoff.reset();
                    let reason = self.drive(welcome, decoder, stream).await;
                    metrics().lost.increment(1);
                    tracing::warn!(%reason, "connection to the store process lost; reconnecting");
                    Status::Unreachable(reason.to_string())
                }
                Ok(Err(HandshakeError::Refused(reason))) => Status::Refused(reason),
                Ok(Err(HandshakeError::Io(error))) => Status::Unreachable(error.to_string()),
                Err(_) => Status::Unreachable("no response".into()),
            };
            self.on_disconnected();
            self.status.send_if_modified(|current| {
                let is_new = *current != status;
                if let (true, Status::Refused(reason)) = (is_new, &status) {
                    tracing::warn!("{reason}");
                }
                *current = status;
                is_new
            });
            tokio::time::sleep(backoff.next_jittered(rand::random())).await;
        }
    }

    /// Drives one connection until it fails.
    async fn drive(&self, welcome: Welcome, decoder: Decoder, stream: Box<dyn Stream>) -> io::Error {
        self.core.lock().on_connected(welcome, self.now_ms());
        metrics().connected.increment(1);
        metrics().down.set(0.0);
        self.status.send_replace(Status::Connected(welcome));
        let (read, write) = tokio::io::split(stream);
        tokio::select! {
            reason = self.read_loop(decoder, read) => reason,
            reason = self.write_loop(write) => reason,
            reason = self.liveness_loop() => reason,
        }
    }

    async fn read_loop(&self, mut decoder: Decoder, mut read: ReadHalf<Box<dyn Stream>>) -> io::Error {
        let mut bytes = vec![0; CHUNK_BYTES];
        loop {
            loop {
                let handled = match decoder.frame() {
                    Ok(Some(frame)) => self.core.lock().handle_frame(frame, self.now_ms()),
                    Ok(None) => break,
                    Err(error) => return io::Error::other(error),
                };
                match handled {
                    Ok(completion) => complete(completion),
                    Err(error) => return io::Error::other(error),
                }
            }
            // A response may have freed window space for queued calls.
            self.wake_writer.notify_one();
            match read.read(&mut bytes).await {
                Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
                Ok(count) => decoder.push(&bytes[..count]),
                Err(error) => return error,
            }
        }
    }

    async fn write_loop(&self, mut write: WriteHalf<Box<dyn Stream>>) -> io::Error {
        let mut frames: Vec<Frame> = Vec::new();
        let mut bytes: Vec<u8> = Vec::new();
        loop {
            self.core.lock().take_frames(self.now_ms(), CHUNK_BYTES, |waiter: &Waiter| !waiter.is_closed(), &mut frames);
            if frames.is_empty() {
                self.wake_writer.notified().await;
                continue;
            }
            frames.drain(..).for_each(|frame| encode(&frame, &mut bytes));
            let written = async { write.write_all(&bytes).await.and(write.flush().await) };
            if let Err(error) = written.await {
                return error;
            }
            bytes.clear();
            bytes.shrink_to(CHUNK_BYTES * 2);
        }
    }

    async fn liveness_loop(&self) -> io::Error {
        let mut pauses = PauseDetector::<LIVENESS_INTERVAL_MS>::new(self.now_ms());
        while self.core.lock().check_liveness(self.now_ms()) {
            if self.core.lock().wants_ping() {
                self.wake_writer.notify_one();
            }
            tokio::time::sleep(Duration::from_millis(LIVENESS_INTERVAL_MS)).await;
            let now_ms = self.now_ms();
            if let Some(paused_ms) = pauses.check(now_ms) {
                self.core.lock().discount_pause(now_ms.saturating_sub(paused_ms + LIVENESS_INTERVAL_MS), now_ms);
            }
        }
        io::Error::new(io::ErrorKind::TimedOut, "connection timed out")
    }

    /// Expires pending calls, whether connected or not.
    async fn expiry_loop(&self) {
        loop {
            let mut completions = Vec::new();
            let is_idle = {
                let mut core = self.core.lock();
                core.expire(self.now_ms(), &mut completions);
                metrics().waiting_calls.set(core.waiting_calls() as f64);
                metrics().waiting_bytes.set(core.waiting_bytes() as f64);
                metrics().sent_calls.set(core.sent_calls() as f64);
                metrics().sent_bytes.set(core.sent_bytes() as f64);
                core.suspend_timer()
            };
            complete(completions);
            if is_idle {
                self.wake_timer.notified().await;
            } else {
                tokio::time::sleep(EXPIRY_INTERVAL).await;
            }
        }
    }

    fn on_disconnected(&self) {
        let (completions, resent) = self.core.lock().on_disconnected();
        metrics().repeated.increment(resent as u64);
        metrics().down.set(1.0);
        complete(completions);
    }
}

/// Returns the result of the attempt that ends first.
async fn connect(dialer: &Dialer, secret: &Secret, store: Option<Uuid>) -> Result<(Welcome, Decoder, Box<dyn Stream>), HandshakeError> {
    let attempts = ATTEMPT_OFFSETS_MS.map(|offset_ms| Box::pin(connect_after(Duration::from_millis(offset_ms), dialer, secret)));
    let (welcome, mut decoder, mut stream) = select_all(attempts).await.0?;
    if let Some(store) = store {
        check_store(&mut stream, &mut decoder, store).await?;
    }
    Ok((welcome, decoder, stream))
}

async fn connect_after(delay: Duration, dialer: &Dialer, secret: &Secret) -> Result<(Welcome, Decoder, Box<dyn Stream>), HandshakeError> {
    tokio::time::sleep(delay).await;
    let mut stream = dialer.dial().await?;
    let (welcome, decoder) = client_handshake(&mut stream, secret).await?;
    Ok((welcome, decoder, stream))
}

/// Delivers results, ignoring waiters that have gone.
pub fn complete(completions: impl IntoIterator<Item = Completion<Waiter>>) {
    completions.into_iter().for_each(|(waiter, result)| drop(waiter.send(result)));
}
