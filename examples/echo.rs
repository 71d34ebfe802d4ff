//! A WebSocket echo server for RFC 6455 conformance suites. It uses the same listener, parser, writer and I/O workers as the server.
//!
//! Run it with `cargo run --example echo -- 127.0.0.1:9001`. The path is `/v1/ws`, and the message limit is 32 MiB.

use std::net::SocketAddr;
use std::sync::Arc;

use hubbub_config::limits::Limits;
use hubbub_edge::{IoWorkers, Listener, Origins, TrustedProxies, WorkerMode};
use tokio::net::TcpListener;

#[tokio::main(flavor = "current_thread")]
async fn main() -> std::io::Result<()> {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:0".to_owned());
    let address: SocketAddr = address.parse().map_err(std::io::Error::other)?;
    let limits = Limits {
        message_bytes_max: 32 << 20,
        fragments_max: 1_000_000,
        outbox_bytes_max: 128 << 20,
        outbox_frames_max: 100_000,
        ..Limits::default()
    };
    let workers = Arc::new(IoWorkers::prepare(&limits, 1)?.start_with_mode(WorkerMode::Echo, Arc::new(|_| {}))?);
    let listener = TcpListener::bind(address).await?;
    println!("ws://{}/v1/ws", listener.local_addr()?);
    Listener::new(workers, axum::Router::new(), Origins::default(), TrustedProxies::default(), None).serve(listener).await;
    Ok(())
}
