//! Applies the address policy to a user-supplied URL that a proxy fetches.
//!
//! The proxy resolves a name again and may get another address. With HTTPS, that host would lack a certificate for the name. Plain HTTP
//! has no such check, so the proxy is given the address that this node approved.

use std::net::IpAddr;
use std::time::Duration;

use reqwest::{Method, RequestBuilder, header};
use schema::ErrorCode;
use schema::error::RequestError;
use tokio::time::Instant;
use url::{Position, Url};

use super::{Outbound, Policy, look_up, not_allowed};

/// A request on a pooled connection should not wait for DNS.
const LOOKUP_LIFETIME: Duration = Duration::from_secs(30);

impl Outbound {
    pub(super) async fn through_proxy(&self, method: Method, mut url: Url) -> Result<RequestBuilder, RequestError> {
        let Some(address) = self.approve(&url).await?.filter(|_| url.scheme() == "http") else {
            return Ok(self.trusted().request(method, url));
        };
        let host = url[Position::BeforeHost..Position::AfterPort].to_owned();
        url.set_ip_host(address).map_err(|()| not_allowed())?;
        Ok(self.trusted().request(method, url).header(header::HOST, host))
    }

    /// Returns the address to insist on, if any.
    pub(super) async fn approve(&self, url: &Url) -> Result<Option<IpAddr>, RequestError> {
        let Some(name) = url.domain() else { return Ok(None) };
        let addresses = match self.0.lookups.get(name).filter(|(at, _)| at.elapsed() < LOOKUP_LIFETIME) {
            Some((_, addresses)) => addresses,
            None => {
                let addresses = look_up(name).await;
                self.0.lookups.insert(name.to_owned(), (Instant::now(), addresses.clone()));
                addresses
            }
        };
        decide(&self.0.policy, self.0.trusts_proxy, &addresses)
    }
}

/// The proxy may choose any of a name's addresses, so all must be allowed.
fn decide(policy: &Policy, trusts_proxy: bool, addresses: &[IpAddr]) -> Result<Option<IpAddr>, RequestError> {
    if !addresses.iter().all(|address| policy.allows(*address)) {
        return Err(not_allowed());
    }
    if trusts_proxy && (policy.public || !addresses.is_empty()) {
        return Ok(None);
    }
    let unresolved = "the URL's host name does not resolve on this node; if only the proxy resolves names, set `outbound.trust_proxy`";
    let address =
        addresses.iter().min_by_key(|address| address.is_ipv6()).ok_or_else(|| RequestError::new(ErrorCode::Unavailable, unresolved))?;
    Ok(Some(*address))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_gets_only_names_whose_addresses_are_all_allowed() {
        let outcome = |public, trusts_proxy, addresses: &str| {
            let addresses: Vec<IpAddr> = addresses.split_whitespace().map(|address| address.parse().unwrap()).collect();
            decide(&Policy { public, networks: Vec::new() }, trusts_proxy, &addresses).map_err(|error| error.code)
        };
        assert_eq!(outcome(true, false, "2a00::1 172.32.0.1"), Ok("172.32.0.1".parse().ok()));
        assert_eq!(outcome(true, false, "172.32.0.1 10.0.0.1"), Err(ErrorCode::BadRequest));
        assert_eq!(outcome(true, false, ""), Err(ErrorCode::Unavailable));
        assert_eq!(outcome(true, true, ""), Ok(None));
        assert_eq!(outcome(true, true, "10.0.0.1"), Err(ErrorCode::BadRequest));
        assert_eq!(outcome(false, true, ""), Err(ErrorCode::Unavailable));
    }
}
