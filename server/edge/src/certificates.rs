//! Loads TLS certificates from files and reloads them when the files change. Open connections keep their certificate.
//!
//! If a file is unreadable or does not match its key, the old certificate stays in use and the error is logged: a half-copied renewal must
//! not take the node offline.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs;
use rustls::server::ProducesTickets;
use rustls_pki_types::{CertificateDer, pem};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// How often the files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("failed to read the certificate chain in {}: {}", .0.display(), reason(.1))]
    Chain(PathBuf, rustls_pki_types::pem::Error),
    #[error("no certificate found in {0}")]
    Empty(PathBuf),
    #[error("failed to read the private key in {}: {}", .0.display(), reason(.1))]
    Key(PathBuf, rustls_pki_types::pem::Error),
    #[error("invalid certificate or private key: {0}")]
    Pair(#[from] rustls::Error),
}

/// The reader reports every problem as an I/O error.
fn reason(error: &pem::Error) -> String {
    if let pem::Error::Io(cause) = error { cause.to_string() } else { error.to_string() }
}

#[derive(Clone, Copy)]
enum Port {
    Client,
    Store,
}

pub struct Certificates {
    port: Port,
    chain: PathBuf,
    key: PathBuf,
    /// Lasts for the life of the process, so that session tickets survive a renewal.
    ticketer: Arc<dyn ProducesTickets>,
    config: ArcSwap<ServerConfig>,
    modified: Mutex<[Option<SystemTime>; 2]>,
}

impl Certificates {
    /// Loads the PEM files of a chain, leaf first, and of its key.
    pub fn load(chain: PathBuf, key: PathBuf) -> Result<Self, Error> {
        Self::load_for(Port::Client, chain, key)
    }

    /// Like [`Self::load`], for the port on which a store process serves nodes.
    pub fn load_for_store(chain: PathBuf, key: PathBuf) -> Result<Self, Error> {
        Self::load_for(Port::Store, chain, key)
    }

    fn load_for(port: Port, chain: PathBuf, key: PathBuf) -> Result<Self, Error> {
        let ticketer = aws_lc_rs::Ticketer::new()?;
        let modified = Mutex::new([&chain, &key].map(modified_time));
        let config = ArcSwap::from_pointee(read(port, &chain, &key, &ticketer)?);
        Ok(Self { port, chain, key, ticketer, config, modified })
    }

    pub fn config(&self) -> Arc<ServerConfig> {
        self.config.load_full()
    }

    /// Reloads the files if they have changed or `force` is set. Returns whether a new certificate is in use.
    pub fn reload(&self, force: bool) -> Result<bool, Error> {
        let now = [&self.chain, &self.key].map(modified_time);
        if std::mem::replace(&mut *self.modified.lock(), now) == now && !force {
            return Ok(false);
        }
        self.config.store(Arc::new(read(self.port, &self.chain, &self.key, &self.ticketer)?));
        Ok(true)
    }

    /// Reloads the files when they change and on SIGHUP, until the future is dropped. SIGHUP is handled from this call on, also without
    /// certificates, because it would otherwise end the process.
    pub fn watch(certificates: Option<Arc<Self>>) -> impl Future<Output = ()> + Send {
        let mut hangup = signal(SignalKind::hangup()).ok();
        async move {
            let mut poll = actors::tick::interval(POLL_INTERVAL);
            loop {
                let force = tokio::select! {
                    _ = poll.tick() => false,
                    true = received_hangup(&mut hangup) => true,
                };
                if let Some(certificates) = &certificates {
                    reload_certificate(certificates, force);
                }
            }
        }
    }
}

fn reload_certificate(certificates: &Certificates, force: bool) {
    match certificates.reload(force) {
        Ok(true) => tracing::info!("TLS certificate reloaded"),
        Ok(false) => {}
        Err(error) => tracing::error!(%error, "failed to reload the TLS certificate; keeping the current one"),
    }
}

async fn received_hangup(hangup: &mut Option<Signal>) -> bool {
    match hangup {
        Some(hangup) => hangup.recv().await.is_some(),
        None => false,
    }
}

fn modified_time(path: &PathBuf) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|file| file.modified()).ok()
}

/// Publishes the expiry time for alerts. A certificate that cannot be parsed here may still work in a browser, and has no metric.
fn record_expiry(port: Port, leaf: &CertificateDer<'_>) {
    if let Ok((_, certificate)) = x509_parser::parse_x509_certificate(leaf) {
        let expires_at = certificate.validity().not_after.timestamp();
        let label = match port {
            Port::Client => "people",
            Port::Store => "store",
        };
        metrics::gauge!(
            description: "Certificate expiry as Unix time.",
            "hubbub_certificate_end_timestamp_seconds", "certificate" => label
        )
        .set(expires_at as f64);
    }
}

fn read(port: Port, chain: &Path, key: &Path, ticketer: &Arc<dyn ProducesTickets>) -> Result<ServerConfig, Error> {
    let certificates =
        hubbub_credentials::read_certificates(chain).map_err(|error| Error::Chain(error.path, pem::Error::Io(error.cause)))?;
    let leaf = certificates.first().cloned().ok_or_else(|| Error::Empty(chain.to_owned()))?;
    let key = hubbub_credentials::read_private_key(key).map_err(|error| Error::Key(error.path, pem::Error::Io(error.cause)))?;
    let (versions, protocols) = match port {
        Port::Client => (rustls::DEFAULT_VERSIONS.to_vec(), vec![b"http/1.1".to_vec()]),
        Port::Store => (vec![&rustls::version::TLS13], Vec::new()),
    };
    let mut config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&versions)?
        .with_no_client_auth()
        .with_single_cert(certificates, key)?;
    config.alpn_protocols = protocols;
    config.ticketer = ticketer.clone();
    // Only now is the pair known to be usable. A rejected renewal must not silence the alert.
    record_expiry(port, &leaf);
    Ok(config)
}
