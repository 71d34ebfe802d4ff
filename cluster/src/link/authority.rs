//! The cluster's certificate authority (CA). It binds keys to node IDs, and only holders of its certificates may open a link.
//!
//! A node's certificate is X.509 (RFC 5280), names it `node-ID.hubbub.internal` and is valid for both client and server authentication.

use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use sha2::{Digest, Sha256};

use crate::NodeId;

const DAY: Duration = Duration::from_secs(24 * 3600);
const AUTHORITY_LIFETIME: Duration = DAY.saturating_mul(365 * 20);
/// The default lifetime of a node certificate. A node renews its certificate well before it expires.
pub const NODE_CERTIFICATE_LIFETIME: Duration = DAY.saturating_mul(365);
/// Certificates are backdated by this much because clocks differ.
const CLOCK_SKEW_MARGIN: Duration = DAY;

#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    #[error("cannot create a certificate: {0}")]
    Generate(#[from] rcgen::Error),
    #[error("cannot read a certificate or key: {0}")]
    Read(#[from] rustls_pki_types::pem::Error),
    #[error("certificate has no expiry date")]
    NoExpiry,
}

pub struct Authority {
    certificate_pem: String,
    issuer: Issuer<'static, KeyPair>,
}

/// A node's certificate and key, and the CA certificate that it trusts.
pub struct Credentials {
    pub certificate: CertificateDer<'static>,
    pub key: PrivateKeyDer<'static>,
    pub authority: CertificateDer<'static>,
}

impl Authority {
    pub fn generate() -> Result<Self, AuthorityError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::new(Vec::new())?;
        params.distinguished_name = distinguished_name("hubbub cluster");
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        set_validity(&mut params, AUTHORITY_LIFETIME);
        let certificate = params.self_signed(&key)?;
        Ok(Self { certificate_pem: certificate.pem(), issuer: Issuer::new(params, key) })
    }

    pub fn from_pem(certificate: &str, key: &str) -> Result<Self, AuthorityError> {
        let issuer = Issuer::from_ca_cert_pem(certificate, KeyPair::from_pem(key)?)?;
        Ok(Self { certificate_pem: certificate.to_owned(), issuer })
    }
    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }
    /// The CA's private key. Its holder can issue node certificates.
    pub fn key_pem(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// Generates a key and a certificate for `node`.
    pub fn issue(&self, node: NodeId) -> Result<Credentials, AuthorityError> {
        let (certificate, key) = self.issue_pem(node)?;
        Credentials::from_pem(&certificate, &key, &self.certificate_pem)
    }
    /// Like [`Self::issue`], but returns the certificate and the key as PEM.
    pub(crate) fn issue_pem(&self, node: NodeId) -> Result<(String, String), AuthorityError> {
        let request = CertificateRequest::generate()?;
        Ok((self.sign(node, request.pem(), NODE_CERTIFICATE_LIFETIME)?, request.key_pem()))
    }

    /// Returns a PEM certificate for the request's public key. All other fields of the request are ignored.
    pub fn sign(&self, node: NodeId, request_pem: &str, lifetime: Duration) -> Result<String, AuthorityError> {
        let key = CertificateSigningRequestParams::from_pem(request_pem)?.public_key;
        let mut params = CertificateParams::new(vec![node_name(node)])?;
        params.distinguished_name = distinguished_name(&node_name(node));
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        set_validity(&mut params, lifetime);
        Ok(params.signed_by(&key, &self.issuer)?.pem())
    }

    /// Derives a secret that only this cluster's nodes can compute. Each purpose yields a different one, and none reveals the CA key.
    pub fn derive_secret(&self, purpose: &str) -> [u8; 32] {
        Sha256::new_with_prefix(purpose).chain_update(self.issuer.key().serialize_der()).finalize().into()
    }

    /// The SHA-256 of the CA certificate. A join token identifies the cluster by it.
    pub fn fingerprint(&self) -> Result<[u8; 32], AuthorityError> {
        Ok(fingerprint(&CertificateDer::from_pem_slice(self.certificate_pem.as_bytes())?))
    }
}

