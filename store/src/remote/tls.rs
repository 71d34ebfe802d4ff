//! TLS 1.3 between a node and a store process on different machines. The node verifies the store process's certificate against its CA file.
//! The node itself authenticates in the handshake.

use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use hubbub_credentials::{Verifier, advice, read_certificates, read_private_key};
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls_pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::handshake::Stream;
use crate::Error;

/// Returns whether this "host:port" is reachable only from this machine.
pub fn is_loopback(address: &str) -> bool {
    let host = host(address);
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

fn host(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.trim_start_matches('[').trim_end_matches(']')
}

#[derive(Clone)]
pub struct Dialer {
    address: String,
    tls: Option<(TlsConnector, ServerName<'static>)>,
}

impl Dialer {
    /// `authority` is a PEM file with the store process's certificate or its CA. Errors: it is missing for a non-loopback address.
    pub fn new(address: &str, authority: Option<&Path>) -> Result<Self, Error> {
        let Some(authority) = authority else {
            if !is_loopback(address) {
                let reason = format!("{address} is not a loopback address and requires TLS; set store.tls_ca to its CA certificate");
                return Err(Error::Unusable(reason));
            }
            return Ok(Self { address: address.to_owned(), tls: None });
        };
        let config = Verifier::read(authority).map_err(unreadable)?.into_config(&[&rustls::version::TLS13]);
        let name = ServerName::try_from(host(address).to_owned());
        let name = name
            .map_err(|_| Error::Unusable(format!("invalid address {address}; expected host and port, such as \"store.example:7700\"")))?;
        Ok(Self { address: address.to_owned(), tls: Some((TlsConnector::from(Arc::new(config)), name)) })
    }

    pub async fn dial(&self) -> io::Result<Box<dyn Stream>> {
        let stream = TcpStream::connect(&self.address).await?;
        stream.set_nodelay(true)?;
        Ok(match &self.tls {
            Some((connector, name)) => Box::new(connector.connect(name.clone(), stream).await.map_err(with_advice)?),
            None => Box::new(stream),
        })
    }
}

/// Accepts the store process's connections, with TLS if it is configured.
#[derive(Clone, Default)]
pub struct Acceptor(Option<Arc<CurrentConfig>>);

type CurrentConfig = dyn Fn() -> Arc<ServerConfig> + Send + Sync;

impl Acceptor {
    /// `chain` and `key` are PEM files, which are read once.
    pub fn new(chain: &Path, key: &Path) -> Result<Self, Error> {
        let private = read_private_key(key).map_err(unreadable)?;
        let config = ServerConfig::builder_with_provider(Arc::new(default_provider()))
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|error| unusable(chain, &error))?
            .with_no_client_auth()
            .with_single_cert(read_certificates(chain).map_err(unreadable)?, private)
            .map_err(|error| unusable(chain, &error))?;
        let config = Arc::new(config);
        Ok(Self::with_config(move || config.clone()))
    }

    /// Calls `current` for each connection, so that a certificate can be renewed.
    pub fn with_config(current: impl Fn() -> Arc<ServerConfig> + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(current)))
    }

    pub fn has_tls(&self) -> bool {
        self.0.is_some()
    }

    pub async fn accept(&self, stream: TcpStream) -> io::Result<Box<dyn Stream>> {
        stream.set_nodelay(true)?;
        Ok(match &self.0 {
            Some(current) => Box::new(TlsAcceptor::from(current()).accept(stream).await?),
            None => Box::new(stream),
        })
    }
}

fn with_advice(error: io::Error) -> io::Error {
    match advice(&error.to_string(), "store.tls_ca") {
        Some(advice) => io::Error::new(error.kind(), format!("{error} ({advice})")),
        None => error,
    }
}

fn unreadable(error: hubbub_credentials::Error) -> Error {
    unusable(&error.path, &error.cause)
}

fn unusable(file: &Path, reason: &dyn std::fmt::Display) -> Error {
    Error::Unusable(format!("cannot use {} for TLS: {reason}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plaintext_is_allowed_only_on_loopback() {
        for local in ["127.0.0.1:7700", "127.9.9.9:1", "[::1]:7700", "localhost:7700"] {
            assert!(is_loopback(local) && Dialer::new(local, None).is_ok(), "{local}");
        }
        for remote in ["10.0.0.1:7700", "store.example:7700", "[2001:db8::1]:7700", "localhost.example:1", "0.0.0.0:1"] {
            assert!(!is_loopback(remote), "{remote}");
            let refused = Dialer::new(remote, None).err().unwrap().to_string();
            assert!(refused.ends_with("set store.tls_ca to its CA certificate"), "{refused}");
        }
    }
}
