//! Pure. Decides which origins may open a WebSocket or call the API. This stops another site's page from using a visitor's cookies or
//! network position.

/// Origins as browsers send them: `https://chat.example.com`, with a port unless it is the scheme's default. `https://*.example.com`
/// stands for the subdomains at any depth, and `*` for every origin.
#[derive(Clone, Debug, Default)]
pub struct Origins(Vec<Entry>);

#[derive(Clone, Debug)]
enum Entry {
    Exact {
        scheme: String,
        authority: String,
    },
    /// `parent` is the domain and any port.
    Subdomains {
        scheme: String,
        parent: String,
    },
    Any,
}

impl Entry {
    fn parse(entry: &str) -> Option<Self> {
        if entry == "*" {
            return Some(Self::Any);
        }
        let Some((scheme, parent)) = entry.split_once("://*.") else {
            return normalize(entry).map(|(scheme, authority)| Self::Exact { scheme, authority });
        };
        let is_domain = !parent.starts_with(['.', ':', '[']);
        normalize(&format!("{scheme}://{parent}")).filter(|_| is_domain).map(|(scheme, parent)| Self::Subdomains { scheme, parent })
    }

    fn matches(&self, page_scheme: &str, page_authority: &str) -> bool {
        match self {
            Self::Exact { scheme, authority } => scheme == page_scheme && authority == page_authority,
            Self::Subdomains { scheme, parent } => {
                let labels = page_authority.strip_suffix(parent.as_str()).and_then(|rest| rest.strip_suffix('.'));
                scheme == page_scheme && labels.is_some_and(|labels| !labels.is_empty() && !labels.contains(':'))
            }
            Self::Any => true,
        }
    }
}

impl Origins {
    /// Fails with the first entry that is neither an origin nor a wildcard.
    pub fn new(allowed: impl IntoIterator<Item = String>) -> Result<Self, String> {
        allowed.into_iter().map(|entry| Entry::parse(&entry).ok_or(entry)).collect::<Result<Vec<_>, _>>().map(Self)
    }

    /// `origin` yields all `Origin` headers, and `host` is the `Host` header. A request without an origin is not from a browser and is
    /// allowed. The request's own host is allowed with either scheme, because only a proxy may know whether TLS was used.
    pub fn allow<'a>(&self, origin: impl Iterator<Item = &'a [u8]>, host: Option<&str>) -> bool {
        is_allowed(self.0.iter(), origin, host)
    }

    /// Like `allow`, without the wildcards. They cover pages that the operator does not control, which must get nothing that a browser
    /// grants by itself, such as its cookies.
    pub fn allow_exactly<'a>(&self, origin: impl Iterator<Item = &'a [u8]>, host: Option<&str>) -> bool {
        is_allowed(self.0.iter().filter(|entry| matches!(entry, Entry::Exact { .. })), origin, host)
    }
}

fn is_allowed<'a, 'b>(
    mut entries: impl Iterator<Item = &'a Entry>,
    mut origin: impl Iterator<Item = &'b [u8]>,
    host: Option<&str>,
) -> bool {
    let Some(first) = origin.next() else { return true };
    if origin.next().is_some() {
        return false;
    }
    let Some((scheme, authority)) = std::str::from_utf8(first).ok().and_then(normalize) else { return false };
    let own = host
        .filter(|_| matches!(scheme.as_str(), "http" | "https"))
        .and_then(|host| without_default_port(&scheme, &host.to_ascii_lowercase()));
    own.as_deref() == Some(authority.as_str()) || entries.any(|entry| entry.matches(&scheme, &authority))
}

/// Returns the scheme and authority in lower case, without a default port. Rejects `null`, paths and user names. Packaged apps have schemes
/// of their own, as in `capacitor://localhost`.
fn normalize(origin: &str) -> Option<(String, String)> {
    let lower = origin.to_ascii_lowercase();
    let (scheme, authority) = lower.split_once("://")?;
    let is_scheme =
        scheme.starts_with(|c: char| c.is_ascii_alphabetic()) && scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
    let can_serve_pages = is_scheme && !matches!(scheme, "file" | "ws" | "wss");
    can_serve_pages.then(|| scheme.to_owned()).zip(without_default_port(scheme, authority))
}

