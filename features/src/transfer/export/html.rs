//! Pure. The readable pages of an archive. They run no script and load nothing from the network.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use pulldown_cmark::{Event, LinkType, Options, Parser, Tag, TagEnd};
use regex::{Captures, Regex};

use crate::transfer::model::{Author, File, Message};
use crate::transfer::read::markup;

/// The events of one page, so that a seq names its page.
pub const PAGE_EVENTS: u64 = 1_000;

const HEAD: &str = "<!doctype html><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
    <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; img-src 'self' file:; style-src 'unsafe-inline'\">\
    <style>:root{color-scheme:light dark}body{font:16px/1.5 system-ui,sans-serif;max-width:48rem;margin:2rem auto;padding:0 1rem}\
    article{padding:.5rem 0;border-top:1px solid #8884;overflow-wrap:anywhere}p{margin:.2rem 0}small{opacity:.75}\
    pre{overflow:auto}img{display:block;max-width:100%;max-height:20rem}</style>";

pub type Authors = BTreeMap<String, Author>;

pub fn page_name(page: u64) -> String {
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
    let (room, navigation) = (escape(room), format!("<nav><a href=\"../../index.html\">All rooms</a>{links}</nav>"));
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
        markdown(message, authors),
        message.files.iter().map(file).collect::<String>(),
        escape(&reactions.join(", ")),
    )
}

fn file(file: &File) -> String {
    let name = escape(&file.name);
    let Some((folder, stored)) = file.path.as_ref().and_then(|path| path.rsplit_once('/')) else { return format!("<p>{name}</p>") };
    let url = format!("../../{folder}/{}", utf8_percent_encode(stored, NON_ALPHANUMERIC));
    let is_image = [".png", ".jpg", ".jpeg", ".gif", ".webp"].iter().any(|extension| stored.to_lowercase().ends_with(extension));
    let image = if is_image { format!("<img src=\"{url}\" alt=\"\" loading=\"lazy\">") } else { String::new() };
    format!("<p><a href=\"{url}\" download>{image}{name}</a></p>")
}

fn markdown(message: &Message, authors: &Authors) -> String {
    static TOKENS: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"<@([\w-]+)>|<#[\w-]+\|([^<>]*)>|```").expect("a valid pattern"));
    let text = if message.unconverted { markup::slack(&message.text, &|_| None) } else { message.text.clone() };
    let text = TOKENS.replace_all(&text, |token: &Captures| match (token.get(1), token.get(2)) {
        (Some(user), _) => format!("@{}", display(authors, user.as_str())),
        (_, Some(channel)) => format!("#{}", channel.as_str()),
        // CommonMark would drop code that shares a line with its fence.
        _ => "\n```\n".to_owned(),
    });
    let events = Parser::new_ext(&text, Options::ENABLE_STRIKETHROUGH | Options::ENABLE_TABLES).map(|event| match event {
        Event::Html(text) | Event::InlineHtml(text) => Event::Text(text),
        Event::SoftBreak => Event::HardBreak,
        Event::Start(Tag::Link { dest_url, title, id, .. } | Tag::Image { dest_url, title, id, .. }) => {
            let is_safe = ["http://", "https://", "mailto:"].iter().any(|scheme| dest_url.starts_with(scheme));
            Event::Start(Tag::Link { link_type: LinkType::Inline, dest_url: if is_safe { dest_url } else { "#".into() }, title, id })
        }
        Event::End(TagEnd::Image) => Event::End(TagEnd::Link),
        event => event,
    });
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, events);
    html
}

pub fn display<'a>(authors: &'a Authors, key: &'a str) -> &'a str {
    authors.get(key).map_or(key, |author| &author.display)
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
