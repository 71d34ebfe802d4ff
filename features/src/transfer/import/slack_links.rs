//! Pure. Finds the links to Slack's conversations and messages in a text, and spells their replacements.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;
use url::Url;

pub struct Link {
    pub range: Range<usize>,
    /// Its id. An old link to a message has the channel's name instead.
    pub conversation: String,
    /// The message's key. `None` in a link to the conversation.
    pub message: Option<String>,
}

impl Link {
    /// Points the link at `path` under `base`. Message text has no relative links, so without a base the path becomes the fragment of
    /// Slack's URL, which the web client follows.
    pub fn redirect(&self, text: &mut String, base: &str, path: &str) {
        let original = text[self.range.clone()].split('#').next().unwrap_or_default();
        let url = if base.is_empty() { format!("{original}#{path}") } else { format!("{base}{path}") };
        text.replace_range(self.range.clone(), &url);
    }
}

/// Whether the texts differ at most in the bases of redirected links.
pub(crate) fn differ_only_in_base(first: &str, second: &str) -> bool {
    static BASE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"https?://[^\s<>()]*?(/r/[0-9a-f-]{36})").expect("a valid pattern"));
    BASE.replace_all(first, "$1") == BASE.replace_all(second, "$1")
}

/// Leaves out code, links within other URLs, and redirected links.
pub fn find(text: &str) -> Vec<Link> {
    const CODE_OR_URL: &str = r#"(?s:```.*?```)|`[^`\n]+`|https?://[[:graph:]…&&[^<>()\[\]`"*|]]+"#;
    static CANDIDATES: LazyLock<Regex> = LazyLock::new(|| Regex::new(CODE_OR_URL).expect("a valid pattern"));
    if !text.contains("slack.com/") {
        return Vec::new();
    }
    let link = |found: regex::Match| {
        let url = found.as_str().trim_end_matches(['.', ',', ';', ':', '!', '?', '\'', '_', '~']);
        let (conversation, ts) = parse(url)?;
        // A key is the JSON of `ts`.
        Some(Link { range: found.start()..found.start() + url.len(), conversation, message: ts.map(|ts| format!("\"{ts}\"")) })
    };
    CANDIDATES.find_iter(text).filter_map(link).collect()
}

/// The conversation and the message's `ts`. An export does not name its domain, but ids are unique across workspaces.
fn parse(url: &str) -> Option<(String, Option<String>)> {
    let url = Url::parse(url).ok().filter(|_| !url.contains("#/r/"))?;
    url.domain().filter(|host| *host == "slack.com" || host.ends_with(".slack.com"))?;
    let path: Vec<&str> = url.path_segments()?.filter(|segment| !segment.is_empty()).collect();
    let (conversation, ts) = match path[..] {
        ["archives" | "messages", id] | ["client", _, id] => {
            let is_id = id.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
            return is_id.then(|| (id.to_owned(), None));
        }
        ["archives" | "messages", conversation, ts] | ["client", _, conversation, ts] => (conversation, ts),
        ["client", _, _, "thread", thread] => thread.split_once('-')?,
        _ => return None,
    };
    let digits = ts.trim_start_matches('p').replace('.', "");
    let is_time = digits.len() == 16 && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_time.then(|| (conversation.to_owned(), Some(format!("{}.{}", &digits[..10], &digits[10..]))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_link_is_found_without_its_surroundings() {
        let key = Some("\"1700000000.000100\"");
        for (url, conversation, message) in [
            ("https://a.slack.com/archives/C1/p1700000000000100", "C1", key),
            ("https://a.enterprise.slack.com/archives/G1/p1700000000000100?thread_ts=1600000000.000200&cid=G1", "G1", key),
            ("http://a.slack.com/archives/general/p1700000000000100", "general", key),
            ("https://app.slack.com/client/T1/C2/thread/C1-1700000000.000100", "C1", key),
            ("https://app.slack.com/client/T1/C1/1700000000.000100", "C1", key),
            ("https://app.slack.com/client/T1/C1", "C1", None),
            ("https://a.slack.com/messages/C1/", "C1", None),
        ] {
            for text in [format!("<{url}>"), format!("é [this]({url})"), format!("See _{url}_."), format!("`a` {url}を見て")] {
                let [link] = &find(&text)[..] else { panic!("expected one link in {text}") };
                assert_eq!((&text[link.range.clone()], link.conversation.as_str(), link.message.as_deref()), (url, conversation, message));
            }
        }
    }

    #[test]
    fn a_redirected_link_has_the_same_target_with_or_without_a_base() {
        const ROOM: &str = "/r/0190a000-0000-7000-8000-00000000aaaa";
        let redirected = |base: &str, seq: u64| {
            let mut text = "[a](https://a.slack.com/archives/C1#top)".to_owned();
            find(&text).remove(0).redirect(&mut text, base, &format!("{ROOM}/{seq}"));
            text
        };
        assert_eq!(redirected("https://b.test/chat", 5), format!("[a](https://b.test/chat{ROOM}/5)"));
        assert_eq!(redirected("", 5), format!("[a](https://a.slack.com/archives/C1#{ROOM}/5)"));
        assert!(find(&redirected("", 5)).is_empty());
        assert!(differ_only_in_base(&redirected("https://b.test/chat", 5), &redirected("", 5)));
        assert!(!differ_only_in_base(&redirected("https://b.test/chat", 5), &redirected("", 6)));
    }

    #[test]
    fn code_and_other_urls_are_left_out() {
        for text in [
            "`https://a.slack.com/archives/C1`",
            "```\nhttps://a.slack.com/archives/C1\n```",
            "https://notslack.com/archives/C1",
            "https://mirror.test/https://a.slack.com/archives/C1",
            "https://a.slack.com/archives/general",
            "https://a.slack.com/archives/C1/…",
            "https://a.slack.com/archives/C1/p17",
            "https://a.slack.com/files/U1/F1/a.png",
        ] {
            assert!(find(text).is_empty(), "{text}");
        }
    }
}
