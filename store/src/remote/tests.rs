//! The server disconnects unauthenticated clients and protocol violators, without affecting other nodes.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use schema::SlotId;
use schema::level::{Capability, OUTDATED_NODE};
use schema::limits::BLOCK_BYTES_MAX;
use schema::record::Table;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use uuid::Uuid;

use super::frame::{Call, Expected, Frame, Refusal, Response, RowKey, RowWrite, VersionRange};
use super::handshake::{client_handshake, write_frame};
use super::secret::nonce;
use super::{Decoder, Secret, Server, ServerConfig};
use crate::SimStore;

fn secret() -> Secret {
    Secret::new(&[1; 32]).unwrap()
}

async fn serve(store: Arc<SimStore>, change: impl FnOnce(&mut ServerConfig)) -> Server {
    let mut config = ServerConfig::new(secret());
    change(&mut config);
    Server::start(TcpListener::bind("127.0.0.1:0").await.unwrap(), store, config).unwrap()
}

/// A client that sends hand-built frames.
struct RawClient {
    stream: TcpStream,
    decoder: Decoder,
}

impl RawClient {
    async fn connect(server: &Server) -> Self {
        Self { stream: TcpStream::connect(server.address()).await.unwrap(), decoder: Decoder::default() }
    }
    async fn authenticated(server: &Server) -> Self {
        let mut raw = Self::connect(server).await;
        raw.decoder = client_handshake(&mut raw.stream, &secret()).await.unwrap().1;
        raw
    }
    async fn send(&mut self, frame: Frame) {
        // The server may have disconnected already, which the next read shows.
        let _ = write_frame(&mut self.stream, &frame).await;
    }
    async fn request(&mut self, id: u64, call: Call) {
        self.send(Frame::Request { id, timeout_ms: 10_000, call }).await;
    }
    /// Returns `None` if the server disconnected.
    async fn receive(&mut self) -> Option<Frame> {
        let mut bytes = [0; 4096];
        loop {
            if let Some(frame) = self.decoder.frame().unwrap() {
                return Some(frame);
            }
            match self.stream.read(&mut bytes).await {
                Ok(count @ 1..) => self.decoder.push(&bytes[..count]),
                Ok(0) => return None,
                Err(error) if error.kind() == io::ErrorKind::ConnectionReset => return None,
                Err(error) => panic!("{error}"),
            }
        }
    }
}

fn get() -> Call {
    Call::Get { key: RowKey { table: Table::Users as u8, partition: Bytes::new(), sort: Bytes::new() } }
}

#[tokio::test]
async fn a_client_without_the_secret_is_rejected() {
    let server = serve(Arc::default(), |_| {}).await;
    let mut raw = RawClient::connect(&server).await;
    raw.send(Frame::Hello { versions: VersionRange::SUPPORTED, nonce: nonce().unwrap() }).await;
    let Some(Frame::Challenge { proof, .. }) = raw.receive().await else { panic!("no challenge") };
    // A reflected proof must be rejected.
    raw.send(Frame::Proof { proof }).await;
    assert_eq!(raw.receive().await, Some(Frame::Refused { reason: Refusal::Secret }));
    assert_eq!(raw.receive().await, None);
}

#[tokio::test]
async fn only_the_previous_release_connects_and_only_until_the_feature_level_rises() {
    let store = Arc::<crate::SimStore>::default();
    let server = serve(store.clone(), |_| {}).await;
    let hello = async |newest| {
        let mut raw = RawClient::connect(&server).await;
        raw.send(Frame::Hello { versions: VersionRange { oldest: 1, newest }, nonce: nonce().unwrap() }).await;
        raw.receive().await
    };
    let refused = Some(Frame::Refused { reason: Refusal::Version });
    assert_eq!([hello(1).await, hello(4).await], [refused.clone(), refused.clone()]);
    crate::level::raise(&*store, Capability::PREVIOUS.level()).await.unwrap();
    assert!(matches!(hello(5).await, Some(Frame::Challenge { version: 5, .. })));
    crate::level::raise(&*store, Capability::CURRENT.level()).await.unwrap();
    assert_eq!(hello(5).await, refused);
}

/// A listener with one waiting node, whose newest protocol version is `newest`.
async fn listener_with_node(newest: u16) -> (TcpListener, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    write_frame(&mut stream, &Frame::Hello { versions: VersionRange { oldest: 1, newest }, nonce: nonce().unwrap() }).await.unwrap();
    (listener, stream)
}

