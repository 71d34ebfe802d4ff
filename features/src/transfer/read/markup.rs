//! Pure. Converts each source's markup to the dialect of `docs/use/formatting.md`.

pub use super::emoji::emoji;
use crate::platform::text::unescape_slack;

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// Alternatives that come first in every pattern, so that code and URLs are not formatted.
const VERBATIM: &str = r"(?<code>(?s:```.*?```)|`[^`\n]+`)|https?://[^\s<>]+";

fn pattern(alternatives: &str) -> Regex {
    Regex::new(&format!("{VERBATIM}|{alternatives}")).expect("a valid pattern")
}

/// `channel` returns the name of a channel id.
pub fn slack(text: &str, channel: &dyn Fn(&str) -> Option<String>) -> String {
    unescape_slack(&slack_spans(text, channel))
}

fn slack_spans(text: &str, channel: &dyn Fn(&str) -> Option<String>) -> String {
    // Senders of webhooks often leave other angle brackets unescaped, as in `Vec<T>`.
    const TOKEN: &str = r"<(?<target>(?:[@#]|![a-z]|[A-Za-z][A-Za-z0-9+.-]*://|mailto:|tel:)[^<>|]+)(?:\|(?<label>[^<>]*))?>";
    static TOKENS: LazyLock<Regex> = LazyLock::new(|| Regex::new(TOKEN).expect("a valid pattern"));
    static SPANS: LazyLock<Regex> = LazyLock::new(|| {
        pattern(&format!(r"{TOKEN}|\*\*+|~~+|\B\*(?<bold>[^*\s](?:[^*\n]*[^*\s])?)\*\B|\B~(?<struck>[^~\s](?:[^~\n]*[^~\s])?)~\B"))
    });
    if !text.contains(['<', '*', '~']) {
        return text.to_owned();
    }
    let convert = |found: &Captures| {
        let group = |name| found.name(name).map(|group| group.as_str());
        if let Some(code) = group("code") {
            let typed = |token: &Captures| token.name("label").map_or(&token["target"], |label| label.as_str()).to_owned();
            // Code cannot hold a link, so a URL that its label does not show follows the code.
            let hidden = TOKENS
                .captures_iter(code)
                .filter(|token| token["target"].split_once("://").is_some_and(|(_, rest)| !typed(token).ends_with(rest)));
            hidden.fold(TOKENS.replace_all(code, typed).into_owned(), |code, token| format!("{code} <{}>", &token["target"]))
        } else if let Some(target) = group("target") {
            slack_token(target, group("label").filter(|label| !label.is_empty()), channel)
        } else if let Some((inner, mark)) = group("bold").zip(Some("**")).or(group("struck").zip(Some("~~"))) {
            format!("{mark}{}{mark}", slack_spans(inner, channel))
        } else {
            found[0].to_owned()
        }
    };
    SPANS.replace_all(text, convert).into_owned()
}

fn slack_token(target: &str, label: Option<&str>, channel: &dyn Fn(&str) -> Option<String>) -> String {
    match (target.split_at_checked(1), label) {
        (Some(("@", user)), _) => format!("<@{user}>"),
        (Some(("#", id)), _) => channel(id).map_or_else(|| format!("#{}", label.unwrap_or(id)), |name| format!("<#{id}|{name}>")),
        (Some(("!", everyone @ ("here" | "channel" | "everyone"))), _) => format!("@{everyone}"),
        (Some(("!", command)), _) if command.starts_with("subteam^") => {
            format!("@{}", label.unwrap_or(&command["subteam^".len()..]).trim_start_matches('@'))
        }
        (Some(("!", command)), _) => label.unwrap_or(command).to_owned(),
        (_, Some(label)) if target.starts_with("http") || target.starts_with("mailto:") => {
            // GitHub's Slack app writes `<URL | label>`.
            let label = if target.ends_with(' ') { label.trim_start() } else { label };
            // `link` unescapes the URL, and `slack` does so again for the whole text.
            link(label, &target.replace('&', "&amp;"))
        }
        (_, Some(label)) if target.ends_with(label) => label.to_owned(),
        (_, Some(label)) => format!("{label} ({target})"),
        (_, None) => format!("<{target}>"),
    }
}

/// Converts only Slack's labelled links, which Mattermost accepts in attachments.
pub(super) fn slack_links(text: &str) -> String {
    static LINKS: LazyLock<Regex> = LazyLock::new(|| pattern(r"<(?<url>https?://[^<>|]+)\|(?<label>[^<>]*)>"));
    let convert = |found: &Captures| found.name("url").map_or_else(|| found[0].to_owned(), |url| link(&found["label"], url.as_str()));
    LINKS.replace_all(text, convert).into_owned()
}

/// Discord and Mattermost. `mention` receives the text after an `@`, and returns the length of the name there and its author key.
pub fn markdown(text: &str, mention: &dyn Fn(&str) -> Option<(usize, String)>) -> String {
    static SPANS: LazyLock<Regex> = LazyLock::new(|| {
        pattern(concat!(
            r"<@!?(?<user>\d+)>|<a?(?<emoji>:\w+:)\d+>|<t:(?<time>\d+)(?::\w)?>|(?<at>\B@)|\b__(?<strong>[^_\n]+)__\b",
            r"|!(?<image>\[[^\]\n]+\]\()|(?m:^>>> )(?<quote>(?s:.*))|¯\\_\(|\\(?<escaped>[\\*_~|`<>#@:.!()\[\]+-])"
        ))
    });
    let mut converted = String::with_capacity(text.len());
    let mut done = 0;
    while let Some(found) = SPANS.captures_at(text, done) {
        let whole = found.get_match();
        let group = |name| found.name(name).map(|group| group.as_str());
        converted.push_str(&text[done..whole.start()]);
        done = whole.end();
        let time = group("time").and_then(|seconds| jiff::Timestamp::from_second(seconds.parse().ok()?).ok());
        converted += &if let Some((length, key)) = group("at").and_then(|_| mention(&text[done..])) {
            done += length;
            format!("<@{key}>")
        } else if let Some(escaped) = group("escaped") {
            unescaped(escaped, &text[..whole.start()])
        } else if let Some(user) = group("user") {
            format!("<@{user}>")
        } else if let Some(time) = time {
            time.strftime("%Y-%m-%d %H:%M UTC").to_string()
        } else if let Some(strong) = group("strong") {
            format!("**{}**", markdown(strong, mention))
        } else if let Some(quote) = group("quote") {
            markdown(&format!("> {}", quote.replace('\n', "\n> ")), mention)
        } else {
            group("emoji").or(group("image")).unwrap_or(whole.as_str()).to_owned()
        };
    }
    converted + &text[done..]
}

