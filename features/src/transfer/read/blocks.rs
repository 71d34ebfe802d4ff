//! Pure. Converts a Slack-style message, with its blocks and attachments, to Markdown. Imports and incoming webhooks share it.

use std::collections::HashSet;

use serde_json::Value;

use super::coverage::covers;
use super::json::{first_text, list, text};
use super::markup::{self, join, link, quote};
use crate::platform::text::unescape_slack;

/// Where blocks and elements without a rule of their own, future ones included, keep their content.
const CHILDREN: [&str; 16] = [
    "title",
    "subtitle",
    "label",
    "text",
    "body",
    "description",
    "fields",
    "elements",
    "element",
    "blocks",
    "accessory",
    "actions",
    "placeholder",
    "options",
    "option_groups",
    "hint",
];
const INDENT_MAX: u64 = 8;
/// What Slack puts in `text` for blocks that it cannot summarise.
const STOCK_SUMMARIES: [&str; 2] = ["This message contains interactive elements.", "This content can't be displayed."];

pub(crate) struct Converter<'a> {
    /// Converts text in the source's own markup.
    pub markup: &'a dyn Fn(&str) -> String,
}

impl Converter<'_> {
    /// `body` has the blocks and attachments. `is_typed`: `summary` usually repeats the rich text that a user typed.
    pub fn message(&self, summary: &str, body: &Value, is_typed: bool) -> String {
        let own = self.merge((self.markup)(summary), list(&body["blocks"]).iter(), is_typed);
        let cards = join(list(&body["attachments"]).iter().map(|card| self.attachment(card, &own)), "\n\n");
        join([own, cards], "\n\n")
    }

    /// The summary, the blocks, or both if each has words of its own.
    fn merge<'v>(&self, summary: String, blocks: impl Iterator<Item = &'v Value> + Clone, is_typed: bool) -> String {
        let is_rich = |block: &Value| block["type"] == "rich_text";
        let is_stock = STOCK_SUMMARIES.contains(&summary.as_str());
        let has_rich = is_typed && !is_stock && !summary.is_empty() && has_spans(&summary, blocks.clone().filter(|block| is_rich(block)));
        let blocks = self.blocks(blocks.filter(|block| !(has_rich && is_rich(block))));
        if !blocks.is_empty() && (is_stock || repeats(&blocks, &summary)) { blocks } else { join([summary, blocks], "\n\n") }
    }

    /// Shared messages and link previews are quoted, since they are not the sender's words. Parts equal to `above` are left out.
    pub fn attachment(&self, card: &Value, above: &str) -> String {
        let field = |name: &str| self.block(&card[name]);
        let shared = list(&card["message_blocks"]).iter().flat_map(|shared| list(&shared["message"]["blocks"]));
        let body = self.merge(field("text"), shared, true);
        let fields = list(&card["fields"]).iter().map(|field| {
            let value = self.block(&field["value"]);
            let separator = if value.contains('\n') { ":\n" } else { ": " };
            join([styled(&self.block(&field["title"]), "**"), value], separator)
        });
        let content = join([body, join(fields, "\n"), field("blocks")], "\n\n");
        let fallback = if content.is_empty() { field("fallback") } else { String::new() };
        let author = (self.markup)(first_text([&card["author_name"], &card["author_subname"]]));
        let source = first_text([&card["from_url"], &card["original_url"]]);
        let is_quoted = !source.is_empty() || ["is_share", "is_msg_unfurl", "is_app_unfurl"].iter().any(|flag| card[*flag] == true);
        let parts = [
            field("pretext"),
            link(&author, text(&card["author_link"])),
            link(&field("title"), text(&card["title_link"])),
            content,
            link("", text(&card["image_url"])),
            self.each(&card["actions"], " · "),
            join([field("service_name"), field("footer")], " · "),
        ];
        let shown = join(parts.into_iter().filter(|part| is_quoted || part != above), "\n\n");
        let is_new = |extra: &String| shown.is_empty() && above.is_empty() || !covers(&shown, extra) && extra != above;
        let extras = join([fallback, link("", source)].into_iter().filter(is_new), "\n\n");
        let shown = join([shown, extras], "\n\n");
        if is_quoted { quote(&shown) } else { shown }
    }

    fn blocks<'v>(&self, blocks: impl Iterator<Item = &'v Value>) -> String {
        let mut parts: Vec<_> = blocks.map(|block| self.block(block)).skip_while(|part| part == "---").collect();
        while parts.pop_if(|part| part == "---").is_some() {}
        join(parts, "\n\n")
    }

    fn each(&self, elements: &Value, separator: &str) -> String {
        join(list(elements).iter().map(|element| self.block(element)), separator)
    }

    fn block(&self, block: &Value) -> String {
        match block {
            Value::Null => return String::new(),
            Value::String(text) => return (self.markup)(text),
            Value::Array(blocks) => return self.blocks(blocks.iter()),
            Value::Bool(_) | Value::Number(_) => return block.to_string(),
            Value::Object(_) => {}
        }
        let elements = &block["elements"];
        let spans = || list(elements).iter().map(|element| self.span(element)).collect::<String>().trim_end().to_owned();
        match text(&block["type"]) {
            "divider" => "---".into(),
            "header" => styled(&self.block(&block["text"]), "**"),
            "plain_text" | "raw_text" => literal(&unescape_slack(text(&block["text"]))),
            "markdown" => markup::markdown(text(&block["text"]), &|_| None),
            "context" | "actions" => self.each(elements, " · "),
            "rich_text_section" => spans(),
            "rich_text_quote" => quote(&spans()),
            "rich_text_preformatted" => {
                let code = |span: &Value| match text(&span["text"]) {
                    "" => unescape_slack(text(&span["url"])),
                    code => code.to_owned(),
                };
                format!("```\n{}\n```", list(elements).iter().map(code).collect::<String>())
            }
            "rich_text_list" => self.items(block),
            "table" => self.table(list(&block["rows"])),
            _ => {
                let children = CHILDREN.iter().map(|name| self.block(&block[*name]));
                let mut label = join(children.chain([literal(text(&block["alt_text"]))]), "\n\n");
                if label.is_empty() {
                    label = literal(text(&block["name"]));
                }
                link(&label, first_text([&block["url"], &block["title_url"], &block["video_url"], &block["image_url"]]))
            }
        }
    }

    fn items(&self, block: &Value) -> String {
        let number = |name: &str, max: u64| block[name].as_u64().unwrap_or(0).min(max) as usize;
        let indent = "  ".repeat(number("indent", INDENT_MAX));
        let items = list(&block["elements"]).iter().map(|item| self.block(item)).zip(number("offset", 999) + 1..);
        let line =
            |(item, number)| if block["style"] == "ordered" { format!("{indent}{number}. {item}") } else { format!("{indent}- {item}") };
        join(items.map(line), "\n")
    }

    fn table(&self, rows: &[Value]) -> String {
        let cell = |cell: &Value| format!(" {} |", self.block(cell).replace('\n', " ").replace('|', "¦"));
        let mut lines: Vec<_> = rows.iter().map(|row| format!("|{}", list(row).iter().map(cell).collect::<String>())).collect();
        if let Some(header) = rows.first() {
            lines.insert(1, format!("|{}", "---|".repeat(list(header).len())));
        }
        lines.join("\n")
    }

    fn span(&self, span: &Value) -> String {
        let token = |prefix: &str, field: &str| (self.markup)(&format!("<{prefix}{}>", text(&span[field])));
        let content = match text(&span["type"]) {
            "user" => token("@", "user_id"),
            "channel" => token("#", "channel_id"),
            "usergroup" => token("!subteam^", "usergroup_id"),
            "broadcast" => token("!", "range"),
            "emoji" => format!(":{}:", text(&span["name"])),
            "date" if span["fallback"].is_null() => markup::markdown(&format!("<t:{}>", span["timestamp"]), &|_| None),
            _ => link(&literal(first_text([&span["text"], &span["fallback"], &span["value"]])), text(&span["url"])),
        };
        let marks = [("code", "`"), ("italic", "_"), ("bold", "**"), ("strike", "~~")];
        marks.iter().filter(|(style, _)| span["style"][*style] == true).fold(content, |content, (_, mark)| styled(&content, mark))
    }
}

