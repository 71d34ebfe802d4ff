//! TLS clients that trust the test certificate.

use std::net::TcpStream;
use std::sync::Arc;

use rustls::crypto::aws_lc_rs;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use rustls_pki_types::CertificateDer;

use super::edge::TestEdge;
use super::ws_client::{Client, TIMEOUT, UPGRADE, request};

pub fn client(trusted: &CertificateDer<'static>) -> ClientConnection {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.clone()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap()).unwrap()
}

pub fn connect(edge: &TestEdge, trusted: &CertificateDer<'static>) -> Client<StreamOwned<ClientConnection, TcpStream>> {
    let socket = TcpStream::connect(edge.address).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut client = Client::from_stream(StreamOwned::new(client(trusted), socket));
    client.write(request(edge.address, "/v1/ws", &UPGRADE).as_bytes());
    assert!(client.read_head().starts_with("HTTP/1.1 101 "));
    client
}
