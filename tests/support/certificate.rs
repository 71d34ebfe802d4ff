//! A self-signed certificate for tests that use TLS.

use std::path::Path;

use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use rustls_pki_types::CertificateDer;

/// Writes a self-signed certificate for `localhost` and its key as PEM files.
pub fn write_certificate(folder: &Path) -> CertificateDer<'static> {
    write_certificate_until(folder, 2050)
}

/// The certificate expires when `year` begins.
pub fn write_certificate_until(folder: &Path, year: i32) -> CertificateDer<'static> {
    let key = KeyPair::generate().unwrap();
    let mut parameters = CertificateParams::new(["localhost".to_owned()]).unwrap();
    parameters.not_after = date_time_ymd(year, 1, 1);
    let certificate = parameters.self_signed(&key).unwrap();
    std::fs::write(folder.join("chain.pem"), certificate.pem()).unwrap();
    std::fs::write(folder.join("key.pem"), key.serialize_pem()).unwrap();
    certificate.into()
}
