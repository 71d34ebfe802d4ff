//! The Markdown parser: it accepts any text, its HTML has only known tags and safe links, and every mention shown notifies.

use std::cell::RefCell;

use features::platform::text::{html, parse, plain};
use schema::UserId;
use schema::mention::mentions;

use super::super::mutate::InputFormat;
use super::Target;

pub const MARKDOWN: Target = Target { name: "markdown", format: InputFormat::Text(WORDS), seeds, feed };

const WORDS: &[&str] =
    &["*", "_", "~~", "||", "|", "`", "```", "[", "](https://", ")", "<", ">", "\"", "&gt;", "\n> ", "\n- ", "\n\t", "\r", "www.", "字"];
const TAGS: &str = "p br hr h1 h2 h3 h4 h5 h6 blockquote ul ol li table tr td em strong del span a code pre";
const USER: UserId = UserId::from_bytes([7; 16]);

fn seeds() -> Vec<Vec<u8>> {
    vec![
        format!("# é ***a*** ||<@{USER}>|| [b `c`](https://x.test/(d)) www.x.test a@x.test :tada:").into(),
        format!("> - a\r\n>   ```rust\n> <@{USER}>``` b\n---\n|a|b|\n|:-:|-|\n2. <#{USER}|ops>").into(),
        "&gt; *a* ~b~ <https://x.test?a&amp;b|c> <!here> `<tel:1>`".into(),
    ]
}

fn feed(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for imported in [false, true] {
        let (nodes, shown) = (parse(&text, imported), RefCell::new(Vec::new()));
        let page = html(&nodes, &|id| {
            shown.borrow_mut().push(id.parse::<UserId>().expect("a mention has a user id"));
            "<script>".to_owned()
        });
        page.split('<').skip(1).for_each(|rest| check_tag(rest.split_once('>').expect("the tag ends").0));
        let notified = mentions(&text, usize::MAX);
        assert!(shown.borrow().iter().all(|user| notified.contains(user)));
        assert!(!plain(&nodes, &str::to_owned).contains(['\n', '\r']));
    }
}

fn check_tag(tag: &str) {
    let (name, attributes) = tag.split_once(' ').unwrap_or((tag, ""));
    assert!(TAGS.split(' ').any(|known| known == name.trim_start_matches('/')), "<{tag}>");
    if name == "a" {
        let url = attributes.strip_prefix("href=\"").and_then(|rest| rest.strip_suffix('"')).expect("a quoted URL").to_ascii_lowercase();
        assert!(!url.contains('"') && ["http://", "https://", "mailto:"].iter().any(|scheme| url.starts_with(scheme)), "<{tag}>");
    }
}
