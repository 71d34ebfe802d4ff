//! A transport on which one node suffers packet loss, delay, a size limit or a slow runtime, as TCP would present them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use cluster::link::{Credentials, Lane, SimTransport, Transport, Trust};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

const PACKET_BYTES: usize = 1_448;
const PIPE_BYTES: usize = 64 << 10;
const RETRANSMISSION_MS: u64 = 200;
const NEVER_MS: u64 = 3_600_000;

#[derive(Debug)]
pub struct NetworkFault {
    pub node: NodeId,
    loss: f64,
    delay_ms: u64,
    packet_bytes_max: usize,
    /// Delays the chat lane only, like a starved main runtime.
    pub slowness_ms: u64,
    random: StdRng,
}

impl NetworkFault {
    /// Draws one fault that users would notice, and adds milder ones by chance.
    pub fn draw(seed: u64, nodes: &[NodeId]) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let mut severity =
            |kind| if seed % 4 == kind { random.random_range(0.5..1.0) } else { random.random_range(-0.5..0.25f64).max(0.0) };
        Self {
            loss: severity(0) * 0.5,
            delay_ms: (severity(1) * 1_200.0) as u64,
            packet_bytes_max: PACKET_BYTES - (severity(2) * 400.0) as usize,
            slowness_ms: (severity(3) * 3_000.0) as u64,
            node: nodes[random.random_range(0..nodes.len())],
            random,
        }
    }

    /// How long a write takes to arrive, with its retransmissions.
    fn transit_ms(&mut self, bytes: usize, lane: Lane) -> u64 {
        let mut attempts_max = 0;
        for _ in 0..bytes.div_ceil(PACKET_BYTES) {
            attempts_max = attempts_max.max((0..10).take_while(|_| self.random.random_bool(self.loss)).count());
        }
        let is_too_large = bytes.min(PACKET_BYTES) > self.packet_bytes_max;
        let blocked_ms = if is_too_large { NEVER_MS } else { RETRANSMISSION_MS * ((1 << attempts_max) - 1) };
        blocked_ms + self.delay_ms + if lane == Lane::Chat { self.slowness_ms } else { 0 }
    }
}

pub type SharedNetworkFault = Arc<Mutex<Option<NetworkFault>>>;

pub struct FaultyTransport {
    pub inner: SimTransport,
    pub local: NodeId,
    pub fault: SharedNetworkFault,
}

impl FaultyTransport {
    /// Copies one direction of a connection in order.
    fn forward(&self, peer: NodeId, lane: Lane, mut read: ReadHalf<DuplexStream>, mut write: WriteHalf<DuplexStream>) {
        let ends = [self.local, peer];
        let fault = self.fault.clone();
        let (in_transit, mut arrivals) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            let mut bytes = Vec::with_capacity(PIPE_BYTES);
            while let Ok(count @ 1..) = read.read_buf(&mut bytes).await {
                let transit_ms = fault.lock().as_mut().filter(|sick| ends.contains(&sick.node)).map(|sick| sick.transit_ms(count, lane));
                let delay = Duration::from_millis(transit_ms.unwrap_or(0));
                _ = in_transit.send((Instant::now() + delay, bytes.clone()));
                bytes.clear();
            }
        });
        tokio::spawn(async move {
            while let Some((at, bytes)) = arrivals.recv().await {
                if at > Instant::now() {
                    sleep_until(at).await;
                }
                _ = write.write_all(&bytes).await;
            }
            _ = write.shutdown().await;
        });
    }
}

impl Transport for FaultyTransport {
    type Stream = DuplexStream;
    type Incoming = <SimTransport as Transport>::Incoming;

    async fn dial(&self, to: NodeId, address: &str, lane: Lane) -> io::Result<DuplexStream> {
        let (far_read, far_write) = tokio::io::split(self.inner.dial(to, address, lane).await?);
        let (stream, near) = tokio::io::duplex(PIPE_BYTES);
        let (near_read, near_write) = tokio::io::split(near);
        self.forward(to, lane, near_read, far_write);
        self.forward(to, lane, far_read, near_write);
        Ok(stream)
    }

    async fn dial_bootstrap(&self, address: &str, authority: [u8; 32]) -> io::Result<DuplexStream> {
        self.inner.dial_bootstrap(address, authority).await
    }

    async fn resolve(&self, name: &str) -> io::Result<Vec<String>> {
        self.inner.resolve(name).await
    }

    async fn accept(&self) -> io::Result<Self::Incoming> {
        self.inner.accept().await
    }

    fn set_identity(&self, node: NodeId, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()> {
        self.inner.set_identity(node, credentials, trust)
    }

    fn replace(&self, credentials: &Credentials) -> io::Result<()> {
        self.inner.replace(credentials)
    }
}