/// A new key and its certificate signing request (PKCS #10, RFC 2986).
pub(crate) struct CertificateRequest {
    key: KeyPair,
    pem: String,
}

impl CertificateRequest {
    pub fn generate() -> Result<Self, AuthorityError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let pem = CertificateParams::new(Vec::new())?.serialize_request(&key)?.pem()?;
        Ok(Self { key, pem })
    }
    pub fn pem(&self) -> &str {
        &self.pem
    }
    pub fn key_pem(&self) -> String {
        self.key.serialize_pem()
    }
}

impl Credentials {
    pub fn from_pem(certificate: &str, key: &str, authority: &str) -> Result<Self, AuthorityError> {
        Ok(Self {
            certificate: CertificateDer::from_pem_slice(certificate.as_bytes())?,
            key: PrivateKeyDer::from_pem_slice(key.as_bytes())?,
            authority: CertificateDer::from_pem_slice(authority.as_bytes())?,
        })
    }
    pub fn expires_at(&self) -> Result<SystemTime, AuthorityError> {
        let (_, certificate) = x509_parser::parse_x509_certificate(&self.certificate).map_err(|_| AuthorityError::NoExpiry)?;
        let seconds = u64::try_from(certificate.validity().not_after.timestamp()).map_err(|_| AuthorityError::NoExpiry)?;
        Ok(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))
    }
    /// The certificate's SHA-256, as recorded in the cluster state.
    pub fn fingerprint(&self) -> [u8; 32] {
        fingerprint(&self.certificate)
    }
}

/// The SHA-256 of the certificate's DER encoding.
pub fn fingerprint(certificate: &CertificateDer<'_>) -> [u8; 32] {
    Sha256::digest(certificate).into()
}

/// The name in a node's certificate (`.internal` is reserved for private use).
pub(crate) fn node_name(node: NodeId) -> String {
    format!("node-{}.hubbub.internal", node.0)
}
/// The inverse of [`node_name`].
pub(crate) fn parse_node_name(name: &str) -> Option<NodeId> {
    name.strip_prefix("node-")?.strip_suffix(".hubbub.internal")?.parse().ok().map(NodeId)
}

fn distinguished_name(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    name
}

fn set_validity(params: &mut CertificateParams, lifetime: Duration) {
    let now = SystemTime::now();
    (params.not_before, params.not_after) = ((now - CLOCK_SKEW_MARGIN).into(), (now + lifetime).into());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_names_round_trip_and_other_names_are_rejected() {
        assert_eq!(parse_node_name(&node_name(NodeId(17))), Some(NodeId(17)));
        for name in ["node-17.hubbub.example", "node-.hubbub.internal", "17.hubbub.internal", "node--1.hubbub.internal"] {
            assert_eq!(parse_node_name(name), None, "{name}");
        }
    }

    /// rcgen's default is P-384, whose handshakes take several times as long.
    #[test]
    fn keys_use_p256() {
        let authority = Authority::generate().unwrap();
        let node_key = KeyPair::try_from(&authority.issue(NodeId(1)).unwrap().key).unwrap();
        for key in [KeyPair::from_pem(&authority.key_pem()).unwrap(), node_key] {
            assert_eq!(key.algorithm(), &PKCS_ECDSA_P256_SHA256);
        }
    }

    #[test]
    fn authority_restored_from_pem_matches_the_original() {
        let original = Authority::generate().unwrap();
        let restored = Authority::from_pem(original.certificate_pem(), &original.key_pem()).unwrap();
        assert_eq!(restored.issue(NodeId(1)).unwrap().authority, original.issue(NodeId(2)).unwrap().authority);
        assert_eq!(restored.derive_secret("a purpose"), original.derive_secret("a purpose"));
        assert_ne!(restored.derive_secret("a purpose"), original.derive_secret("another"));
    }
}
