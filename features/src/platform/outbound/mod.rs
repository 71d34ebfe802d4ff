//! The node's requests to other services: pooled HTTP clients, the address policy for users' URLs, and the reasons for refusals.

mod oauth;
mod policy;
mod proxied;
mod proxies;
mod refusal;
mod transport;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hubbub_credentials::Verifier;
use quick_cache::sync::Cache;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, Method, RequestBuilder, Response, header};
use schema::ErrorCode;
use schema::error::RequestError;
use tokio::sync::watch;
use tokio::time::Instant;
use url::{Host, Url};

pub(crate) use oauth::AccessToken;
pub use policy::Policy;
pub(crate) use refusal::is_code;
pub use refusal::{Refusal, redact, retry_after, shorten_s3_error};
pub(crate) use transport::proxy_for;
use transport::{CONNECT_TIMEOUT, TIMEOUT, build, builder};
pub use transport::{certificate_advice, http1_builder};
pub use transport::{describe_proxies, set_extra_roots, unpooled_client};
pub(crate) use transport::{installed_roots, with_system_roots};

const REDIRECTS_MAX: usize = 5;
const URL_BYTES_MAX: usize = 2048;
pub(crate) const PAUSED: &str = "outbound deliveries have been paused since a restore";

#[derive(Clone)]
pub struct Outbound(Arc<Clients>);

/// The clients are built on first use, because loading the system's certificates takes time and memory.
struct Clients {
    policy: Policy,
    roots: Verifier,
    trusted: OnceLock<Client>,
    checked: OnceLock<Client>,
    trusts_proxy: bool,
    /// The addresses of names that a proxy is asked for.
    lookups: Cache<String, (Instant, Vec<IpAddr>)>,
    is_paused: watch::Sender<bool>,
}

impl Outbound {
    /// `roots_pem`: certificate authorities to trust besides the system's; may be empty.
    pub fn new(policy: Policy, roots_pem: &[u8]) -> anyhow::Result<Self> {
        Self::with_proxy_trust(policy, roots_pem, false)
    }

    /// With `trusts_proxy`, the proxy is relied on to keep a public name from reaching a private address.
    pub fn with_proxy_trust(policy: Policy, roots_pem: &[u8], trusts_proxy: bool) -> anyhow::Result<Self> {
        let roots = transport::parse_roots(roots_pem)?;
        let lookups = Cache::new(256);
        let is_paused = watch::Sender::new(false);
        Ok(Self(Arc::new(Clients { policy, roots, trusted: OnceLock::new(), checked: OnceLock::new(), trusts_proxy, lookups, is_paused })))
    }

    /// Pauses or resumes the webhooks, pushes and e-mail of the features that share this value. A pause must precede their start.
    pub fn set_paused(&self, is_paused: bool) {
        self.0.is_paused.send_replace(is_paused);
    }

    pub(crate) fn is_paused(&self) -> bool {
        *self.0.is_paused.borrow()
    }

    /// Returns at once unless deliveries are paused.
    pub(crate) async fn resumed(&self) {
        // It cannot fail, because `self` holds the sender.
        _ = self.0.is_paused.subscribe().wait_for(|is_paused| !is_paused).await.is_ok();
    }

    /// The client for URLs from the operator's configuration, which may be private. It follows the proxy variables, and no redirects.
    pub fn trusted(&self) -> &Client {
        self.0.trusted.get_or_init(|| build(builder(&self.0.roots)))
    }

    /// Starts a request to a user-supplied URL, through the proxy if there is one. Errors: `BadRequest`, `Unavailable`.
    pub async fn prepare(&self, method: Method, url: &str) -> Result<RequestBuilder, RequestError> {
        let url = self.parse(url)?;
        if proxy_for(&url).is_some() { Box::pin(self.through_proxy(method, url)).await } else { Ok(self.direct().request(method, url)) }
    }

    /// Like `prepare`, but never uses a proxy.
    pub fn request(&self, method: Method, url: &str) -> Result<RequestBuilder, RequestError> {
        let url = self.parse(url)?;
        Ok(self.direct().request(method, url))
    }

    /// Resolves a host once, and uses only the addresses that the policy allows.
    fn direct(&self) -> &Client {
        self.0.checked.get_or_init(|| build(builder(&self.0.roots).no_proxy().dns_resolver(Arc::new(Resolver(self.0.policy.clone())))))
    }

    /// Fetches a user-supplied URL, applying the policy to each redirect.
    pub(crate) async fn get_following(&self, url: &str) -> Result<Response, RequestError> {
        self.get_with_timeout(url, TIMEOUT).await
    }

