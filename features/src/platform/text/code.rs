//! Finds code, which takes precedence over all other syntax. The rule must match `schema::mention`.

use super::{Node, is_blank, is_space, unescape_slack};

/// Any other first line of a block is part of the code.
const LANGUAGES: &str = "bash c c# c++ clj cljs clojure console cpp cs csharp css csv dart diff dockerfile elixir elm erlang go golang \
    graphql groovy haskell hcl html http ini java javascript js json jsonc jsx julia kotlin kt latex less lisp lua makefile markdown md \
    nginx nix objc ocaml patch perl php plaintext powershell proto protobuf py python r racket rb rs ruby rust scala scheme scss sh \
    shell sql svelte swift terraform text toml ts tsx txt typescript vue xml yaml yml zig zsh";

/// The byte offsets of code, including the `ticks` backticks at each end.
#[derive(Clone, Copy)]
pub struct Span {
    pub from: usize,
    pub to: usize,
    pub ticks: usize,
}

pub fn spans(text: &str) -> Vec<Span> {
    // A line break is a run of no backticks.
    let runs: Vec<_> = regex!(r"`+|[\n\r]").find_iter(text).map(|run| (run.start(), run.as_str().matches('`').count())).collect();
    let mut spans = Vec::new();
    let mut rest = runs.iter();
    while let Some(&(from, ticks)) = rest.next() {
        // A search fails at most once for each length of run (and line, below three backticks).
        let mut ahead = rest.clone();
        if ticks > 0
            && let Some(&(closer, 1..)) = ahead.find(|&&(_, length)| length == ticks || (length == 0 && ticks < 3))
        {
            spans.push(Span { from, to: closer + ticks, ticks });
            rest = ahead;
        }
    }
    spans
}

pub fn inline(content: &str, imported: bool) -> Node {
    // Padding is syntax only where it separates a backtick from the delimiter.
    let inner = content.strip_prefix(' ').and_then(|rest| rest.strip_suffix(' '));
    let inner = inner.filter(|inner| (inner.starts_with('`') || inner.ends_with('`')) && !inner.contains(['\u{2028}', '\u{2029}']));
    Node::Code(decode(inner.unwrap_or(content), imported))
}

/// `lines` must not be empty.
pub fn block(mut lines: Vec<&str>, imported: bool) -> Node {
    if lines.len() > 1 {
        lines.pop_if(|last| is_blank(last));
    }
    let first = lines[0].trim_matches(is_space);
    let name = first.to_lowercase();
    let language = (lines.len() > 1 && LANGUAGES.split(' ').any(|known| known == name)).then(|| first.to_owned());
    let skipped = usize::from(language.is_some() || first.is_empty());
    Node::CodeBlock { language, code: decode(&lines[skipped..].join("\n"), imported) }
}

/// Slack escapes characters and wraps URLs even inside code.
fn decode(code: &str, imported: bool) -> String {
    if !imported {
        return code.to_owned();
    }
    const URL: &str = r"(?i-u:[a-z][\w+.-]*://|(?:[a-z][\w+.-]*)?(?:mailto|tel):)[^<>|\s]+";
    unescape_slack(&regex!("<(", URL, ")>|<", URL, r"\|([^<>]*)>").replace_all(code, "$1$2"))
}
