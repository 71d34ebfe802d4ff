//! Rejects `let (a, b) = (x, y);` outside tests, because it hides the order of evaluation and which value can fail. A swap is allowed.

use std::collections::BTreeSet;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use super::Finding;
use crate::repo::Source;

pub fn check(source: &Source) -> Vec<Finding> {
    let is_test = source.path.starts_with("tests/") || source.path.contains("/tests/") || source.path.ends_with("tests.rs");
    if source.extension() != "rs" || is_test {
        return Vec::new();
    }
    let code = source.text.split("\nmod tests {").next().unwrap_or_default();
    if !code.contains("let (") {
        return Vec::new();
    }
    // The compiler reports a file that cannot be tokenised.
    let lines = code.parse().map(packed_bindings).unwrap_or_default();
    lines.into_iter().map(|line| Finding::new(source, line, "give each value its own `let`")).collect()
}

/// Returns their line numbers. It reads tokens instead of a syntax tree, so that it also sees inside macro calls.
fn packed_bindings(stream: TokenStream) -> Vec<usize> {
    let tokens = Vec::from_iter(stream);
    let mut lines = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        match token {
            TokenTree::Group(group) => lines.extend(packed_bindings(group.stream())),
            TokenTree::Ident(word) if word == "let" && is_packed(&tokens[index + 1..]) => lines.push(word.span().start().line),
            _ => {}
        }
    }
    lines
}

fn is_packed(statement: &[TokenTree]) -> bool {
    let (pattern, rest) = match statement {
        [pattern, colon, _, rest @ ..] if is_punct(colon, ':') => (pattern, rest),
        [pattern, rest @ ..] => (pattern, rest),
        [] => return false,
    };
    let [equals, value, end, ..] = rest else { return false };
    let names = tuple_elements(pattern);
    let values = tuple_elements(value);
    is_punct(equals, '=') && is_punct(end, ';') && names.len() > 1 && values.len() > 1 && !is_swap(&names, &values)
}

/// Whether two values each read the name that the other one rebinds, so that separate statements would need a temporary.
fn is_swap(names: &[BTreeSet<String>], values: &[BTreeSet<String>]) -> bool {
    let count = names.len().min(values.len());
    let reads = |value: usize, name: usize| !values[value].is_disjoint(&names[name]);
    (0..count).any(|later| (0..later).any(|earlier| reads(later, earlier) && reads(earlier, later)))
}

/// The identifiers in each element. Empty unless the token is in parentheses.
fn tuple_elements(token: &TokenTree) -> Vec<BTreeSet<String>> {
    match token {
        TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis => {
            let tokens = Vec::from_iter(group.stream());
            tokens.split(|token| is_punct(token, ',')).map(identifiers).collect()
        }
        _ => Vec::new(),
    }
}

/// Leaves out `mut`, and the names of fields and methods.
fn identifiers(tokens: &[TokenTree]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (index, token) in tokens.iter().enumerate() {
        let is_member = index > 0 && is_punct(&tokens[index - 1], '.');
        match token {
            TokenTree::Group(group) => found.extend(identifiers(&Vec::from_iter(group.stream()))),
            TokenTree::Ident(name) if name != "mut" && !is_member => _ = found.insert(name.to_string()),
            _ => {}
        }
    }
    found
}

fn is_punct(token: &TokenTree, symbol: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == symbol)
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    fn lines(path: &str, body: &str) -> Vec<usize> {
        check(&source_file(path, &format!("fn f() {{\n{body}\n}}\n"))).into_iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn several_values_in_one_binding_are_rejected() {
        for body in [
            "let (a, b) = (x, y);",
            "let (mut a, mut b): (u8, u8) = (f(&mut x), g(&mut y));",
            "let (a, b, c) = (\n x,\n y.await?,\n z,\n);",
            "let (a, b) = (a.clone(), a.len());",
            "let (a, b) = (x.b, x.a);",
            "select! { _ = x => { let (a, b) = (1, 2); } }",
        ] {
            assert_eq!(lines("src/a.rs", body), [2], "{body}");
        }
    }

    #[test]
    fn swaps_and_other_tuple_patterns_are_allowed() {
        for body in [
            "let (a, b) = (b, a);",
            "let (low, high) = (low.min(high), high.max(low));",
            "let (a, b) = f(x, y);",
            "let (a, b) = (x, y).join();",
            "let (Some(a), Some(b)) = (x, y) else { return };",
            "if let (1, a) = (x, y) {}",
            "// let (a, b) = (x, y);",
        ] {
            assert!(lines("src/a.rs", body).is_empty(), "{body}");
        }
    }

    #[test]
    fn tests_are_exempt() {
        let body = "let (a, b) = (x, y);";
        assert!(["tests/a.rs", "a/tests/b.rs", "src/a_tests.rs"].iter().all(|path| lines(path, body).is_empty()));
        assert_eq!(check(&source_file("src/a.rs", &format!("#[cfg(test)]\nmod tests {{\nfn f() {{ {body} }}\n}}\n"))), []);
    }
}
