//! Detects a proxy that is missing from `edge.trusted_proxies`, whose clients therefore share the limits of one address.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use hyper::HeaderMap;
use parking_lot::Mutex;

use crate::peer::TrustedProxies;

/// How long the health note outlasts the last refusal.
const NOTE_DURATION: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct UnlistedProxy(Mutex<State>);

#[derive(Default)]
struct State {
    /// The last private, untrusted address that named a client. A connection can be refused before its headers are read.
    forwarder: Option<IpAddr>,
    last_refusal: Option<(IpAddr, Instant)>,
}

impl State {
    fn recently_refused(&self, now: Instant) -> Option<IpAddr> {
        self.last_refusal.filter(|(_, at)| now.duration_since(*at) < NOTE_DURATION).map(|(address, _)| address)
    }
}

impl UnlistedProxy {
    pub(super) fn on_request(&self, address: IpAddr, headers: &HeaderMap, proxies: &TrustedProxies) {
        if is_private(address) && headers.contains_key(proxies.header()) && !proxies.contains(address) {
            self.0.lock().forwarder = Some(address);
        }
    }

    pub(super) fn on_refusal(&self, address: IpAddr, now: Instant) {
        let mut state = self.0.lock();
        if state.forwarder != Some(address) {
            return;
        }
        let is_new = state.recently_refused(now).is_none();
        state.last_refusal = Some((address, now));
        drop(state);
        if is_new {
            tracing::warn!("{}", describe(address));
        }
    }

    pub(super) fn check(&self, now: Instant) -> Result<(), String> {
        self.0.lock().recently_refused(now).map_or(Ok(()), |address| Err(describe(address)))
    }
}

/// Anybody can send the header, so a public address is never suggested.
fn is_private(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_private() || address.is_loopback(),
        IpAddr::V6(address) => address.is_unique_local() || address.is_loopback(),
    }
}

fn describe(address: IpAddr) -> String {
    let address = address.to_canonical();
    format!("{address} forwards requests and has reached a limit; if it is your proxy, add it to edge.trusted_proxies")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refused_private_untrusted_forwarder_is_named() {
        let proxies = TrustedProxies { networks: vec!["10.0.0.1/32".parse().unwrap()], ..TrustedProxies::default() };
        let now = Instant::now();
        let refuse = |address: &str, header: &'static str| {
            let address: IpAddr = address.parse().unwrap();
            let mut headers = HeaderMap::new();
            headers.insert(header, "198.51.100.1".parse().unwrap());
            let unlisted = UnlistedProxy::default();
            unlisted.on_request(address, &headers, &proxies);
            assert_eq!(unlisted.check(now), Ok(()));
            unlisted.on_refusal(address, now);
            assert_eq!(unlisted.check(now + NOTE_DURATION), Ok(()));
            unlisted.check(now)
        };
        let note = refuse("::ffff:172.18.0.1", "x-forwarded-for").unwrap_err();
        assert!(note.starts_with("172.18.0.1 ") && note.contains("edge.trusted_proxies"), "{note}");
        assert_eq!(refuse("172.18.0.1", "x-other"), Ok(()));
        assert_eq!(refuse("10.0.0.1", "x-forwarded-for"), Ok(()));
        assert_eq!(refuse("203.0.113.9", "x-forwarded-for"), Ok(()));
    }
}
