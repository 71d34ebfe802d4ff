//! Reads `mail.smtp_url`: where the SMTP server is, how the connection is protected, and the server's limits.

use url::Url;

/// Microsoft 365's limit for a mailbox, and the lowest among the common providers.
const CONNECTIONS: u32 = 3;
/// Microsoft 365 delays further messages instead of refusing them, so its rate cannot be learnt from replies.
const MICROSOFT_PER_MINUTE: u32 = 30;
const MICROSOFT_HOSTS: [&str; 3] = ["smtp.office365.com", "smtp-legacy.office365.com", "smtp-mail.outlook.com"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tls {
    Implicit,
    Required,
    Opportunistic,
    /// STARTTLS if it is offered, with any certificate (RFC 7435). Relays often have a self-signed one, and whoever could replace it could
    /// also hide the offer.
    Unverified,
    Off,
}

#[derive(Clone, Debug)]
pub struct Relay {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) tls: Tls,
    /// The name for `EHLO`, from the URL's path. May be empty.
    pub(super) client_name: String,
    /// Whether credentials may be sent over a connection without TLS.
    pub(super) allows_clear_text: bool,
    pub(super) connections: usize,
    /// The server's limit on messages, if it is known.
    pub(super) per_minute: Option<u32>,
}

impl Relay {
    pub fn parse(url: &str) -> Result<Self, &'static str> {
        const EXPECTED: &str = "expected a URL such as \"smtps://mail.example.org\"";
        let url = Url::parse(url).map_err(|_| EXPECTED)?;
        let host = url.host_str().ok_or(EXPECTED)?.trim_matches(['[', ']']).to_owned();
        let option = url.query_pairs().find(|(name, _)| name == "tls").map(|(_, value)| value);
        let (tls, port) = match (url.scheme(), option.as_deref()) {
            ("smtps", _) => (Tls::Implicit, 465),
            ("smtp", Some("required")) => (Tls::Required, 587),
            ("smtp", Some("opportunistic")) => (Tls::Opportunistic, 587),
            ("smtp", Some("none")) => (Tls::Off, 25),
            ("smtp", None) => (Tls::Unverified, 25),
            ("smtp", _) => return Err("`tls` must be required, opportunistic or none"),
            _ => return Err(EXPECTED),
        };
        let connections = limit(&url, "connections", 100).map_err(|()| "`connections` must be between 1 and 100")?;
        let per_minute = limit(&url, "per_minute", 1_000_000).map_err(|()| "`per_minute` must be between 1 and 1000000")?;
        // Any other option may be a misspelt request for TLS.
        let has_only_limits = url.query_pairs().all(|(name, _)| name == "connections" || name == "per_minute");
        let is_local = matches!(host.as_str(), "localhost" | "127.0.0.1" | "::1") && (has_only_limits || option.is_some());
        Ok(Self {
            port: url.port().unwrap_or(port),
            tls,
            client_name: url.path().trim_matches('/').to_owned(),
            allows_clear_text: is_local || option.as_deref() == Some("none"),
            connections: connections.unwrap_or(CONNECTIONS) as usize,
            per_minute: per_minute.or(MICROSOFT_HOSTS.contains(&host.to_lowercase().as_str()).then_some(MICROSOFT_PER_MINUTE)),
            host,
        })
    }

    /// Whether the URL neither asks for verified TLS nor permits credentials without it.
    pub fn would_expose_credentials(&self) -> bool {
        !self.verifies_certificate() && !self.allows_clear_text
    }

    pub(super) fn verifies_certificate(&self) -> bool {
        !matches!(self.tls, Tls::Unverified | Tls::Off)
    }
}

fn limit(url: &Url, option: &str, max: u32) -> Result<Option<u32>, ()> {
    let value = url.query_pairs().find(|(name, _)| name == option);
    value.map(|(_, value)| value.parse::<u32>().ok().filter(|limit| (1..=max).contains(limit)).ok_or(())).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_need_tls_or_an_explicit_choice() {
        let exposes = |url| Relay::parse(url).unwrap().would_expose_credentials();
        assert_eq!(["smtp://mx", "smtp://mx?starttls=true", "smtp://mx?TLS=required", "smtp://localhost?ssl"].map(exposes), [true; 4]);
        assert_eq!(["smtps://mx", "smtp://mx?tls=required", "smtp://mx?tls=none", "smtp://[::1]"].map(exposes), [false; 4]);
        assert!(!Relay::parse("smtp://mx?tls=opportunistic").unwrap().allows_clear_text);
        assert!(Relay::parse("smtp://mx?tls=true").is_err());
    }

    #[test]
    fn limits_come_from_the_url_or_the_provider() {
        let limits = |url: &str| Relay::parse(url).map(|relay| (relay.connections, relay.per_minute));
        assert_eq!(limits("smtps://mx"), Ok((3, None)));
        assert_eq!(limits("smtp://SMTP.office365.com?tls=required"), Ok((3, Some(30))));
        assert_eq!(limits("smtp://smtp.office365.com?per_minute=10&connections=100"), Ok((100, Some(10))));
        for option in ["connections=0", "connections=101", "connections=", "per_minute=0", "per_minute=1000001", "per_minute=fast"] {
            assert!(limits(&format!("smtps://mx?{option}")).is_err(), "{option}");
        }
        assert!(Relay::parse("smtp://localhost?connections=1").unwrap().allows_clear_text);
    }
}