    /// Like `get_following`, with another timeout.
    pub(crate) async fn get_with_timeout(&self, url: &str, timeout: Duration) -> Result<Response, RequestError> {
        Ok(self.follow(url, "*/*", timeout).await?.1)
    }

    /// Also returns the final URL, because the response's own may have an address in place of the host name.
    pub(crate) async fn follow(&self, url: &str, accept: &str, timeout: Duration) -> Result<(Url, Response), RequestError> {
        let mut url = self.parse(url)?;
        for _ in 0..=REDIRECTS_MAX {
            let request = self.prepare(Method::GET, url.as_str()).await?.header(header::ACCEPT, accept);
            let response = request.timeout(timeout).send().await.map_err(failed)?;
            match redirect_target(&url, &response) {
                Some(next) => url = next,
                None => return Ok((url, response)),
            }
        }
        Err(invalid("the URL redirects too often"))
    }

    /// Validates a user-supplied URL without connecting to it.
    pub async fn check(&self, url: &str) -> Result<(), RequestError> {
        let url = self.parse(url)?;
        if proxy_for(&url).is_some() {
            self.approve(&url).await.map_err(|error| invalid(&error.message))?;
        } else if let Some(name) = url.domain() {
            resolve(&self.0.policy, name).await?;
        }
        Ok(())
    }

    /// Checks address literals here, since they never reach the resolver.
    pub(crate) fn parse(&self, url: &str) -> Result<Url, RequestError> {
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
}

/// Like browsers, it accepts a `Location` in UTF-8.
pub fn redirect_target(url: &Url, response: &Response) -> Option<Url> {
    let location = response.headers().get(header::LOCATION).filter(|_| response.status().is_redirection())?;
    url.join(str::from_utf8(location.as_bytes()).ok()?).ok()
}

struct Resolver(Policy);

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let policy = self.0.clone();
        Box::pin(async move { Ok(Box::new(resolve(&policy, name.as_str()).await?.into_iter()) as Addrs) })
    }
}

/// Empty if the name does not resolve.
async fn look_up(name: &str) -> Vec<IpAddr> {
    let found = tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::lookup_host((name, 0))).await.ok().and_then(Result::ok);
    found.into_iter().flatten().map(|address| address.ip()).collect()
}

async fn resolve(policy: &Policy, name: &str) -> Result<Vec<SocketAddr>, RequestError> {
    let found = look_up(name).await;
    if found.is_empty() {
        return Err(invalid("the URL's host name does not resolve"));
    }
    let allowed: Vec<SocketAddr> = found.into_iter().filter(|address| policy.allows(*address)).map(|address| (address, 0).into()).collect();
    if allowed.is_empty() { Err(not_allowed()) } else { Ok(allowed) }
}

/// Reads a response body. Errors: `TooLong` as soon as it exceeds `max` bytes, `Unavailable`.
pub async fn read_limited(mut response: Response, max: usize) -> Result<Bytes, RequestError> {
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > max {
            return Err(RequestError::new(ErrorCode::TooLong, format!("the response exceeds {max} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body.freeze())
}

/// Why a request failed. It omits the URL, which may contain a secret.
pub fn describe(error: &reqwest::Error) -> String {
    let cause = std::iter::successors(std::error::Error::source(error), |cause| cause.source()).last();
    let reason = match (cause, error.status()) {
        _ if error.is_timeout() => "the request timed out".to_owned(),
        (Some(cause), _) => cause.to_string(),
        (None, Some(status)) => format!("HTTP {status}"),
        (None, None) => "the request failed".to_owned(),
    };
    if let Some(advice) = certificate_advice(&reason) {
        format!("{reason} ({advice})")
    } else if error.is_connect() && error.url().and_then(proxy_for).is_some() {
        format!("{reason} (through the proxy)")
    } else {
        reason
    }
}

/// Like `describe`, for a user's URL. A proxy may have tried a private address, so only the log says why it could not connect.
pub(crate) fn describe_to_user(error: &reqwest::Error) -> String {
    if !error.is_connect() || error.url().and_then(proxy_for).is_none() {
        return describe(error);
    }
    tracing::warn!(reason = describe(error), "cannot connect to a user's URL");
    "cannot connect through the proxy; the server log has the reason".to_owned()
}

fn failed(error: reqwest::Error) -> RequestError {
    RequestError::new(ErrorCode::Unavailable, describe_to_user(&error))
}

fn invalid(detail: &str) -> RequestError {
    RequestError::new(ErrorCode::BadRequest, detail)
}

fn not_allowed() -> RequestError {
    invalid("the URL's address is not allowed; an operator can add its network to `outbound.allow` (`previews.allow` for link previews)")
}
