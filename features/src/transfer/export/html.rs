//! Pure. The readable pages of an archive. They run no script and load nothing from the network.

use std::collections::BTreeMap;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::platform::text::{self, escape_html as escape};
use crate::transfer::model::{Author, File, Message};

/// The events of one page, so that a seq names its page.
pub const PAGE_EVENTS: u64 = 1_000;

const HEAD: &str = "<!doctype html><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
    <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; img-src 'self' file:; style-src 'unsafe-inline'\">\
    <style>:root{color-scheme:light dark}body{font:16px/1.5 system-ui,sans-serif;max-width:48rem;margin:2rem auto;padding:0 1rem}\
    article{padding:.5rem 0;border-top:1px solid #8884;overflow-wrap:anywhere}p{margin:.2rem 0;white-space:pre-wrap}small{opacity:.75}\
    td{padding:0 .5rem}tr:first-child{font-weight:bold}\
    .spoiler:not(:focus-within){background:#888;color:transparent}.spoiler:not(:focus-within) *{visibility:hidden}\
    pre{overflow:auto}img{display:block;max-width:100%;max-height:20rem}</style>";

pub type Authors = BTreeMap<String, Author>;

pub(crate) fn page_name(page: u64) -> String {
    format!("{page:07}")
}

/// `rooms`: each room's folder and name.
pub fn index(rooms: &[(String, String)]) -> String {
    let item = |(folder, name): &(String, String)| format!("<li><a href=\"{folder}/{}.html\">{}</a>", page_name(0), escape(name));
    format!("{HEAD}<title>Archive</title><h1>Archive</h1><ul>{}</ul>", rooms.iter().map(item).collect::<String>())
}

pub fn page(room: &str, page: u64, pages: u64, messages: &[Message], authors: &Authors) -> String {
    let neighbours = [(page.checked_sub(1), "Earlier"), (Some(page + 1).filter(|next| *next < pages), "Later")];
    let links: String =
        neighbours.into_iter().filter_map(|(page, label)| Some(format!(" · <a href=\"{}.html\">{label}</a>", page_name(page?)))).collect();
    let room = escape(room);
    let navigation = format!("<nav><a href=\"../../index.html\">All rooms</a>{links}</nav>");
    let articles: String = messages.iter().map(|message| article(message, authors)).collect();
    format!("{HEAD}<title>{room}</title><h1>{room}</h1>{navigation}{articles}{navigation}")
}

fn article(message: &Message, authors: &Authors) -> String {
    let time = jiff::Timestamp::from_millisecond(message.at as i64).unwrap_or_default().strftime("%Y-%m-%d %H:%M UTC");
    let parent = message.thread.as_ref().or(message.reply.as_ref()).and_then(|key| key.parse::<u64>().ok());
    let parent = parent.map(|seq| format!(" · <a href=\"{}.html#m{seq}\">in reply to</a>", page_name(seq.saturating_sub(1) / PAGE_EVENTS)));
    let reactions: Vec<String> = message.reactions.iter().map(|(emoji, user)| format!("{emoji} {}", display(authors, user))).collect();
    format!(
        "<article id=\"m{}\"><b><bdi>{}</bdi></b> <small>{time}{}{}</small><div dir=\"auto\">{}</div>{}<small>{}</small></article>\n",
        escape(&message.key),
        escape(display(authors, &message.author)),
        parent.unwrap_or_default(),
        if message.pinned { " · pinned" } else { "" },
        content(message, authors),
        message.files.iter().map(file).collect::<String>(),
        escape(&reactions.join(", ")),
    )
}

/// The text, or the custom data of a message without text.
fn content(message: &Message, authors: &Authors) -> String {
    match message.custom.as_ref().filter(|_| message.text.is_empty()) {
        Some(custom) => format!("<code>{}</code>", escape(&serde_json::json!(custom).to_string())),
        None => text::html(&text::parse(&message.text, message.unconverted), &|user| display(authors, user).to_owned()),
    }
}

fn file(file: &File) -> String {
    let name = escape(&file.name);
    let Some((folder, stored)) = file.path.as_ref().and_then(|path| path.rsplit_once('/')) else { return format!("<p>{name}</p>") };
    let url = format!("../../{folder}/{}", utf8_percent_encode(stored, NON_ALPHANUMERIC));
    let is_image = [".png", ".jpg", ".jpeg", ".gif", ".webp"].iter().any(|extension| stored.to_lowercase().ends_with(extension));
    let image = if is_image { format!("<img src=\"{url}\" alt=\"\" loading=\"lazy\">") } else { String::new() };
    format!("<p><a href=\"{url}\" download>{image}{name}</a></p>")
}

pub fn display<'a>(authors: &'a Authors, key: &'a str) -> &'a str {
    authors.get(key).map_or(key, |author| &author.display)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_rendered_in_the_dialect_of_their_source() {
        let render = |text: &str, unconverted| article(&Message { text: text.into(), unconverted, ..Message::default() }, &Authors::new());
        assert!(render("*a* 2*3*4\n\n[TODO]: <b>", false).contains("<p><em>a</em> 2*3*4</p><p>[TODO]: &lt;b&gt;</p>"));
        assert!(render("*a* &lt;b&gt;", true).contains("<p><strong>a</strong> &lt;b&gt;</p>"));
    }
}
