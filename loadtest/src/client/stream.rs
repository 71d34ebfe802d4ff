//! A cancel-safe TCP stream with optional TLS, for both async I/O and readiness-based calls. It waits by itself only in the handshake.

use std::io::{self, ErrorKind, Read, Write};
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use bytes::{Buf, BytesMut};
use rustls::ClientConnection;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

use super::trust::Tls;

/// Maximum bytes passed to rustls per write. rustls buffers whatever the kernel does not accept.
const RECORD_BYTES: usize = 16 * 1024;
const HANDSHAKE_TURNS: usize = 4;

/// One thread stands for thousands of devices, whose handshakes would not delay each other's messages. So only a few steps of handshakes
/// wait in the thread's task queue at a time.
async fn wait_for_turn() {
    thread_local!(static TURNS: Arc<Semaphore> = Arc::new(Semaphore::new(HANDSHAKE_TURNS)));
    let _turn = TURNS.with(Arc::clone).acquire_owned().await;
    tokio::task::yield_now().await;
}

#[derive(Debug)]
pub struct Stream {
    tcp: TcpStream,
    /// Only the one task that polls the connection takes the lock.
    tls: Option<Box<Mutex<ClientConnection>>>,
}

impl Stream {
    pub fn plain(tcp: TcpStream) -> Self {
        Self { tcp, tls: None }
    }

    /// Performs the TLS handshake. Fails with `InvalidData` if the peer's certificate is rejected or the peer does not speak TLS.
    pub async fn secure(tcp: TcpStream, tls: &Tls) -> io::Result<Self> {
        wait_for_turn().await;
        let connection = ClientConnection::new(tls.config.clone(), tls.name.clone()).map_err(io::Error::other)?;
        let stream = Self { tcp, tls: Some(Box::new(Mutex::new(connection))) };
        while let Some(tls) = &stream.tls {
            flush(&stream.tcp, &mut lock(tls))?;
            if stream.has_pending_writes() {
                stream.tcp.writable().await?;
            } else if lock(tls).is_handshaking() {
                stream.tcp.readable().await?;
                wait_for_turn().await;
                match stream.read_tls() {
                    // A closed socket stays readable, so the loop would never yield, not even to a timeout.
                    Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                    Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                    _ => {}
                }
            } else {
                break;
            }
        }
        Ok(stream)
    }

    /// Whether `try_write` accepted bytes that the kernel has not. If so, the caller must write again once writable, even with no data.
    pub(crate) fn has_pending_writes(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| lock(tls).wants_write())
    }
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        self.tcp.ready(interest).await
    }
    pub async fn readable(&self) -> io::Result<()> {
        self.tcp.readable().await
    }
    pub async fn writable(&self) -> io::Result<()> {
        self.tcp.writable().await
    }
    pub(crate) fn poll_readable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_read_ready(context)
    }
    pub(crate) fn poll_writable(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.tcp.poll_write_ready(context)
    }

    /// Reads the available data without blocking. Returns 0 at the end of the stream.
    pub fn try_read_buf(&self, buffer: &mut BytesMut) -> io::Result<usize> {
        let Some(tls) = &self.tls else {
            return read_once(&self.tcp, buffer.capacity() - buffer.len(), || self.tcp.try_read_buf(buffer));
        };
        loop {
            let before = buffer.len();
            let mut chunk = [0; 4096];
            let end = loop {
                match lock(tls).reader().read(&mut chunk) {
                    Ok(0) => break true,
                    Ok(count) => buffer.extend_from_slice(&chunk[..count]),
                    Err(error) if error.kind() == ErrorKind::WouldBlock => break false,
                    Err(error) => return Err(error),
                }
            };
            if end || buffer.len() > before {
                return Ok(buffer.len() - before);
            }
            if self.read_tls()? == 0 {
                return Ok(0);
            }
        }
    }

    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &self.tls else { return self.tcp.try_write(bytes) };
        let mut tls = lock(tls);
        flush(&self.tcp, &mut tls)?;
        if tls.wants_write() {
            return Err(ErrorKind::WouldBlock.into());
        }
        let count = tls.writer().write(&bytes[..bytes.len().min(RECORD_BYTES)])?;
        flush(&self.tcp, &mut tls)?;
        Ok(count)
    }

    /// Writes as much of `out` as the kernel accepts, and removes it from `out`.
    pub(crate) fn send_available(&self, out: &mut BytesMut) -> io::Result<()> {
        while !out.is_empty() || self.has_pending_writes() {
            match self.try_write(out) {
                Ok(sent) => out.advance(sent),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Reads once from the socket into rustls. Returns 0 at the end of the stream, or `WouldBlock` if there is no data.
    fn read_tls(&self) -> io::Result<usize> {
        let Some(tls) = &self.tls else { return Ok(0) };
        let mut tls = lock(tls);
        let count = tls.read_tls(&mut NonBlocking(&self.tcp))?;
        let processed = tls.process_new_packets();
        // Flush even after an error, so that the TLS alert is sent.
        flush(&self.tcp, &mut tls)?;
        processed.map_err(|error| io::Error::new(ErrorKind::InvalidData, error))?;
        Ok(count)
    }
}

fn lock(tls: &Mutex<ClientConnection>) -> MutexGuard<'_, ClientConnection> {
    tls.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Calls `read`, which has room for `capacity` bytes. A shorter read has drained the socket, so its readiness is cleared, as Tokio does
/// in `poll_read`. Otherwise every message would cost a second system call, which finds nothing.
fn read_once(tcp: &TcpStream, capacity: usize, read: impl FnOnce() -> io::Result<usize>) -> io::Result<usize> {
    let mut count = 0;
    let result = tcp.try_io(Interest::READABLE, || {
        count = read()?;
        if (1..capacity).contains(&count) { Err(ErrorKind::WouldBlock.into()) } else { Ok(count) }
    });
    if count > 0 { Ok(count) } else { result }
}

/// Writes as many buffered TLS bytes as the kernel accepts.
fn flush(tcp: &TcpStream, tls: &mut ClientConnection) -> io::Result<()> {
    while tls.wants_write() {
        match tls.write_tls(&mut NonBlocking(tcp)) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Adapts the socket to the `Read` and `Write` traits that rustls needs.
struct NonBlocking<'a>(&'a TcpStream);

impl Read for NonBlocking<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        read_once(self.0, buffer.len(), || self.0.try_read(buffer))
    }
}

impl Write for NonBlocking<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let stream = self.get_mut();
        let Some(tls) = &stream.tls else { return Pin::new(&mut stream.tcp).poll_read(context, buffer) };
        loop {
            match lock(tls).reader().read(buffer.initialize_unfilled()) {
                Ok(count) => {
                    buffer.advance(count);
                    return Poll::Ready(Ok(()));
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Poll::Ready(Err(error)),
            }
            match stream.read_tls() {
                Ok(0) => return Poll::Ready(Ok(())),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => ready!(stream.tcp.poll_read_ready(context))?,
                Err(error) => return Poll::Ready(Err(error)),
            }
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        loop {
            match self.try_write(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => ready!(self.tcp.poll_write_ready(context))?,
                written => return Poll::Ready(written),
            }
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while let Some(tls) = &self.tls {
            flush(&self.tcp, &mut lock(tls))?;
            if !lock(tls).wants_write() {
                break;
            }
            ready!(self.tcp.poll_write_ready(context))?;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let stream = self.get_mut();
        if let Some(tls) = &stream.tls {
            lock(tls).send_close_notify();
        }
        ready!(Pin::new(&mut *stream).poll_flush(context))?;
        Pin::new(&mut stream.tcp).poll_shutdown(context)
    }
}
