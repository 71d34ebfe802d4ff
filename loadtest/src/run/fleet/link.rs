//! The transport between a coordinator and a worker: length-prefixed MessagePack messages, on TCP after a handshake.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use schema::wire::{from_msgpack, to_msgpack};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::run::clock::unix_us;

/// A job is large because it holds the tokens of a worker's accounts. Unauthenticated peers get the smaller handshake limit.
const MESSAGE_BYTES_MAX: u32 = 1 << 30;
const HANDSHAKE_BYTES_MAX: u32 = 4096;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The TCP keepalive idle time and probe interval, which detect a machine that has disappeared.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// A worker's first message. `program` must match the coordinator's, because the protocol may differ between versions.
#[derive(Debug, Serialize, Deserialize)]
struct HandshakeRequest {
    program: String,
    key: String,
}

#[derive(Debug, Serialize, Deserialize)]
enum HandshakeResponse {
    /// The worker is accepted. `unix_us` is the coordinator's clock, as Unix time in microseconds.
    Welcome { unix_us: u64 },
    #[serde(rename = "Unwelcome")]
    Rejected(String),
}

pub struct Link {
    pub reader: OwnedReadHalf,
    pub writer: OwnedWriteHalf,
}

fn program() -> String {
    format!("hubbub-bench {}", env!("CARGO_PKG_VERSION"))
}

impl Link {
    fn new(stream: TcpStream) -> Result<Self> {
        stream.set_nodelay(true)?;
        let keepalive = socket2::TcpKeepalive::new().with_time(KEEPALIVE_INTERVAL).with_interval(KEEPALIVE_INTERVAL).with_retries(3);
        socket2::SockRef::from(&stream).set_tcp_keepalive(&keepalive)?;
        let (reader, writer) = stream.into_split();
        Ok(Self { reader, writer })
    }

    /// Connects as a worker. Also returns how far the coordinator's clock is ahead of the local one, in microseconds.
    pub async fn join(coordinator: SocketAddr, key: &str) -> Result<(Self, i64)> {
        let stream =
            TcpStream::connect(coordinator).await.with_context(|| format!("cannot connect to the coordinator at {coordinator}"))?;
        let mut link = Self::new(stream)?;
        let sent_us = unix_us();
        let request = HandshakeRequest { program: program(), key: key.to_owned() };
        send(&mut link.writer, &request).await?;
        let response = timeout(HANDSHAKE_TIMEOUT, receive::<HandshakeResponse>(&mut link.reader, HANDSHAKE_BYTES_MAX)).await;
        let response = response.ok().transpose()?.flatten();
        match response.with_context(|| format!("{coordinator} is not a hubbub-bench coordinator"))? {
            HandshakeResponse::Welcome { unix_us: remote_us } => Ok((link, clock_offset_us(sent_us, remote_us, unix_us()))),
            HandshakeResponse::Rejected(reason) => bail!("the coordinator at {coordinator} rejected this worker: {reason}"),
        }
    }

    /// Performs the coordinator's side of the handshake. Fails if the peer is not a worker of this run.
    pub async fn accept(stream: TcpStream, key: &str) -> Result<Self> {
        let mut link = Self::new(stream)?;
        let request = timeout(HANDSHAKE_TIMEOUT, receive::<HandshakeRequest>(&mut link.reader, HANDSHAKE_BYTES_MAX)).await??;
        let request = request.context("the connection closed")?;
        let rejection = if request.program != program() {
            Some(format!("the worker runs {}, the coordinator {}", request.program, program()))
        } else if request.key != key {
            Some("--key does not match the coordinator's key".to_owned())
        } else {
            None
        };
        if let Some(reason) = rejection {
            send(&mut link.writer, &HandshakeResponse::Rejected(reason.clone())).await?;
            bail!(reason);
        }
        send(&mut link.writer, &HandshakeResponse::Welcome { unix_us: unix_us() }).await?;
        Ok(link)
    }
}

/// Estimates the offset from one round trip. An offset within the round-trip time counts as zero, so local workers share one clock.
fn clock_offset_us(sent_us: u64, remote_us: u64, received_us: u64) -> i64 {
    let round_trip_us = received_us.saturating_sub(sent_us);
    let midpoint_us = sent_us.midpoint(received_us);
    let offset_us = remote_us.cast_signed() - midpoint_us.cast_signed();
    if offset_us.unsigned_abs() <= round_trip_us { 0 } else { offset_us }
}

pub async fn send<T: Serialize>(writer: &mut (impl AsyncWrite + Unpin), message: &T) -> Result<()> {
    let body = to_msgpack(message);
    writer.write_u32(u32::try_from(body.len())?).await?;
    Ok(writer.write_all(&body).await?)
}

/// Sends a channel's messages until it closes.
pub async fn send_all<T: Serialize>(mut messages: mpsc::Receiver<T>, mut writer: impl AsyncWrite + Unpin) -> Result<()> {
    while let Some(message) = messages.recv().await {
        send(&mut writer, &message).await?;
    }
    Ok(())
}

/// Passes a connection's messages to a channel until either closes.
pub(crate) async fn receive_all<T: DeserializeOwned>(mut reader: impl AsyncRead + Unpin, messages: mpsc::Sender<T>) -> Result<()> {
    loop {
        let Some(message) = receive_message(&mut reader).await? else { return Ok(()) };
        if messages.send(message).await.is_err() {
            return Ok(());
        }
    }
}

/// Returns `None` if the connection has closed.
pub(crate) async fn receive_message<T: DeserializeOwned>(reader: &mut (impl AsyncRead + Unpin)) -> Result<Option<T>> {
    receive(reader, MESSAGE_BYTES_MAX).await
}

async fn receive<T: DeserializeOwned>(reader: &mut (impl AsyncRead + Unpin), bytes_max: u32) -> Result<Option<T>> {
    let Ok(length) = reader.read_u32().await else { return Ok(None) };
    ensure!(length <= bytes_max, "a message of {length} bytes exceeds the limit of {bytes_max}");
    let mut body = vec![0; length as usize];
    if reader.read_exact(&mut body).await.is_err() {
        return Ok(None);
    }
    from_msgpack(&body).map(Some).map_err(|error| anyhow::anyhow!("cannot decode the message: {}", error.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn handshake(key: &str) -> (Result<(Link, i64)>, Result<Link>) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let accept = async { Link::accept(listener.accept().await.unwrap().0, "the key").await };
        tokio::join!(Link::join(address, key), accept)
    }

    #[tokio::test]
    async fn worker_with_the_wrong_key_is_rejected_with_a_reason() {
        let (joined, accepted) = handshake("the key").await;
        assert!(accepted.is_ok() && joined.unwrap().1 == 0);
        let (joined, accepted) = handshake("another").await;
        let reason = joined.err().unwrap().to_string();
        assert!(reason.ends_with("rejected this worker: --key does not match the coordinator's key"), "{reason}");
        assert!(accepted.is_err());
    }

    #[test]
    fn clock_offset_within_the_round_trip_time_is_zero() {
        assert_eq!(clock_offset_us(1_000, 1_900, 2_000), 0);
        assert_eq!(clock_offset_us(1_000, 501_500, 2_000), 500_000);
        assert_eq!(clock_offset_us(900_000, 100_100, 900_200), -800_000);
    }
}
