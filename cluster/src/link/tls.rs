//! TLS configuration. Members authenticate each other. A bootstrap client has no certificate and knows only the CA's fingerprint.

use std::io;
use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::crypto::{CryptoProvider, verify_tls13_signature};
use rustls::server::WebPkiClientVerifier;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, PeerIncompatible, RootCertStore, ServerConfig, SignatureScheme,
};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

use super::authority::{Credentials, fingerprint, node_name};
use super::frame::Lane;
use super::tcp::certified_node;

/// ALPN names (RFC 7301) for the cluster lane and for bootstrap connections. The chat lane uses none.
pub(crate) const CLUSTER_ALPN: &[u8] = b"hubbub-group";
pub(crate) const BOOTSTRAP_ALPN: &[u8] = b"hubbub-join";
const VERSIONS: &[&rustls::SupportedProtocolVersion] = &[&rustls::version::TLS13];

pub struct Tls {
    chat: Arc<ClientConfig>,
    cluster: Arc<ClientConfig>,
    pub server: Arc<ServerConfig>,
    /// Sends the CA certificate as part of the chain and requests no client certificate.
    pub bootstrap_server: Arc<ServerConfig>,
}

impl Tls {
    pub fn new(Credentials { certificate, key, authority }: &Credentials) -> io::Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone()).map_err(io::Error::other)?;
        let roots = Arc::new(roots);
        let provider = Arc::new(default_provider());
        let chain = vec![certificate.clone()];
        let client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(VERSIONS)
            .map_err(io::Error::other)?
            .with_root_certificates(roots.clone())
            .with_client_auth_cert(chain.clone(), key.clone_key())
            .map_err(io::Error::other)?;
        let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider.clone()).build().map_err(io::Error::other)?;
        let server = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(VERSIONS)
            .map_err(io::Error::other)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, key.clone_key())
            .map_err(io::Error::other)?;
        let mut bootstrap_server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(VERSIONS)
            .map_err(io::Error::other)?
            .with_no_client_auth()
            .with_single_cert(vec![certificate.clone(), authority.clone()], key.clone_key())
            .map_err(io::Error::other)?;
        bootstrap_server.alpn_protocols = vec![BOOTSTRAP_ALPN.to_vec()];
        let mut cluster = client.clone();
        cluster.alpn_protocols = vec![CLUSTER_ALPN.to_vec()];
        Ok(Self { chat: client.into(), cluster: cluster.into(), server: server.into(), bootstrap_server: bootstrap_server.into() })
    }

    pub fn client(&self, lane: Lane) -> Arc<ClientConfig> {
        match lane {
            Lane::Cluster => self.cluster.clone(),
            Lane::Chat => self.chat.clone(),
        }
    }
}

/// The configuration of a client that knows only the fingerprint of the cluster's CA.
pub(crate) fn bootstrap_client(authority: [u8; 32]) -> io::Result<Arc<ClientConfig>> {
    let provider = Arc::new(default_provider());
    let mut client = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(VERSIONS)
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(PinnedCaVerifier { authority, provider }))
        .with_no_client_auth();
    client.alpn_protocols = vec![BOOTSTRAP_ALPN.to_vec()];
    Ok(Arc::new(client))
}

/// Replaces a bootstrap client's unknown-issuer error with a message that an operator can act on.
pub(crate) fn explain_error(error: io::Error) -> io::Error {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<Error>());
    match cause {
        Some(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
            io::Error::new(io::ErrorKind::PermissionDenied, "the peer belongs to a different cluster")
        }
        _ => error,
    }
}

/// Accepts any node certificate issued by the CA with this fingerprint.
#[derive(Debug)]
struct PinnedCaVerifier {
    authority: [u8; 32],
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for PinnedCaVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let unknown = || Error::from(CertificateError::UnknownIssuer);
        let authority = intermediates.iter().find(|certificate| fingerprint(certificate) == self.authority).ok_or_else(unknown)?;
        let mut roots = RootCertStore::empty();
        roots.add(authority.clone().into_owned())?;
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), self.provider.clone()).build();
        // Any node is acceptable, but the certificate must name one.
        let node = certified_node(end_entity).ok_or_else(unknown)?;
        let name = ServerName::try_from(node_name(node)).map_err(|_| unknown())?;
        verifier.map_err(|_| unknown())?.verify_server_cert(end_entity, &[], &name, ocsp_response, now)
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