/// The dialect has no escapes. A zero-width space keeps the character from starting any formatting.
fn unescaped(character: &str, before: &str) -> String {
    match character {
        "<" | "]" => format!("{character}\u{200b}"),
        "*" | "_" | "~" | "|" | ">" | "#" | "-" if !before.ends_with(char::is_alphanumeric) => format!("\u{200b}{character}"),
        _ => character.to_owned(),
    }
}

/// Slack has no headings, so a line that starts with `# ` gets a zero-width space.
pub(super) fn without_headings(text: &str) -> String {
    static MARKERS: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?m:^)(?<indent>[ >]*)(?<marker>#{1,6} )"));
    if !text.contains("# ") {
        return text.to_owned();
    }
    let convert = |found: &Captures| match found.name("marker") {
        Some(marker) => format!("{}\u{200b}{}", &found["indent"], marker.as_str()),
        None => found[0].to_owned(),
    };
    MARKERS.replace_all(text, convert).into_owned()
}

/// Either part may be empty. A label that a link cannot hold is followed by the URL. Slack escapes URLs as it does text.
pub(super) fn link(label: &str, url: &str) -> String {
    static LABEL: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"^(?:[^\[\]\n\r]|\[[^\[\]\n\r]*\])+$").expect("a valid pattern"));
    if url.trim().is_empty() {
        return label.to_owned();
    }
    let unescaped = unescape_slack(url);
    let target = unescaped.trim().replace(' ', "%20").replace('(', "%28").replace(')', "%29").replace('<', "%3C").replace('>', "%3E");
    let is_linkable = ["http://", "https://", "mailto:"].iter().any(|scheme| target.starts_with(scheme));
    match label {
        _ if label.trim().is_empty() || label == url || label == unescaped => {
            if is_linkable {
                format!("<{target}>")
            } else {
                target
            }
        }
        _ if is_linkable && LABEL.is_match(label) && !label.contains("](") => format!("[{label}]({target})"),
        _ => format!("{label} {target}"),
    }
}

pub(super) fn quote(text: &str) -> String {
    let lines = text.trim().lines().flat_map(|line| line.split('\r'));
    join(lines.map(|line| format!("> {line}").trim_end().to_owned()), "\n")
}

/// Joins the parts that are not blank.
pub(super) fn join(parts: impl IntoIterator<Item = String>, separator: &str) -> String {
    parts.into_iter().filter(|part| !part.trim().is_empty()).collect::<Vec<_>>().join(separator)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slack_markup_is_converted_outside_code() {
        let convert = |text| slack(text, &|id| (id == "C1").then(|| "general".into()));
        assert_eq!(convert("*hi <@U1|ann>* ~no~ _so_ 2*3*4 **x**"), "**hi <@U1>** ~~no~~ _so_ 2*3*4 **x**");
        assert_eq!(convert("&gt; <https://a.test/*x*?a&amp;b|see> &amp;lt;"), "> [see](https://a.test/*x*?a&b) &lt;");
        assert_eq!(convert("<!here> <#C1> <#C2|old> <!subteam^S1|@ops>"), "@here <#C1|general> #old @ops");
        assert_eq!(convert("```*a* &lt;T&gt; <http://a.test|a.test>```"), "```*a* <T> a.test```");
        assert_eq!(convert("`<https://a.test/commit/1f|1f>`"), "`1f` <https://a.test/commit/1f>");
    }

    #[test]
    fn a_slack_link_may_have_spaces_around_its_bar() {
        let convert = |text| slack(text, &|_| None);
        assert_eq!(convert("<https://a.test/pull/1 | Fix it>"), "[Fix it](https://a.test/pull/1)");
        assert_eq!(convert("<https://a.test/a (b)?c&amp;lt;d|e>"), "[e](https://a.test/a%20%28b%29?c&lt;d)");
        assert_eq!(convert("<https://a.test|a] b>"), "a] b https://a.test");
    }

    #[test]
    fn discord_and_mattermost_markup_is_converted_outside_code() {
        let convert = |text| markdown(text, &|rest| rest.starts_with("Ann Lee").then(|| (7, "1".into())));
        assert_eq!(convert("@Ann Lee, <@!2> x@Ann Lee `@Ann Lee` @all"), "<@1>, <@2> x@Ann Lee `@Ann Lee` @all");
        assert_eq!(convert("__so__ <a:wave:9> <t:60:R>\n>>> a\nb"), "**so** :wave: 1970-01-01 00:01 UTC\n> a\n> b");
    }

    #[test]
    fn reactions_become_emoji() {
        assert_eq!(["+1::skin-tone-4", "thinking_face", "❤", "our_logo"].map(emoji), ["👍🏽", "🤔", "❤️", ":our_logo:"]);
    }
}
