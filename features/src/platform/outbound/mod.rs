//! Pooled HTTP clients for requests that the node makes. They use no proxy and follow no redirects on their own.

mod policy;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Certificate, Client, ClientBuilder, Method, RequestBuilder, Response, header, redirect};
use schema::ErrorCode;
use url::{Host, Url};

use crate::Error;
pub use policy::Policy;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For a whole request, unless it sets its own.
const TIMEOUT: Duration = Duration::from_secs(15);
const REDIRECTS_MAX: usize = 5;
const URL_BYTES_MAX: usize = 2048;

#[derive(Clone)]
pub struct Outbound(Arc<Clients>);

/// The clients are built on first use, because loading the system's certificates takes time and memory.
struct Clients {
    policy: Policy,
    roots: Vec<Certificate>,
    trusted: OnceLock<Client>,
    checked: OnceLock<Client>,
}

impl Outbound {
    /// `roots_pem`: certificate authorities to trust besides the system's; may be empty.
    pub fn new(policy: Policy, roots_pem: &[u8]) -> anyhow::Result<Self> {
        let roots = Certificate::from_pem_bundle(roots_pem)?;
        if !roots_pem.is_empty() {
            anyhow::ensure!(!roots.is_empty(), "the file contains no PEM certificate");
            Client::builder().tls_certs_only(roots.clone()).build()?;
        }
        Ok(Self(Arc::new(Clients { policy, roots, trusted: OnceLock::new(), checked: OnceLock::new() })))
    }

    /// The client for URLs from the operator's configuration, which may be private.
    pub fn trusted(&self) -> &Client {
        self.0.trusted.get_or_init(|| self.build(builder))
    }

    /// Starts a request to a user-supplied URL. The host is resolved once, and only addresses that the policy allows are used.
    pub fn request(&self, method: Method, url: &str) -> Result<RequestBuilder, Error> {
        let url = self.parse(url)?;
        let client = self.0.checked.get_or_init(|| self.build(|| builder().dns_resolver(Arc::new(Resolver(self.0.policy.clone())))));
        Ok(client.request(method, url))
    }

    /// Fetches a user-supplied URL, applying the policy to each redirect.
    pub async fn get_following(&self, url: &str) -> Result<Response, Error> {
        self.get_within(url, TIMEOUT).await
    }

    /// Like `get_following`, with another timeout.
    pub async fn get_within(&self, url: &str, timeout: Duration) -> Result<Response, Error> {
        let mut url = url.to_owned();
        for _ in 0..=REDIRECTS_MAX {
            let response = self.request(Method::GET, &url)?.timeout(timeout).send().await.map_err(failed)?;
            let location = response.headers().get(header::LOCATION).filter(|_| response.status().is_redirection());
            match location.and_then(|location| response.url().join(location.to_str().ok()?).ok()) {
                Some(next) => url = next.into(),
                None => return Ok(response),
            }
        }
        Err(invalid("the URL redirects too often"))
    }

    /// Validates a user-supplied URL without connecting to it.
    pub async fn check(&self, url: &str) -> Result<(), Error> {
        if let Some(name) = self.parse(url)?.domain() {
            resolve(&self.0.policy, name).await?;
        }
        Ok(())
    }

    /// Checks address literals here, since they never reach the resolver.
    pub(crate) fn parse(&self, url: &str) -> Result<Url, Error> {
        let url = Url::parse(url).ok().filter(|parsed| url.len() <= URL_BYTES_MAX && matches!(parsed.scheme(), "http" | "https"));
        let url = url.ok_or_else(|| invalid("expected an http or https URL of at most 2048 bytes"))?;
        let is_allowed = match url.host() {
            Some(Host::Ipv4(address)) => self.0.policy.allows(IpAddr::V4(address)),
            Some(Host::Ipv6(address)) => self.0.policy.allows(IpAddr::V6(address)),
            Some(Host::Domain(name)) => self.0.policy.may_resolve(name),
            None => false,
        };
        if is_allowed { Ok(url) } else { Err(not_allowed()) }
    }

    fn build(&self, builder: impl Fn() -> ClientBuilder) -> Client {
        builder().tls_certs_merge(self.0.roots.clone()).build().unwrap_or_else(|_| {
            tracing::warn!("no system certificates found; outbound HTTPS trusts only outbound.ca_file");
            builder().tls_certs_only(self.0.roots.clone()).build().expect("the certificates were checked at start")
        })
    }
}

fn builder() -> ClientBuilder {
    let builder = Client::builder().no_proxy().redirect(redirect::Policy::none());
    builder.connect_timeout(CONNECT_TIMEOUT).timeout(TIMEOUT).user_agent(concat!("Hubbub/", env!("CARGO_PKG_VERSION")))
}

struct Resolver(Policy);

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let policy = self.0.clone();
        Box::pin(async move { Ok(Box::new(resolve(&policy, name.as_str()).await?.into_iter()) as Addrs) })
    }
}

async fn resolve(policy: &Policy, name: &str) -> Result<Vec<SocketAddr>, Error> {
    let found = tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::lookup_host((name, 0))).await.ok().and_then(Result::ok);
    let found = found.ok_or_else(|| invalid("the URL's host name does not resolve"))?;
    let allowed: Vec<SocketAddr> = found.filter(|address| policy.allows(address.ip())).collect();
    if allowed.is_empty() { Err(not_allowed()) } else { Ok(allowed) }
}

/// Reads a response body. Errors: `TooLong` as soon as it exceeds `max` bytes, `Unavailable`.
pub async fn read_limited(mut response: Response, max: usize) -> Result<Bytes, Error> {
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > max {
            return Err(Error::new(ErrorCode::TooLong, format!("the response exceeds {max} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

/// Why a request failed. It omits the URL, which may contain a secret.
pub fn describe(error: &reqwest::Error) -> String {
    let cause = std::iter::successors(std::error::Error::source(error), |cause| cause.source()).last();
    match (cause, error.status()) {
        _ if error.is_timeout() => "the request timed out".to_owned(),
        (Some(cause), _) => cause.to_string(),
        (None, Some(status)) => format!("HTTP {status}"),
        (None, None) => "the request failed".to_owned(),
    }
}

fn failed(error: reqwest::Error) -> Error {
    Error::new(ErrorCode::Unavailable, describe(&error))
}

fn invalid(detail: &str) -> Error {
    Error::new(ErrorCode::BadRequest, detail)
}

fn not_allowed() -> Error {
    invalid("the URL's address is not allowed; an operator can add its network to `outbound.allow` (`previews.allow` for link previews)")
}
