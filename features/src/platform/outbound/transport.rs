//! What all outbound connections of the process share: certificate authorities, and the proxy variables for HTTP.

use std::sync::LazyLock;
use std::time::Duration;

use bytes::Bytes;
use hubbub_credentials::Verifier;
use parking_lot::RwLock;
use reqwest::{Client, ClientBuilder, Proxy, redirect};
use url::{Position, Url};

use super::proxies::{self, Proxies};

pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For a whole request, unless it sets its own.
pub(super) const TIMEOUT: Duration = Duration::from_secs(15);

static EXTRA_ROOTS: RwLock<Bytes> = RwLock::new(Bytes::new());
static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::new(variable));

fn variable(name: &str) -> String {
    std::env::var(name).or_else(|_| std::env::var(name.to_lowercase())).unwrap_or_default()
}

/// Sets the certificate authorities that SMTP, S3 and telemetry clients trust besides the system's. Call it before creating them.
pub fn set_extra_roots(pem: Vec<u8>) -> anyhow::Result<()> {
    parse_roots(&pem)?;
    *EXTRA_ROOTS.write() = pem.into();
    Ok(())
}

/// PEM text, which may be empty.
pub(crate) fn extra_roots() -> Bytes {
    EXTRA_ROOTS.read().clone()
}

/// A client for rare requests to a configured service. It keeps no idle connections, so its runtime may pause between requests.
pub fn unpooled_client() -> Client {
    build(builder(&installed_roots()).pool_max_idle_per_host(0))
}

/// Follows the proxy variables and trusts the extra roots. It speaks only HTTP/1.1, and leaves timeouts and redirects to the caller.
pub fn http1_builder() -> ClientBuilder {
    base_builder(&installed_roots(), &["http/1.1"]).http1_only()
}

/// The host and port of the proxy that the environment names for the URL.
pub(crate) fn proxy_for(url: &Url) -> Option<String> {
    PROXIES.of(url).map(|proxy| proxy[Position::BeforeHost..Position::AfterPort].to_owned())
}

/// What each proxy variable that is set means, without its credentials.
pub fn describe_proxies() -> Vec<String> {
    let describe = |name: &str| {
        let value = Some(variable(name)).filter(|value| !value.is_empty())?;
        let proxy = proxies::parse_url(&value).filter(|proxy| matches!(proxy.scheme(), "http" | "https"));
        Some(match proxy.map(|proxy| proxy.origin().ascii_serialization()) {
            Some(proxy) => format!("{name}: requests go through {proxy}/, also to local services, unless NO_PROXY lists the host"),
            None => format!("{name} is unusable; expected an http or https URL"),
        })
    };
    ["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY"].into_iter().filter_map(describe).collect()
}

/// What to do if `reason` is about a server's certificate.
pub fn certificate_advice(reason: &str) -> Option<String> {
    hubbub_credentials::advice(reason, "outbound.ca_file")
}

pub(super) fn parse_roots(pem: &[u8]) -> anyhow::Result<Verifier> {
    let listed = if pem.is_empty() { Vec::new() } else { hubbub_credentials::parse_certificates(pem)? };
    Ok(Verifier::new(listed)?)
}

/// Trusts the extra roots, and not yet the system's.
pub(crate) fn installed_roots() -> Verifier {
    parse_roots(&extra_roots()).expect("`set_extra_roots` checked the certificates")
}

pub(crate) fn with_system_roots(verifier: Verifier) -> Verifier {
    let system = rustls_native_certs::load_native_certs();
    for error in &system.errors {
        tracing::warn!(%error, "failed to load system certificates");
    }
    if system.certs.is_empty() {
        tracing::warn!("no system certificates found; outbound TLS trusts only outbound.ca_file");
    }
    verifier.with_roots(system.certs)
}

pub(super) fn builder(roots: &Verifier) -> ClientBuilder {
    base_builder(roots, &["h2", "http/1.1"]).redirect(redirect::Policy::none()).connect_timeout(CONNECT_TIMEOUT).timeout(TIMEOUT)
}

fn base_builder(roots: &Verifier, protocols: &[&str]) -> ClientBuilder {
    let mut tls = with_system_roots(roots.clone()).into_config(rustls::DEFAULT_VERSIONS);
    tls.alpn_protocols = protocols.iter().map(|protocol| protocol.as_bytes().to_vec()).collect();
    let builder = Client::builder().tls_backend_preconfigured(tls).user_agent(concat!("Hubbub/", env!("CARGO_PKG_VERSION")));
    if PROXIES.is_empty() { builder.no_proxy() } else { builder.proxy(Proxy::custom(|url| PROXIES.of(url).cloned())) }
}

pub(super) fn build(builder: ClientBuilder) -> Client {
    builder.build().expect("only the TLS set-up can fail, and it is preconfigured")
}