/// Whether `summary` has the words of the rich text. It usually has each span verbatim and in order, which is cheap to check.
fn has_spans<'v>(summary: &str, rich: impl Iterator<Item = &'v Value>) -> bool {
    fn collect<'v>(element: &'v Value, spans: &mut Vec<&'v str>) {
        spans.extend(element["text"].as_str());
        list(&element["elements"]).iter().for_each(|child| collect(child, spans));
    }
    let mut spans = Vec::new();
    let mut rest = summary;
    rich.for_each(|block| collect(block, &mut spans));
    for (index, span) in spans.iter().enumerate() {
        match rest.strip_prefix(*span).or_else(|| Some(rest.split_once(*span)?.1)) {
            Some(after) => rest = after,
            None => return covers(summary, &spans[index..].join(" ")),
        }
    }
    true
}

/// Whether `blocks` has every word, mention and non-ASCII symbol of `summary`, or all of a summary without words.
fn repeats(blocks: &str, summary: &str) -> bool {
    let known: HashSet<&str> = marks(blocks).collect();
    let has_text = if summary.contains(char::is_alphanumeric) { covers(blocks, summary) } else { blocks.contains(summary.trim()) };
    has_text && marks(summary).all(|mark| known.contains(mark))
}

fn marks(text: &str) -> impl Iterator<Item = &str> {
    let mentions = text.split("<@").skip(1).filter_map(|rest| rest.split('>').next());
    mentions.chain(text.matches(|c: char| !c.is_ascii() && !c.is_alphanumeric() && !c.is_whitespace()))
}

