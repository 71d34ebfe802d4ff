//! TLS trust settings: a CA file, the system's roots, or no certificate verification on explicit request.

use std::path::Path;
use std::sync::Arc;

use hubbub_credentials::{Verifier, parse_certificates, read_pem};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs, verify_tls12_signature, verify_tls13_signature};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use serde::{Deserialize, Serialize};

/// The root certificate bundles of common systems.
const SYSTEM_ROOTS: [&str; 3] = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// The TLS settings for a run's workers. They contain the root certificates themselves, so workers need no files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trust {
    /// The server name that the node's certificate must match.
    pub name: String,
    /// Root certificates as PEM. `None` accepts any certificate.
    roots: Option<String>,
}

/// A TLS client configuration. Each run creates one and leaks it, so that every connection can borrow it.
#[derive(Debug)]
pub struct Tls {
    pub(super) config: Arc<ClientConfig>,
    pub(super) name: ServerName<'static>,
}

impl Tls {
    /// Returns the same configuration for a server with another name.
    pub(crate) fn for_name(&self, name: &str) -> Result<&'static Self, String> {
        Ok(Box::leak(Box::new(Self { config: Arc::clone(&self.config), name: server_name(name)? })))
    }

    pub(crate) fn connection(&self) -> std::io::Result<rustls::ClientConnection> {
        rustls::ClientConnection::new(Arc::clone(&self.config), self.name.clone()).map_err(std::io::Error::other)
    }
}

impl Trust {
    /// Trusts the CAs in `file`, or the system's roots if there is no file.
    pub fn of(name: &str, file: Option<&Path>) -> Result<Self, String> {
        let system = || SYSTEM_ROOTS.iter().map(Path::new).find(|path| path.exists());
        let file = file.or_else(system).ok_or("no system root certificates found; pass a CA file with --ca")?;
        let roots = read_pem(file).map_err(|error| error.to_string())?;
        let trust = Self { name: name.to_owned(), roots: Some(roots) };
        trust.build().map(|_| trust).map_err(|error| format!("{}: {error}", file.display()))
    }

    /// Accepts any certificate.
    pub fn insecure(name: &str) -> Self {
        Self { name: name.to_owned(), roots: None }
    }

    pub fn build(&self) -> Result<&'static Tls, String> {
        let name = server_name(&self.name)?;
        let provider = Arc::new(aws_lc_rs::default_provider());
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider));
        let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
        let config = match &self.roots {
            Some(pem) => verifier(pem)?.into_config(rustls::DEFAULT_VERSIONS),
            None => builder.dangerous().with_custom_certificate_verifier(Arc::new(AcceptAnyCertificate(provider))).with_no_client_auth(),
        };
        Ok(Box::leak(Box::new(Tls { config: Arc::new(config), name })))
    }
}

fn server_name(name: &str) -> Result<ServerName<'static>, String> {
    ServerName::try_from(name.to_owned()).map_err(|_| format!("`{name}` is not a valid server name"))
}

fn verifier(pem: &str) -> Result<Verifier, String> {
    let mut certificates = parse_certificates(pem.as_bytes()).map_err(|error| error.to_string())?;
    // System bundles contain some unusable certificates, which are skipped.
    certificates.retain(|certificate| rustls::RootCertStore::empty().add(certificate.clone()).is_ok());
    Verifier::new(certificates).map_err(|error| error.to_string())
}

/// Accepts any certificate, but still verifies that the peer holds its key.
#[derive(Debug)]
struct AcceptAnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AcceptAnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.0.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.0.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_without_a_ca_is_rejected_with_its_name() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("ca.pem");
        assert!(Trust::of("localhost", Some(&file)).unwrap_err().starts_with("cannot read "));
        std::fs::write(&file, "nothing").unwrap();
        let error = Trust::of("localhost", Some(&file)).unwrap_err();
        assert!(error.ends_with("ca.pem: the file contains no PEM block"), "{error}");
    }
}
