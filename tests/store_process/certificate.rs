//! Renewal and expiry metric of a store process's certificate.

use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use loadtest::process;
use rustls::crypto::aws_lc_rs;
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use rustls_pki_types::CertificateDer;

use crate::support::certificate::write_certificate_until;
use crate::support::store_process::StoreProcess;

fn serves(address: SocketAddr, certificate: &CertificateDer<'static>) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let mut client = ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap()).unwrap();
    client.complete_io(&mut TcpStream::connect(address).unwrap()).is_ok()
}

#[tokio::test]
async fn certificate_is_renewed_and_the_metric_shows_the_one_in_use() {
    const YEAR_2040: f64 = 2_208_988_800.0;
    const YEAR_2045: f64 = 2_366_841_600.0;
    let folder = tempfile::tempdir().unwrap();
    let (chain, key) = (folder.path().join("chain.pem"), folder.path().join("key.pem"));
    let first = write_certificate_until(folder.path(), 2040);
    let admin = process::free_address().unwrap();
    let arguments = vec![format!("--tls-cert={}", chain.display()), format!("--tls-key={}", key.display()), format!("--admin={admin}")];
    let mut store = StoreProcess::start_with(&folder.path().join("store"), arguments);
    let expiry = async || process::metric(admin, "hubbub_certificate_end_timestamp_seconds").await.unwrap();
    assert_eq!(expiry().await, YEAR_2040);

    let renewal = tempfile::tempdir().unwrap();
    let second = write_certificate_until(renewal.path(), 2045);
    std::fs::copy(renewal.path().join("chain.pem"), chain).unwrap();
    store.hang_up("failed to reload the TLS certificate");
    assert!(serves(store.address, &first));
    assert_eq!(expiry().await, YEAR_2040);

    std::fs::copy(renewal.path().join("key.pem"), key).unwrap();
    store.hang_up("TLS certificate reloaded");
    assert!(serves(store.address, &second) && !serves(store.address, &first));
    assert_eq!(expiry().await, YEAR_2045);
}