/// Text that must not become a mention or a heading.
fn literal(text: &str) -> String {
    markup::without_headings(&text.replace("<@", "<\u{200b}@"))
}

/// Delimiters must touch their text, so surrounding white space stays outside.
fn styled(text: &str, mark: &str) -> String {
    match text.trim() {
        inner if inner.is_empty() || inner.starts_with(mark) => text.to_owned(),
        inner => text.replacen(inner, &format!("{mark}{inner}{mark}"), 1),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn convert(summary: &str, body: Value) -> String {
        Converter { markup: &|text| markup::slack(text, &|_| None) }.message(summary, &body, true)
    }

    fn typed(spans: &[&str]) -> Value {
        let spans: Vec<_> = spans.iter().map(|text| json!({ "type": "text", "text": text })).collect();
        json!([{ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": spans }] }])
    }

    #[test]
    fn rich_text_is_kept_if_it_has_other_words() {
        for (summary, spans, expected) in [
            ("R&amp;D is *here*", vec!["R&D is ", "here"], "R&D is **here**"),
            ("&gt; one\n&gt; two", vec!["one\ntwo"], "> one\n> two"),
            (STOCK_SUMMARIES[0], vec!["message"], "message"),
            (STOCK_SUMMARIES[0], vec![], STOCK_SUMMARIES[0]),
            ("See you", vec!["See you", " on Friday"], "See you on Friday"),
            ("Interaktive Elemente", vec!["Freitag"], "Interaktive Elemente\n\nFreitag"),
        ] {
            assert_eq!(convert(summary, json!({ "blocks": typed(&spans) })), expected);
            let shared = json!({ "text": summary, "message_blocks": [{ "message": { "blocks": typed(&spans) } }] });
            assert_eq!(convert("", json!({ "attachments": [shared] })), expected);
        }
    }

    #[test]
    fn every_url_field_is_unescaped_once() {
        let url = "https://a.test/?a&amp;b=&amp;amp;";
        let cards =
            ["from_url", "original_url", "title_link", "author_link", "image_url"].map(|name| json!({ "attachments": [{ name: url }] }));
        let blocks = ["url", "title_url", "video_url", "image_url"].map(|name| json!({ "blocks": [{ name: url }] }));
        let spans = ["rich_text_section", "rich_text_preformatted"]
            .map(|kind| json!({ "blocks": [{ "type": kind, "elements": [{ "url": url }] }] }));
        for body in cards.into_iter().chain(blocks).chain(spans) {
            assert!(convert("", body.clone()).contains("https://a.test/?a&b=&amp;"), "{body}");
            assert!(!convert("", body).contains("a&amp;b"));
        }
    }
}
