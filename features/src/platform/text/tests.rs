//! The vectors shared with the web client, the renderers, and the bound on depth.

use super::*;

const ID: &str = "0190a000-0000-7000-8000-00000000aaaa";

/// The notation of `vectors.json`, which uses the client's names for nodes.
fn outline(node: &Node) -> String {
    let named = |name: &str, inner: &str| format!("{name}‹{inner}›");
    let (tag, inner) = match node {
        Node::Text(text) => return text.clone(),
        Node::Code(code) => return named("inlineCode", code),
        Node::CodeBlock { language: None, code } => return named("code", code),
        Node::CodeBlock { language: Some(language), code } => return named(&format!("code={language}"), code),
        Node::Mention(_) => return named("mention", ""),
        Node::Label(label) => return named("label", label),
        Node::Channel { name, .. } => return named("channel", name),
        Node::Shortcodes(codes) => return named("shortcodes", codes),
        Node::Divider => return named("thematicBreak", ""),
        Node::Element(tag, children) => (tag, children.iter().map(outline).collect::<String>()),
    };
    let name = match tag {
        Tag::Paragraph => return inner,
        Tag::Heading(_) => "heading",
        Tag::Quote => "blockquote",
        Tag::List { .. } => "list",
        Tag::Item(None) => "listItem",
        Tag::Item(Some(number)) => &format!("listItem={number}"),
        Tag::Table => "table",
        Tag::Row => "tableRow",
        Tag::Cell(_) => "tableCell",
        Tag::Emphasis => "emphasis",
        Tag::Strong => "strong",
        Tag::Strikethrough => "delete",
        Tag::Spoiler => "spoiler",
        Tag::Link(url) if *url == inner => "link",
        Tag::Link(url) => &format!("link={url}"),
    };
    named(name, &inner)
}

#[test]
fn the_shared_vectors_match() {
    let vectors: serde_json::Value = serde_json::from_str(include_str!("vectors.json")).unwrap();
    for group in ["literal", "formatted", "imported"] {
        for case in vectors[group].as_array().unwrap() {
            let [text, expected] = [0, 1].map(|index| case.get(index).unwrap_or(case).as_str().unwrap());
            let blocks: Vec<String> = parse(text, group == "imported").iter().map(outline).collect();
            assert_eq!(blocks.join("¶"), expected, "{text:?}");
        }
    }
}

#[test]
fn plain_text_names_users_and_hides_spoilers() {
    let nodes = parse(&format!("**set** 2*3*4 <@{ID}> ||x||\n\n[TODO]: <#{ID}|ops>\n- a\n2. `<@here>`"), false);
    assert_eq!(plain(&nodes, &|_| "*Ann*".into()), "set 2*3*4 @*Ann* ▇▇▇ [TODO]: #ops • a 2. <@here>");
}

#[test]
fn html_escapes_text_names_and_urls() {
    let render = |text: &str| html(&parse(text, false), &|_| "<i>".into());
    assert_eq!(render(&format!("<b> <@{ID}>\n`<`")), "<p>&lt;b&gt; @&lt;i&gt;<br><code>&lt;</code></p>");
    assert_eq!(render("[a](https://x.test/\"&)"), "<p><a href=\"https://x.test/&quot;&amp;\">a</a></p>");
    assert_eq!(render("[a](javascript:b) httpſ://x.test"), "<p>[a](javascript:b) httpſ://x.test</p>");
}

#[test]
fn links_are_found_at_any_depth_but_not_in_code() {
    let nodes = parse("> - ||[a](https://x.test)|| www.y.test `https://z.test`", false);
    assert_eq!(links(&nodes), ["https://x.test", "http://www.y.test"]);
}

#[test]
fn nesting_is_bounded() {
    fn depth(nodes: &[Node]) -> usize {
        nodes.iter().map(|node| if let Node::Element(_, children) = node { 1 + depth(children) } else { 1 }).max().unwrap_or(0)
    }
    let stairs = (0..150).map(|level| "\t".repeat(level) + "- x\n").collect();
    for text in [stairs, "> ".repeat(8_000) + "x", "- ".repeat(8_000) + "x", "*a _b ".repeat(1_000) + &"b_ a* ".repeat(1_000)] {
        assert!(depth(&parse(&text, false)) < 80);
    }
}
