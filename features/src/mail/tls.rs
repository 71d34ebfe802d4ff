//! Opens connections to the SMTP server, and verifies its certificate.
//!
//! lettre takes no custom verifier. It therefore checks only the handshake's signature, and this module checks the certificate before it
//! hands the connection out. Until then, the server has received nothing but `EHLO` and `STARTTLS`.

use std::time::Duration;

use hubbub_credentials::Verifier;
use lettre::transport::smtp::Error as SmtpError;
use lettre::transport::smtp::client::{AsyncSmtpConnection, CertificateStore, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

use super::failure::{Failure, Stage};
use super::relay::{Relay, Tls};
use super::session::at;
use crate::outbound::{installed_roots, with_system_roots};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Connector {
    unverified: TlsParameters,
    verifier: Verifier,
}

impl Connector {
    pub fn new(relay: &Relay) -> Result<Self, SmtpError> {
        let unverified = TlsParameters::builder(relay.host.clone())
            .certificate_store(CertificateStore::None)
            .dangerous_accept_invalid_certs(true)
            .dangerous_accept_invalid_hostnames(true)
            .build()?;
        let verifier = if relay.verifies_certificate() { with_system_roots(installed_roots()) } else { installed_roots() };
        Ok(Self { unverified, verifier })
    }

    pub async fn connect(&self, relay: &Relay) -> Result<AsyncSmtpConnection, Failure> {
        let name = ClientId::Domain(relay.client_name.clone());
        let implicit = (relay.tls == Tls::Implicit).then(|| self.unverified.clone());
        let address = (relay.host.as_str(), relay.port);
        let connection = AsyncSmtpConnection::connect_tokio1(address, Some(CONNECT_TIMEOUT), &name, implicit, None).await;
        let mut connection = connection.map_err(at(Stage::Connect, &[]))?;
        let upgrades = relay.tls == Tls::Required || (relay.tls != Tls::Off && connection.can_starttls());
        if upgrades {
            connection.starttls(self.unverified.clone(), &name).await.map_err(at(Stage::StartTls, &[]))?;
        }
        if connection.is_encrypted() && relay.verifies_certificate() {
            let stage = if upgrades { Stage::StartTls } else { Stage::Connect };
            let chain = connection.certificate_chain().map_err(at(stage, &[]))?;
            self.verify(chain, &relay.host).map_err(|error| Failure::new(stage, error.to_string()))?;
        }
        Ok(connection)
    }

    fn verify(&self, chain: Vec<Vec<u8>>, host: &str) -> Result<(), rustls::Error> {
        let chain: Vec<CertificateDer<'static>> = chain.into_iter().map(CertificateDer::from).collect();
        let (leaf, intermediates) = chain.split_first().ok_or(rustls::Error::NoCertificatesPresented)?;
        let name = ServerName::try_from(host).map_err(|_| rustls::Error::UnsupportedNameType)?;
        self.verifier.verify(leaf, intermediates, &name, UnixTime::now())
    }
}