fn without_default_port(scheme: &str, authority: &str) -> Option<String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte);
    if authority.is_empty() || !authority.bytes().all(is_plain) {
        return None;
    }
    let default_port = match scheme {
        "https" => ":443",
        "http" => ":80",
        _ => "",
    };
    Some(authority.strip_suffix(default_port).unwrap_or(authority).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(origin: &[&str], host: &str, allowed: bool) {
        let origins = Origins::new(["https://Chat.example.com:443".to_owned(), "http://localhost:5173".to_owned()]).unwrap();
        let headers = origin.iter().map(|text| text.as_bytes());
        assert_eq!(origins.allow(headers, Some(host)), allowed, "{origin:?} at {host}");
    }

    #[test]
    fn only_listed_origins_and_the_request_host_are_allowed() {
        check(&[], "example.com", true);
        check(&["https://chat.example.com"], "10.0.0.1:8080", true);
        check(&["https://CHAT.example.com"], "10.0.0.1:8080", true);
        check(&["http://chat.example.com"], "10.0.0.1:8080", false);
        check(&["https://chat.example.com:444"], "10.0.0.1:8080", false);
        check(&["https://evil-chat.example.com"], "10.0.0.1:8080", false);
        check(&["https://chat.example.com.evil.net"], "10.0.0.1:8080", false);
        check(&["https://evil.net#chat.example.com"], "10.0.0.1:8080", false);
        check(&["https://chat.example.com@evil.net"], "10.0.0.1:8080", false);
        check(&["https://chat.example.com/"], "10.0.0.1:8080", false);
        check(&["null"], "null", false);
        check(&["file://"], "", false);
        check(&[""], "", false);
        check(&["https://chat.example.com", "https://chat.example.com"], "10.0.0.1:8080", false);
        check(&["http://localhost:5173"], "localhost:8080", true);
        check(&["http://127.0.0.1:8080"], "127.0.0.1:8080", true);
        check(&["https://hub.example.org"], "hub.example.org", true);
        check(&["https://hub.example.org"], "hub.example.org:443", true);
        check(&["http://hub.example.org"], "hub.example.org:8080", false);
        check(&["http://[::1]:8080"], "[::1]:8080", true);
    }

    #[test]
    fn an_app_origin_is_allowed_only_if_it_is_listed() {
        let origins = Origins::new(["tauri://localhost".to_owned()]).unwrap();
        for (origin, allowed) in [("tauri://localhost", true), ("ionic://localhost", false), ("tauri://other", false)] {
            assert_eq!(origins.allow([origin.as_bytes()].into_iter(), Some("localhost")), allowed, "{origin}");
        }
    }

    #[test]
    fn a_wildcard_covers_subdomains_with_its_scheme_and_port_but_is_never_exact() {
        for (entry, origin, allowed) in [
            ("https://*.shop.example", "https://acorn.shop.example", true),
            ("https://*.Shop.example:443", "https://eu.ACORN.shop.example", true),
            ("https://*.shop.example", "https://shop.example", false),
            ("https://*.shop.example", "https://.shop.example", false),
            ("https://*.shop.example", "https://workshop.example", false),
            ("https://*.shop.example", "https://acorn.shop.example.other.example", false),
            ("https://*.shop.example", "https://other.example/.shop.example", false),
            ("https://*.shop.example", "https://other.example:1.shop.example", false),
            ("https://*.shop.example", "https://acorn.shop.example:8443", false),
            ("https://*.shop.example", "http://acorn.shop.example", false),
            ("https://*.shop.example", "https://*.shop.example", false),
            ("http://*.localhost:3000", "http://acorn.localhost:3000", true),
            ("http://*.localhost:3000", "http://acorn.localhost", false),
            ("*", "http://other.example:81", true),
            ("*", "capacitor://localhost", true),
            ("*", "null", false),
        ] {
            let origins = Origins::new([entry.to_owned()]).unwrap();
            let headers = || [origin.as_bytes()].into_iter();
            assert_eq!(origins.allow(headers(), Some("chat.example")), allowed, "{origin} with {entry}");
            assert!(!origins.allow_exactly(headers(), Some("chat.example")), "{origin} with {entry}");
        }
    }

    #[test]
    fn error_names_the_invalid_entry() {
        for entry in ["example.com", "*.example.com", "https://*", "https://*.", "https://*.:443", "https://a.*.com", "https://*.*.com"] {
            assert_eq!(Origins::new([entry.to_owned()]).unwrap_err(), entry);
        }
    }
}
