//! TCP with mutual TLS 1.3. Each end's certificate must come from the cluster's CA and match the one in the cluster state.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use rustls::server::{Accepted, Acceptor};
use rustls_pki_types::{CertificateDer, ServerName};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::{LazyConfigAcceptor, StartHandshake, TlsConnector, TlsStream};

use super::authority::{Credentials, fingerprint, node_name, parse_node_name};
use super::frame::Lane;
use super::tls::{self, BOOTSTRAP_ALPN, CLUSTER_ALPN, Tls};
use super::transport::{Incoming, Transport, Trust};
use crate::NodeId;

pub struct TcpTransport {
    /// `None` if this node accepts no connections.
    listener: Option<TcpListener>,
    identity: ArcSwapOption<TlsIdentity>,
}

struct TlsIdentity {
    tls: Tls,
    trust: Arc<Trust>,
}

pub struct TcpIncoming {
    stream: Option<TcpStream>,
    /// The peer's TLS ClientHello, once it has been read.
    client_hello: Option<(Accepted, TcpStream)>,
    identity: Arc<TlsIdentity>,
}

impl TcpTransport {
    /// Creates a transport that has no identity yet. Errors: the address cannot be bound.
    pub async fn listen(address: Option<SocketAddr>) -> io::Result<Self> {
        let listener = match address {
            Some(address) => Some(TcpListener::bind(address).await?),
            None => None,
        };
        Ok(Self { listener, identity: ArcSwapOption::empty() })
    }
    /// Creates a transport with an identity. Errors: the address cannot be bound, or the credentials are inconsistent.
    pub async fn bind(address: SocketAddr, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<Self> {
        let transport = Self::listen(Some(address)).await?;
        transport.set_identity(credentials, trust)?;
        Ok(transport)
    }
    /// Errors: the transport is not listening.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.listener.as_ref().ok_or(io::ErrorKind::NotConnected)?.local_addr()
    }
    fn set_identity(&self, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()> {
        self.identity.store(Some(Arc::new(TlsIdentity { tls: Tls::new(credentials)?, trust })));
        Ok(())
    }
    fn identity(&self) -> io::Result<Arc<TlsIdentity>> {
        self.identity.load_full().ok_or_else(|| io::Error::new(io::ErrorKind::NotConnected, "this node has not joined a cluster yet"))
    }
}

impl Transport for TcpTransport {
    type Stream = TlsStream<TcpStream>;
    type Incoming = TcpIncoming;

    async fn dial(&self, to: NodeId, address: &str, lane: Lane) -> io::Result<Self::Stream> {
        let identity = self.identity()?;
        let stream = connect(address).await?;
        let name = ServerName::try_from(node_name(to)).map_err(io::Error::other)?;
        let stream = TlsConnector::from(identity.tls.client(lane)).connect(name, stream).await?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        if !certificate.is_some_and(|certificate| (identity.trust)(to, fingerprint(certificate))) {
            return Err(untrusted_certificate());
        }
        Ok(stream.into())
    }

    async fn dial_bootstrap(&self, address: &str, authority: [u8; 32]) -> io::Result<Self::Stream> {
        let stream = connect(address).await?;
        let any_node = ServerName::try_from("hubbub.internal").map_err(io::Error::other)?;
        Ok(TlsConnector::from(tls::bootstrap_client(authority)?).connect(any_node, stream).await.map_err(tls::explain_error)?.into())
    }

    async fn resolve(&self, name: &str) -> io::Result<Vec<String>> {
        Ok(tokio::net::lookup_host(name).await?.map(|address| address.to_string()).collect())
    }

    async fn accept(&self) -> io::Result<TcpIncoming> {
        let Some(listener) = &self.listener else { return std::future::pending().await };
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        Ok(TcpIncoming { stream: Some(stream), client_hello: None, identity: self.identity()? })
    }

    fn set_identity(&self, _node: NodeId, credentials: &Credentials, trust: Arc<Trust>) -> io::Result<()> {
        self.set_identity(credentials, trust)
    }

    fn replace(&self, credentials: &Credentials) -> io::Result<()> {
        let trust = self.identity()?.trust.clone();
        self.set_identity(credentials, trust)
    }
}

impl Incoming for TcpIncoming {
    type Stream = TlsStream<TcpStream>;

    async fn lane(&mut self) -> io::Result<Option<Lane>> {
        if let Some(stream) = self.stream.take() {
            let StartHandshake { accepted, io, .. } = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
            self.client_hello = Some((accepted, io));
        }
        let (accepted, _) = self.client_hello.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        let is_cluster_lane = accepted.client_hello().alpn().is_some_and(|mut names| names.any(|name| name == CLUSTER_ALPN));
        Ok(is_cluster_lane.then_some(Lane::Cluster))
    }

    async fn open(mut self) -> io::Result<(Option<NodeId>, Self::Stream)> {
        self.lane().await?;
        let Self { client_hello, identity, .. } = self;
        let (accepted, stream) = client_hello.ok_or(io::ErrorKind::NotConnected)?;
        // Re-registers the socket with the current runtime, so that reads do not depend on how busy the accepting runtime is.
        let hello = StartHandshake::from_parts(accepted, TcpStream::from_std(stream.into_std()?)?);
        if hello.client_hello().alpn().is_some_and(|mut names| names.any(|name| name == BOOTSTRAP_ALPN)) {
            return Ok((None, hello.into_stream(identity.tls.bootstrap_server.clone()).await?.into()));
        }
        let stream = hello.into_stream(identity.tls.server.clone()).await?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let is_trusted = |node: &NodeId, certificate: &CertificateDer<'_>| (identity.trust)(*node, fingerprint(certificate));
        let node = certificate.and_then(|certificate| certified_node(certificate).filter(|node| is_trusted(node, certificate)));
        Ok((Some(node.ok_or_else(untrusted_certificate)?), stream.into()))
    }
}

/// `TCP_USER_TIMEOUT` must stay unset: Linux also applies it to a full receive window, so it closes the links to a busy peer.
async fn connect(address: &str) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

pub(super) fn certified_node(certificate: &CertificateDer<'_>) -> Option<NodeId> {
    let certificate = webpki::EndEntityCert::try_from(certificate).ok()?;
    certificate.valid_dns_names().find_map(parse_node_name)
}

fn untrusted_certificate() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, "the certificate does not match the one registered for the node")
}
