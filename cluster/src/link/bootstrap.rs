//! Bootstrap requests: a peer that is not authenticated as a member gets one request and one response, on a dedicated connection.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::codec::{Decoder, encode};
use super::frame::{Frame, Refusal, ResponseBody};
use super::listener::LinkHandler;
use super::transport::Transport;

/// Kept small because the sender is unauthenticated.
const REQUEST_BYTES_MAX: usize = 16 << 10;
const RESPONSE_BYTES_MAX: usize = 64 << 10;
const IO_TIMEOUT: Duration = Duration::from_secs(5);
/// Allows time for the cluster to elect a leader first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A request from an unauthenticated peer, and the channel for its response.
pub struct BootstrapRequest {
    pub body: Bytes,
    pub response: oneshot::Sender<Bytes>,
}

/// Errors: the address is unreachable, the node is not certified by `authority`, or it rejects the request or times out.
pub(crate) async fn send_bootstrap_request<T: Transport>(
    transport: &T,
    address: &str,
    authority: [u8; 32],
    body: Bytes,
) -> io::Result<Bytes> {
    let exchange = async {
        let mut stream = transport.dial_bootstrap(address, authority).await?;
        let timeout_ms = RESPONSE_TIMEOUT.as_millis() as u32;
        write_frame(&mut stream, &Frame::Request { id: 1, table: 0, timeout_ms, body }).await?;
        match read_frame(&mut stream, RESPONSE_BYTES_MAX).await? {
            Frame::Response { response: ResponseBody::Done(body), .. } => Ok(body),
            _ => Err(io::Error::new(io::ErrorKind::PermissionDenied, "the peer rejected the connection")),
        }
    };
    timeout(IO_TIMEOUT + RESPONSE_TIMEOUT, exchange).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

pub(super) async fn serve<S: AsyncRead + AsyncWrite + Unpin>(mut stream: S, handler: &dyn LinkHandler) -> io::Result<()> {
    let request =
        timeout(IO_TIMEOUT, read_frame(&mut stream, REQUEST_BYTES_MAX)).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?;
    let Frame::Request { id, body, .. } = request else { return Err(io::ErrorKind::InvalidData.into()) };
    let (responder, response_rx) = oneshot::channel();
    handler.on_bootstrap(BootstrapRequest { body, response: responder });
    let response = match timeout(RESPONSE_TIMEOUT, response_rx).await {
        Ok(Ok(body)) => ResponseBody::Done(body),
        Ok(Err(_)) => ResponseBody::Refused(Refusal::NotMember),
        Err(_) => ResponseBody::Refused(Refusal::Gone),
    };
    timeout(IO_TIMEOUT, write_frame(&mut stream, &Frame::Response { id, table: 0, response })).await.unwrap_or(Ok(()))
}

async fn write_frame<S: AsyncWrite + Unpin>(stream: &mut S, frame: &Frame) -> io::Result<()> {
    let mut bytes = Vec::new();
    encode(frame, &mut bytes);
    stream.write_all(&bytes).await?;
    stream.flush().await
}

async fn read_frame<S: AsyncRead + Unpin>(stream: &mut S, bytes_max: usize) -> io::Result<Frame> {
    let mut decoder = Decoder::default();
    let mut bytes = vec![0; 4 << 10];
    let mut total_bytes = 0;
    loop {
        if let Some(frame) = decoder.next_frame().map_err(io::Error::other)? {
            return Ok(frame);
        }
        match stream.read(&mut bytes).await? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count if total_bytes + count > bytes_max => {
                return Err(io::Error::other(format!("more than {} bytes", bytes_max.max(total_bytes))));
            }
            count => {
                total_bytes += count;
                decoder.push(&bytes[..count]);
            }
        }
    }
}
