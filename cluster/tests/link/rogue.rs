//! Tests non-members and impersonators. None of their traffic may reach the handler, and a member must still be able to connect.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use cluster::NodeId;
use cluster::link::{Authority, Credentials, DialTarget, Frame, Hello, Lane, Peer, TcpTransport, Transport, VersionRange, encode};
use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, KeyUsagePurpose};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::link::conformance::{lenient_limits, wait_until_up};
use crate::link::fixture::{A, B, EventLog, any_port, listen};

struct TestListener {
    authority: Authority,
    address: String,
    events: EventLog,
    _listener: cluster::link::Listener,
}

async fn start_listener() -> TestListener {
    let authority = Authority::generate().unwrap();
    let b = Arc::new(TcpTransport::bind(any_port(), &authority.issue(B).unwrap(), Arc::new(|_, _| true)).await.unwrap());
    let (listener, events) = listen(&b, B, lenient_limits());
    TestListener { authority, address: b.address().unwrap().to_string(), events, _listener: listener }
}

impl TestListener {
    async fn transport(&self, credentials: &Credentials) -> TcpTransport {
        TcpTransport::bind(any_port(), credentials, Arc::new(|_, _| true)).await.unwrap()
    }

    /// Asserts that no peer was admitted and that a member can still connect.
    async fn assert_unaffected(mut self) {
        assert!(self.events.drain().is_empty(), "a rogue peer reached the handler");
        let a = Arc::new(self.transport(&self.authority.issue(A).unwrap()).await);
        let peer = Peer::dial(
            a,
            DialTarget { local_node: A, remote_node: B, address: self.address.clone(), lane: Lane::Cluster },
            lenient_limits(),
        );
        wait_until_up(&peer).await;
        assert_eq!(self.events.expect_connected().await.node, A);
    }
}

fn hello(node: NodeId) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&Frame::Hello(Hello { versions: VersionRange::SUPPORTED, node, lane: Lane::Cluster, session: 1 }), &mut bytes);
    bytes
}

async fn read_until_closed(stream: &mut (impl AsyncRead + Unpin)) {
    let _ = stream.read_to_end(&mut Vec::new()).await;
}

#[tokio::test]
async fn plaintext_connection_is_rejected() {
    let server = start_listener().await;
    let mut stream = TcpStream::connect(&server.address).await.unwrap();
    stream.write_all(&hello(A)).await.unwrap();
    read_until_closed(&mut stream).await;
    server.assert_unaffected().await;
}

#[tokio::test]
async fn expired_certificate_is_rejected() {
    let server = start_listener().await;
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::new(vec!["node-1.hubbub.internal".into()]).unwrap();
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let (before, after) = (SystemTime::now() - Duration::from_secs(86_400), SystemTime::now() - Duration::from_secs(60));
    let authority_key = KeyPair::from_pem(&server.authority.key_pem()).unwrap();
    let issuer = Issuer::from_ca_cert_pem(server.authority.certificate_pem(), authority_key).unwrap();
    // As a control, the same certificate with a later expiry is accepted.
    for (expiry, is_accepted) in [(SystemTime::now() + Duration::from_secs(3_600), true), (after, false)] {
        (params.not_before, params.not_after) = (before.into(), expiry.into());
        let certificate = params.clone().signed_by(&key, &issuer).unwrap().pem();
        let credentials = Credentials::from_pem(&certificate, &key.serialize_pem(), server.authority.certificate_pem()).unwrap();
        let mut stream = server.transport(&credentials).await.dial(B, &server.address, Lane::Chat).await.unwrap();
        let _ = stream.write_all(&hello(NodeId(99))).await;
        let mut received = Vec::new();
        let _ = stream.read_to_end(&mut received).await;
        // With a valid certificate, the peer at least receives a rejection of its claim to be node 99.
        assert_eq!(!received.is_empty(), is_accepted);
    }
    server.assert_unaffected().await;
}

#[tokio::test]
async fn valid_certificate_cannot_impersonate_another_node() {
    let server = start_listener().await;
    let mut stream =
        server.transport(&server.authority.issue(NodeId(3)).unwrap()).await.dial(B, &server.address, Lane::Chat).await.unwrap();
    stream.write_all(&hello(A)).await.unwrap();
    read_until_closed(&mut stream).await;
    server.assert_unaffected().await;
}

#[tokio::test]
async fn oversized_frame_closes_the_connection_before_it_is_buffered() {
    let mut server = start_listener().await;
    let mut stream =
        server.transport(&server.authority.issue(NodeId(3)).unwrap()).await.dial(B, &server.address, Lane::Chat).await.unwrap();
    stream.write_all(&hello(NodeId(3))).await.unwrap();
    assert_eq!(server.events.expect_connected().await.node, NodeId(3));
    stream.write_all(&[0xff; 4]).await.unwrap();
    read_until_closed(&mut stream).await;
    assert_eq!(server.events.expect_disconnected().await.node, NodeId(3));
    server.assert_unaffected().await;
}

#[tokio::test]
async fn replayed_handshake_is_rejected() {
    let mut server = start_listener().await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let a = server.transport(&server.authority.issue(A).unwrap()).await;
    let (proxy_address, server_address) = (proxy.local_addr().unwrap().to_string(), server.address.clone());
    let recorder = tokio::spawn(async move {
        let (client, upstream) = (proxy.accept().await.unwrap().0, TcpStream::connect(server_address).await.unwrap());
        let ((mut client_read, mut client_write), (mut upstream_read, mut upstream_write)) = (client.into_split(), upstream.into_split());
        tokio::spawn(async move { tokio::io::copy(&mut upstream_read, &mut client_write).await });
        let mut recorded = Vec::new();
        let mut bytes = [0; 4_096];
        while let Ok(count @ 1..) = client_read.read(&mut bytes).await {
            recorded.extend_from_slice(&bytes[..count]);
            upstream_write.write_all(&bytes[..count]).await.unwrap();
        }
        recorded
    });
    let mut stream = a.dial(B, &proxy_address, Lane::Chat).await.unwrap();
    stream.write_all(&hello(A)).await.unwrap();
    assert_eq!(server.events.expect_connected().await.node, A);
    stream.shutdown().await.unwrap();
    drop(stream);
    server.events.expect_disconnected().await;
    let recorded = recorder.await.unwrap();
    let mut replay = TcpStream::connect(&server.address).await.unwrap();
    replay.write_all(&recorded).await.unwrap();
    read_until_closed(&mut replay).await;
    server.assert_unaffected().await;
}
