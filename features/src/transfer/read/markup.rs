//! Pure. Converts each source's markup to the dialect of `docs/use/formatting.md`.

pub use crate::platform::text::unescape_slack as slack_unescape;

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// Alternatives that come first in every pattern, so that code and URLs are not formatted.
const VERBATIM: &str = r"(?<code>(?s:```.*?```)|`[^`\n]+`)|https?://[^\s<>]+";

fn pattern(alternatives: &str) -> Regex {
    Regex::new(&format!("{VERBATIM}|{alternatives}")).expect("a valid pattern")
}

/// `channel` returns the name of a channel id.
pub fn slack(text: &str, channel: &dyn Fn(&str) -> Option<String>) -> String {
    slack_unescape(&slack_spans(text, channel))
}

fn slack_spans(text: &str, channel: &dyn Fn(&str) -> Option<String>) -> String {
    // Senders of webhooks often leave other angle brackets unescaped, as in `Vec<T>`.
    const TOKEN: &str = r"<(?<target>(?:[@#]|![a-z]|[A-Za-z][A-Za-z0-9+.-]*://|mailto:|tel:)[^<>|]+)(?:\|(?<label>[^<>]*))?>";
    static TOKENS: LazyLock<Regex> = LazyLock::new(|| Regex::new(TOKEN).expect("a valid pattern"));
    static SPANS: LazyLock<Regex> = LazyLock::new(|| {
        pattern(&format!(r"{TOKEN}|\*\*+|~~+|\B\*(?<bold>[^*\s](?:[^*\n]*[^*\s])?)\*\B|\B~(?<struck>[^~\s](?:[^~\n]*[^~\s])?)~\B"))
    });
    let convert = |found: &Captures| {
        let group = |name| found.name(name).map(|group| group.as_str());
        if let Some(code) = group("code") {
            let typed = |token: &Captures| token.name("label").map_or(&token["target"], |label| label.as_str()).to_owned();
            TOKENS.replace_all(code, typed).into_owned()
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
        (Some(("!", command)), _) => label.unwrap_or(command).to_owned(),
        (_, Some(label)) if target.starts_with("http") || target.starts_with("mailto:") => {
            format!("[{label}]({})", target.replace('(', "%28").replace(')', "%29"))
        }
        (_, Some(label)) => label.to_owned(),
        (_, None) => format!("<{target}>"),
    }
}

/// Discord and Mattermost. `mention` receives the text after an `@`, and returns the length of the name there and its author key.
pub fn markdown(text: &str, mention: &dyn Fn(&str) -> Option<(usize, String)>) -> String {
    static SPANS: LazyLock<Regex> = LazyLock::new(|| {
        pattern(concat!(
            r"<@!?(?<user>\d+)>|<a?(?<emoji>:\w+:)\d+>|<t:(?<time>\d+)(?::\w)?>|(?<at>\B@)|\b__(?<strong>[^_\n]+)__\b",
            r"|!(?<image>\[[^\]\n]+\]\()|(?m:^>>> )(?<quote>(?s:.*))"
        ))
    });
    let (mut converted, mut done) = (String::with_capacity(text.len()), 0);
    while let Some(found) = SPANS.captures_at(text, done) {
        let (whole, group) = (found.get_match(), |name| found.name(name).map(|group| group.as_str()));
        converted.push_str(&text[done..whole.start()]);
        done = whole.end();
        let time = group("time").and_then(|seconds| jiff::Timestamp::from_second(seconds.parse().ok()?).ok());
        converted += &if let Some((length, key)) = group("at").and_then(|_| mention(&text[done..])) {
            done += length;
            format!("<@{key}>")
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

/// The emoji of a reaction such as `+1::skin-tone-4`, or `:name:` if it is a custom one.
pub fn emoji(name: &str) -> String {
    let (name, tone) = name.split_once("::skin-tone-").unwrap_or((name, ""));
    let by_unicode_name = || emojis::iter().find(|emoji| emoji.name().split([' ', '-']).eq(name.split(['_', '-'])));
    let Some(emoji) = emojis::get(name).or_else(|| emojis::get_by_shortcode(name)).or_else(by_unicode_name) else {
        return format!(":{name}:");
    };
    let toned = tone.parse::<usize>().ok().and_then(|tone| emoji.skin_tones()?.nth(tone.checked_sub(1)?));
    toned.unwrap_or(emoji).as_str().to_owned()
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
