//! Link rules: lists of blocked or allowed domains. A domain includes its subdomains.

use std::collections::{BTreeSet, HashMap};

use linkify::{LinkFinder, LinkKind};
use schema::rest::{ModerationRule, RuleKind};
use url::Url;

use super::validate::{invalid, values};
use crate::platform::text as markdown;

#[derive(Default)]
pub struct Links {
    /// The rules that list each domain.
    listed: HashMap<String, BTreeSet<usize>>,
    allow_lists: BTreeSet<usize>,
}

impl Links {
    pub fn new(rules: &[ModerationRule]) -> Result<Self, String> {
        let mut links = Self::default();
        for (index, rule) in rules.iter().enumerate() {
            match rule.kind {
                RuleKind::AllowedLinks => _ = links.allow_lists.insert(index),
                RuleKind::BlockedLinks => {}
                _ => continue,
            }
            for value in values(rule) {
                let domain =
                    parse_domain(value).ok_or_else(|| invalid(rule, &format!("\"{value}\" is not a domain such as example.org")))?;
                links.listed.entry(domain).or_default().insert(index);
            }
        }
        Ok(links)
    }

    pub fn scan(&self, text: &str, hits: &mut Vec<usize>) {
        if self.listed.is_empty() && self.allow_lists.is_empty() {
            return;
        }
        for (host, is_link) in hosts(text) {
            let domains = std::iter::successors(Some(host.as_str()), |domain| domain.split_once('.').map(|(_, parent)| parent));
            let listing: BTreeSet<usize> = domains.filter_map(|domain| self.listed.get(domain)).flatten().copied().collect();
            hits.extend(listing.difference(&self.allow_lists));
            if is_link {
                hits.extend(self.allow_lists.difference(&listing));
            }
        }
    }
}

/// The domain that a rule's value names.
pub(crate) fn parse_domain(value: &str) -> Option<String> {
    let url = parse(value.trim_start_matches(['*', '.'])).filter(|url| url.path() == "/");
    url.and_then(host).filter(|domain| !domain.contains(['*', ',']))
}

/// Each host in the text, and whether it is certainly a link. A bare name may be a file, such as `main.rs`.
fn hosts(text: &str) -> BTreeSet<(String, bool)> {
    let mut found = BTreeSet::new();
    let mut add = |url: Option<Url>, is_link: bool| found.extend(url.and_then(host).map(|host| (host, is_link)));
    let mut finder = LinkFinder::new();
    finder.url_must_have_scheme(false).kinds(&[LinkKind::Url]);
    for link in finder.links(text) {
        let link = link.as_str().to_lowercase();
        add(parse(&link), link.contains("://") || link.starts_with("www."));
    }
    // Browsers accept hosts that the finder does not, such as percent-encoded ones.
    for rest in text.split("://").skip(1) {
        let authority = rest.split(|c: char| !c.is_alphanumeric() && !".-_%@:。".contains(c)).next().unwrap_or_default();
        add(parse(authority.trim_end_matches('_')), true);
    }
    for url in markdown::links(&markdown::parse(text, false)) {
        add(Url::parse(url).ok(), true);
        add(decode_references(url).and_then(|decoded| Url::parse(&decoded).ok()), true);
    }
    found
}

/// Decodes numeric character references, as a client that renders CommonMark would. `None` if there are none.
fn decode_references(url: &str) -> Option<String> {
    let decode = |part: &str| {
        let (number, rest) = part.split_once(';')?;
        let code = number.strip_prefix(['x', 'X']).map_or_else(|| number.parse(), |hex| u32::from_str_radix(hex, 16));
        Some(format!("{}{rest}", char::from_u32(code.ok()?)?))
    };
    let (start, rest) = url.split_once("&#")?;
    Some(rest.split("&#").fold(start.to_owned(), |url, part| url + &decode(part).unwrap_or_else(|| format!("&#{part}"))))
}

fn parse(address: &str) -> Option<Url> {
    if address.contains("://") { Url::parse(address).ok() } else { Url::parse(&format!("https://{address}")).ok() }
}

fn host(url: Url) -> Option<String> {
    url.host_str().map(|host| host.trim_end_matches('.').to_owned()).filter(|host| !host.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_of_every_clickable_link_is_found() {
        for text in [
            "||[a](https://\\spam.example)||",
            "    <https://good.example!@spam.example>",
            "https://good.example;@spam.example",
            "[a](https://spam&#46;ex&#x61;mple)",
        ] {
            assert!(hosts(text).contains(&("spam.example".into(), true)), "{text}");
        }
        for text in ["**https://good.example**, ok", "[a](https://good.example/a)", "main.rs ben@other.example"] {
            assert!(hosts(text).iter().all(|(host, is_link)| host == "good.example" || !is_link), "{text}");
        }
    }
}
