//! A canary's WebSocket connection to one of this node's I/O workers. It uses the ordinary client protocol.

use std::net::{IpAddr, Ipv4Addr};

use fastwebsockets::{Frame, OpCode, Payload, Role, WebSocketRead, WebSocketWrite, after_handshake_split};
use hubbub_edge::IoWorkers;
use schema::wire::Format;
use schema::{ClientEvent, ServerEvent};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// When this many received events are queued, the socket is no longer read.
const QUEUED_EVENTS_MAX: usize = 64;

pub struct Connection {
    write: WebSocketWrite<OwnedWriteHalf>,
    events: mpsc::Receiver<ServerEvent>,
}

impl Connection {
    /// Fails if no socket can be opened or the node's connection limit is reached.
    pub async fn open(workers: &IoWorkers) -> anyhow::Result<Self> {
        let local = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let listener = TcpListener::bind((local, 0)).await?;
        let client = TcpStream::connect(listener.local_addr()?).await?;
        let (server, from) = listener.accept().await?;
        anyhow::ensure!(from == client.local_addr()?, "unexpected connection on the canary's port");
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        anyhow::ensure!(workers.adopt(server.into_std()?, Format::Json, local), "the connection limit for this address is reached");
        let (read, write) = client.into_split();
        let (read, write) = after_handshake_split(read, write, Role::Client);
        let (events_tx, events) = mpsc::channel(QUEUED_EVENTS_MAX);
        features::task::spawn(read_events(read, events_tx));
        Ok(Self { write, events })
    }

    pub async fn send(&mut self, event: &ClientEvent) -> anyhow::Result<()> {
        let text = Format::Json.encode(event);
        Ok(self.write.write_frame(Frame::text(Payload::Owned(text.into()))).await?)
    }
    /// Returns `None` once the connection has closed.
    pub async fn recv(&mut self) -> Option<ServerEvent> {
        self.events.recv().await
    }

    /// Discards events until `find` accepts one. Fails if the connection ends first.
    pub async fn wait_for<T>(&mut self, find: impl Fn(ServerEvent) -> Option<T>) -> anyhow::Result<T> {
        while let Some(event) = self.recv().await {
            if let Some(found) = find(event) {
                return Ok(found);
            }
        }
        anyhow::bail!("the connection closed")
    }

    /// Sends a normal close frame, so that the node does not count a broken connection.
    pub async fn close(mut self) {
        _ = self.write.write_frame(Frame::close(1000, b"")).await;
    }
}

async fn read_events(mut read: WebSocketRead<OwnedReadHalf>, events_tx: mpsc::Sender<ServerEvent>) {
    read.set_auto_close(false);
    read.set_auto_pong(false);
    // No automatic reply is needed, because nodes send no pings.
    let ignore_reply = async |_: Frame<'_>| Ok::<(), std::io::Error>(());
    while let Ok(frame) = read.read_frame(&mut |frame| ignore_reply(frame)).await {
        if frame.opcode == OpCode::Close {
            return;
        }
        // The canary ignores events that only a newer release knows.
        let Ok(event) = ServerEvent::from_json(&frame.payload) else { continue };
        if events_tx.send(event).await.is_err() {
            return;
        }
    }
}
