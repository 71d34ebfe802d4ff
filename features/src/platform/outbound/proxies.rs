//! Interprets the proxy variables.

use std::net::IpAddr;

use ipnet::IpNet;
use url::{Host, Url};

pub(crate) struct Proxies {
    http: Option<Url>,
    https: Option<Url>,
    exceptions: Vec<Exception>,
}

/// An entry of `NO_PROXY`.
struct Exception {
    hosts: Hosts,
    port: Option<u16>,
}

enum Hosts {
    All,
    Network(IpNet),
    /// Includes its subdomains.
    Domain(String),
}

impl Proxies {
    pub fn new(variable: impl Fn(&str) -> String) -> Self {
        let proxy = |name: &str| parse_url(&variable(name)).or_else(|| parse_url(&variable("ALL_PROXY")));
        let exceptions = variable("NO_PROXY").replace(',', " ").split_whitespace().map(Exception::parse).collect();
        Self { http: proxy("HTTP_PROXY"), https: proxy("HTTPS_PROXY"), exceptions }
    }

    pub fn is_empty(&self) -> bool {
        self.http.is_none() && self.https.is_none()
    }

    /// The proxy's URL, with its credentials.
    pub fn of(&self, url: &Url) -> Option<&Url> {
        let proxy = if url.scheme() == "http" { self.http.as_ref() } else { self.https.as_ref() };
        proxy.filter(|_| !self.exceptions.iter().any(|exception| exception.covers(url)))
    }
}

/// A SOCKS URL is returned, so that requests fail instead of bypassing the proxy.
pub(crate) fn parse_url(value: &str) -> Option<Url> {
    let url = if value.contains("://") { Url::parse(value) } else { Url::parse(&format!("http://{}", value.trim())) };
    url.ok().filter(|url| url.has_host() && matches!(url.scheme(), "http" | "https" | "socks4" | "socks4a" | "socks5" | "socks5h"))
}

impl Exception {
    fn parse(entry: &str) -> Self {
        // An IPv6 address can have a port only after brackets.
        let with_port = entry.rsplit_once(':').filter(|(host, _)| host.ends_with(']') || !host.contains(':'));
        let with_port = with_port.and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
        let host = with_port.map_or(entry, |(host, _)| host).trim_matches(['[', ']']);
        let hosts = match host.parse::<IpNet>().or_else(|_| host.parse::<IpAddr>().map(IpNet::from)) {
            Ok(network) => Hosts::Network(network),
            Err(_) if host == "*" => Hosts::All,
            Err(_) => Hosts::Domain(host.strip_prefix("*.").unwrap_or(host).trim_matches('.').to_lowercase()),
        };
        Self { hosts, port: with_port.map(|(_, port)| port) }
    }

    fn covers(&self, url: &Url) -> bool {
        let has_host = match (&self.hosts, url.host()) {
            (Hosts::All, _) => true,
            (Hosts::Network(network), Some(Host::Ipv4(address))) => network.contains(&IpAddr::V4(address)),
            (Hosts::Network(network), Some(Host::Ipv6(address))) => network.contains(&IpAddr::V6(address)),
            (Hosts::Domain(domain), Some(Host::Domain(name))) => {
                name.trim_end_matches('.').strip_suffix(domain.as_str()).is_some_and(|start| start.is_empty() || start.ends_with('.'))
            }
            _ => false,
        };
        has_host && self.port.is_none_or(|port| Some(port) == url.port_or_known_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxy(variables: &[(&str, &str)], url: &str) -> Option<String> {
        let variable = |name: &str| variables.iter().find(|(key, _)| *key == name).map_or(String::new(), |(_, value)| (*value).to_owned());
        Proxies::new(variable).of(&url.parse().unwrap()).map(ToString::to_string)
    }

    #[test]
    fn an_exception_covers_its_hosts_on_its_port() {
        for (list, direct, proxied) in [
            ("a.test:9200", "http://a.test:9200", "http://a.test:9201"),
            ("a.test:443", "https://b.a.test", "http://b.a.test"),
            (".A.test:80", "http://a.test.", "http://ba.test"),
            ("x.test, *.a.test", "http://b.a.test:1", "http://a.test.example"),
            ("127.0.0.1:9000", "http://127.0.0.1:9000", "http://127.0.0.1"),
            ("x.test 10.0.0.0/8", "http://10.1.2.3:1", "http://11.1.2.3"),
            ("[::1]:9000", "http://[::1]:9000", "http://[::1]:1"),
            ("[::1]", "http://[::1]:9000", "http://[::2]"),
            ("fd00::1:80", "http://[fd00::1:80]:1", "http://[fd00::1]"),
            ("fd00::/8", "http://[fd00::1]", "http://[fe00::1]"),
            ("*:81,.,a.test:x", "http://127.0.0.1:81", "http://a.test"),
        ] {
            let variables = [("ALL_PROXY", "proxy.test:3128"), ("NO_PROXY", list)];
            assert_eq!(proxy(&variables, direct), None, "{list}");
            assert_eq!(proxy(&variables, proxied).as_deref(), Some("http://proxy.test:3128/"), "{list}");
        }
    }

    #[test]
    fn the_variable_of_the_scheme_wins() {
        let variables = [("ALL_PROXY", "socks5://all.test"), ("HTTPS_PROXY", "https://ann:p%40ss@secure.test")];
        assert_eq!(proxy(&variables, "https://a.test").as_deref(), Some("https://ann:p%40ss@secure.test/"));
        assert_eq!(proxy(&variables, "http://a.test").as_deref(), Some("socks5://all.test"));
        assert_eq!(proxy(&variables[1..], "http://a.test"), None);
    }
}