#[tokio::test]
async fn a_store_is_not_served_while_a_node_of_its_outdated_level_connects() {
    let store = crate::SimStore::default();
    let check = async |newest| {
        let (listener, _node) = listener_with_node(newest).await;
        super::check_after_opening(&store, &listener, &super::Acceptor::default()).await
    };
    crate::level::raise(&store, schema::level::FeatureLevel(3)).await.unwrap();
    assert_eq!(check(4).await, Err(crate::Error::Unusable(OUTDATED_NODE.into())));
    assert_eq!(check(VersionRange::SUPPORTED.newest).await, Ok(()));
    // One forgotten node must not stop the store of an upgraded cluster.
    crate::level::raise(&store, Capability::PREVIOUS.level()).await.unwrap();
    assert_eq!(check(4).await, Ok(()));
}

#[tokio::test]
async fn old_data_is_not_converted_while_an_outdated_node_connects() {
    let folder = tempfile::tempdir().unwrap();
    let check = async |newest| {
        let (listener, _node) = listener_with_node(newest).await;
        super::check_before_opening(folder.path(), &listener, &super::Acceptor::default()).await
    };
    // A database without a journal log, as release 0.2.0 left it.
    std::fs::create_dir(folder.path().join("db")).unwrap();
    assert_eq!(check(2).await, Err(crate::Error::Unusable(OUTDATED_NODE.into())));
    assert_eq!(check(5).await, Ok(()));
    std::fs::create_dir(folder.path().join("journal")).unwrap();
    assert_eq!(check(2).await, Ok(()));
}

#[tokio::test]
async fn a_call_before_the_handshake_closes_the_connection() {
    let server = serve(Arc::default(), |_| {}).await;
    let mut raw = RawClient::connect(&server).await;
    raw.request(1, get()).await;
    assert_eq!(raw.receive().await, None);
}

#[tokio::test]
async fn an_incompatible_version_is_rejected() {
    let server = serve(Arc::default(), |_| {}).await;
    let mut raw = RawClient::connect(&server).await;
    raw.send(Frame::Hello { versions: VersionRange { oldest: 900, newest: 901 }, nonce: nonce().unwrap() }).await;
    assert_eq!(raw.receive().await, Some(Frame::Refused { reason: Refusal::Version }));
}

#[tokio::test]
async fn connection_limit_rejects_nodes_until_one_disconnects() {
    let server = serve(Arc::default(), |config| config.nodes_max = 1).await;
    let first = RawClient::authenticated(&server).await;
    let mut second = RawClient::connect(&server).await;
    assert!(client_handshake(&mut second.stream, &secret()).await.is_err());
    drop(first);
    while client_handshake(&mut RawClient::connect(&server).await.stream, &secret()).await.is_err() {}
}

#[tokio::test]
async fn a_node_that_exceeds_its_window_is_disconnected() {
    let store = Arc::new(SimStore::default());
    store.stall_reads(true);
    let server = serve(store, |config| config.calls_max = 2).await;
    let mut raw = RawClient::authenticated(&server).await;
    for id in 0..2 {
        raw.request(id, get()).await;
    }
    raw.send(Frame::Ping {}).await;
    assert_eq!(raw.receive().await, Some(Frame::Pong {}));
    raw.request(2, get()).await;
    assert_eq!(raw.receive().await, None);
}

#[tokio::test]
async fn invalid_calls_disconnect_only_their_sender() {
    let server = serve(Arc::default(), |_| {}).await;
    let mut other = RawClient::authenticated(&server).await;
    let (slot, batch, value) = (SlotId(1), Uuid::nil(), Bytes::new());
    let key = |table: u8| RowKey { table, partition: Bytes::new(), sort: Bytes::new() };
    let long = RowKey { partition: Bytes::from(vec![0; crate::op::KEY_BYTES_MAX + 1]), ..key(Table::Members as u8) };
    let expect = Expected::Any;
    let write = |key| Call::PutMany { writes: vec![RowWrite { key, stamp: 1, value: None }] };
    for call in [
        Call::Fence { slot, epoch: 0 },
        Call::Append { slot, epoch: 1, head: 0, batch, block: Bytes::from(vec![0; BLOCK_BYTES_MAX + 1]) },
        Call::Put { key: key(Table::Members as u8), value: value.clone(), expect },
        Call::PutMax { key: key(Table::Users as u8), value, stamp: 1 },
        Call::Delete { key: key(Table::Markers as u8) },
        write(key(Table::Users as u8)),
        write(key(Table::Markers as u8)),
        write(key(200)),
        write(long),
        Call::Get { key: key(0) },
    ] {
        let mut raw = RawClient::authenticated(&server).await;
        let description = format!("{call:?}");
        raw.request(1, call).await;
        assert_eq!(raw.receive().await, None, "{description:.100}");
        other.request(1, get()).await;
        assert_eq!(other.receive().await, Some(Frame::Response { id: 1, response: Response::Row { row: None } }));
    }
}

#[tokio::test]
async fn a_silent_node_is_disconnected() {
    let server = serve(Arc::default(), |config| config.silence = std::time::Duration::from_millis(100)).await;
    let mut raw = RawClient::authenticated(&server).await;
    assert_eq!(raw.receive().await, None);
}
