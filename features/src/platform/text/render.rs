//! Turns a parsed message into plain text, HTML or a list of link targets.

use super::{Node, Tag, is_space};

/// Returns the name to show for a user id.
type Names<'a> = &'a dyn Fn(&str) -> String;

/// The message as one unformatted line, with spoilers hidden.
pub fn plain(nodes: &[Node], names: Names) -> String {
    let text: String = nodes.iter().map(|node| flatten(node, names)).collect();
    text.split(is_space).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn flatten(node: &Node, names: Names) -> String {
    match node {
        Node::Text(text) | Node::Code(text) | Node::Label(text) | Node::Shortcodes(text) => text.clone(),
        Node::CodeBlock { code, .. } => format!("{code} "),
        Node::Mention(user) => format!("@{}", names(user)),
        Node::Channel { name, .. } => format!("#{name}"),
        Node::Divider => String::new(),
        Node::Element(tag, children) => {
            let inner: String = children.iter().map(|child| flatten(child, names)).collect();
            match tag {
                Tag::Spoiler => "▇▇▇".to_owned(),
                Tag::Item(None) => format!("• {inner}"),
                Tag::Item(Some(number)) => format!("{number}. {inner}"),
                Tag::Paragraph | Tag::Heading(_) | Tag::Cell(_) => inner + " ",
                _ => inner,
            }
        }
    }
}

/// An HTML fragment in which all text is escaped and only `http`, `https` and `mailto` URLs are links.
/// The page's style sheet must hide the class `spoiler`.
pub fn html(nodes: &[Node], names: Names) -> String {
    let render = |node: &Node| match node {
        Node::Code(code) => format!("<code>{}</code>", escape_html(code)),
        Node::CodeBlock { code, .. } => format!("<pre><code>{}</code></pre>", escape_html(code)),
        Node::Divider => "<hr>".to_owned(),
        Node::Element(tag, children) => element(tag, html(children, names)),
        text => escape_html(&flatten(text, names)).replace('\n', "<br>"),
    };
    nodes.iter().map(render).collect()
}

fn element(tag: &Tag, inner: String) -> String {
    let wrap = |name: &str, attributes: &str| format!("<{name}{attributes}>{inner}</{name}>");
    match tag {
        Tag::Paragraph => wrap("p", ""),
        Tag::Heading(level) => wrap(&format!("h{level}"), ""),
        Tag::Quote => wrap("blockquote", ""),
        Tag::List { ordered } => wrap(if *ordered { "ol" } else { "ul" }, ""),
        Tag::Item(number) => wrap("li", &number.map(|number| format!(" value=\"{number}\"")).unwrap_or_default()),
        Tag::Table => wrap("table", ""),
        Tag::Row => wrap("tr", ""),
        Tag::Cell(align) => wrap("td", &align.map(|align| format!(" style=\"text-align:{align}\"")).unwrap_or_default()),
        Tag::Emphasis => wrap("em", ""),
        Tag::Strong => wrap("strong", ""),
        Tag::Strikethrough => wrap("del", ""),
        Tag::Spoiler => wrap("span", " class=\"spoiler\" tabindex=\"0\""),
        Tag::Link(url) if regex!("^(?i-u:https?://|mailto:)").is_match(url) => wrap("a", &format!(" href=\"{}\"", escape_html(url))),
        Tag::Link(_) => inner,
    }
}

/// Escapes text for an element or a double-quoted attribute.
pub fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// The target of every link in order, including those inside spoilers.
pub fn links(nodes: &[Node]) -> Vec<&str> {
    let mut urls = Vec::new();
    for node in nodes {
        match node {
            Node::Element(Tag::Link(url), _) => urls.push(url.as_str()),
            Node::Element(_, children) => urls.extend(links(children)),
            _ => {}
        }
    }
    urls
}
