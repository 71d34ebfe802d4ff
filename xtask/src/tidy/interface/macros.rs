//! Expands `macro_rules!` macros. Repetitions match greedily and there is no hygiene, which does not apply to the names of items.

use std::collections::HashMap;

use anyhow::{Context, Result, bail, ensure};
use proc_macro2::{Delimiter, Group, Ident, TokenStream, TokenTree};
use syn::ext::IdentExt;
use syn::parse::discouraged::Speculative;
use syn::parse::{ParseStream, Parser};

pub struct Macro {
    pub name: String,
    /// The matcher and the template of each rule.
    rules: Vec<(Vec<Pattern>, Vec<Pattern>)>,
    /// What `$crate` expands to.
    own_crate: Ident,
}

enum Pattern {
    Token(TokenTree),
    Group(Delimiter, Vec<Pattern>),
    /// `fragment` is empty in a template.
    Variable {
        name: String,
        fragment: String,
    },
    Repetition {
        body: Vec<Pattern>,
        separator: Vec<Pattern>,
        operator: char,
    },
}

#[derive(Clone)]
enum Capture {
    One(TokenStream),
    Many(Vec<Capture>),
}

type Captures = HashMap<String, Capture>;

impl Macro {
    pub fn parse(name: String, body: TokenStream, own_crate: Ident) -> Result<Self> {
        let groups: Vec<Group> =
            body.into_iter().filter_map(|token| if let TokenTree::Group(group) = token { Some(group) } else { None }).collect();
        let mut rules = Vec::new();
        for [matcher, template] in groups.as_chunks::<2>().0 {
            rules.push((patterns(matcher.stream(), true)?, patterns(template.stream(), false)?));
        }
        Ok(Self { name, rules, own_crate })
    }

    pub fn expand(&self, arguments: &TokenStream) -> Result<TokenStream> {
        for (matcher, template) in &self.rules {
            let Ok(mut captures) = match_all(matcher, arguments.clone()) else { continue };
            captures.insert("crate".to_owned(), Capture::One(TokenTree::from(self.own_crate.clone()).into()));
            return transcribe(template, &captures.iter().map(|(name, capture)| (name.as_str(), capture)).collect());
        }
        bail!("no rule of `{}!` matches the call", self.name)
    }
}

fn patterns(tokens: TokenStream, is_matcher: bool) -> Result<Vec<Pattern>> {
    let mut tokens = tokens.into_iter();
    let mut parsed = Vec::new();
    while let Some(token) = tokens.next() {
        parsed.push(match token {
            TokenTree::Group(group) => Pattern::Group(group.delimiter(), patterns(group.stream(), is_matcher)?),
            TokenTree::Punct(dollar) if dollar.as_char() == '$' => match tokens.next().context("`$` ends a macro rule")? {
                TokenTree::Group(group) => repetition(patterns(group.stream(), is_matcher)?, &mut tokens)?,
                name => {
                    let fragment =
                        if is_matcher { tokens.nth(1).context("a macro variable has no type")?.to_string() } else { String::new() };
                    Pattern::Variable { name: name.to_string(), fragment }
                }
            },
            token => Pattern::Token(token),
        });
    }
    Ok(parsed)
}

fn repetition(body: Vec<Pattern>, rest: &mut impl Iterator<Item = TokenTree>) -> Result<Pattern> {
    let mut separator = Vec::new();
    for token in rest {
        match token {
            TokenTree::Punct(end) if "*+?".contains(end.as_char()) => {
                return Ok(Pattern::Repetition { body, separator, operator: end.as_char() });
            }
            token => separator.push(Pattern::Token(token)),
        }
    }
    bail!("a repetition has no `*`, `+` or `?`")
}

fn variables(patterns: &[Pattern]) -> Vec<&str> {
    let mut names = Vec::new();
    for pattern in patterns {
        match pattern {
            Pattern::Token(_) => {}
            Pattern::Variable { name, .. } => names.push(name.as_str()),
            Pattern::Group(_, body) | Pattern::Repetition { body, .. } => names.extend(variables(body)),
        }
    }
    names
}

fn match_all(patterns: &[Pattern], tokens: TokenStream) -> syn::Result<Captures> {
    (|input: ParseStream| match_prefix(patterns, input)).parse2(tokens)
}

fn match_prefix(patterns: &[Pattern], input: ParseStream) -> syn::Result<Captures> {
    let mut captures = Captures::new();
    for pattern in patterns {
        match pattern {
            Pattern::Token(expected) if input.parse::<TokenTree>()?.to_string() == expected.to_string() => {}
            Pattern::Token(_) => return Err(input.error("unexpected token")),
            Pattern::Group(delimiter, body) => match input.parse()? {
                TokenTree::Group(group) if group.delimiter() == *delimiter => captures.extend(match_all(body, group.stream())?),
                _ => return Err(input.error("expected a group")),
            },
            Pattern::Variable { name, fragment } => {
                captures.insert(name.clone(), Capture::One(match_fragment(fragment, input)?));
            }
            Pattern::Repetition { body, separator, operator } => captures.extend(match_repetition(body, separator, *operator, input)?),
        }
    }
    Ok(captures)
}

fn match_repetition(body: &[Pattern], separator: &[Pattern], operator: char, input: ParseStream) -> syn::Result<Captures> {
    let mut rounds: Vec<Captures> = Vec::new();
    while !input.is_empty() && (operator != '?' || rounds.is_empty()) {
        let attempt = input.fork();
        let separated = rounds.is_empty() || match_prefix(separator, &attempt).is_ok();
        match match_prefix(body, &attempt) {
            Ok(round) if separated && attempt.cursor() != input.cursor() => rounds.push(round),
            _ => break,
        }
        input.advance_to(&attempt);
    }
    if operator == '+' && rounds.is_empty() {
        return Err(input.error("expected a repetition"));
    }
    let collect = |name: &str| (name.to_owned(), Capture::Many(rounds.iter_mut().filter_map(|round| round.remove(name)).collect()));
    Ok(variables(body).into_iter().map(collect).collect())
}

fn match_fragment(fragment: &str, input: ParseStream) -> syn::Result<TokenStream> {
    let mut cursor = input.cursor();
    match fragment {
        "block" => drop(input.parse::<syn::Block>()?),
        "expr" => drop(input.parse::<syn::Expr>()?),
        "ident" => drop(Ident::parse_any(input)?),
        "item" => drop(input.parse::<syn::Item>()?),
        "lifetime" => drop(input.parse::<syn::Lifetime>()?),
        "literal" => drop(input.parse::<syn::Lit>()?),
        "meta" => drop(input.parse::<syn::Meta>()?),
        "pat" => drop(syn::Pat::parse_multi(input)?),
        "path" => drop(input.parse::<syn::Path>()?),
        "tt" => drop(input.parse::<TokenTree>()?),
        "ty" => drop(input.parse::<syn::Type>()?),
        "vis" => drop(input.parse::<syn::Visibility>()?),
        _ => return Err(input.error("unsupported fragment type")),
    }
    let mut tokens = TokenStream::new();
    while cursor != input.cursor()
        && let Some((token, next)) = cursor.token_tree()
    {
        tokens.extend([token]);
        cursor = next;
    }
    Ok(tokens)
}

fn transcribe(template: &[Pattern], captures: &HashMap<&str, &Capture>) -> Result<TokenStream> {
    let mut output = TokenStream::new();
    for pattern in template {
        match pattern {
            Pattern::Token(token) => output.extend([token.clone()]),
            Pattern::Group(delimiter, body) => output.extend([TokenTree::from(Group::new(*delimiter, transcribe(body, captures)?))]),
            Pattern::Variable { name, .. } => match captures.get(name.as_str()) {
                Some(Capture::One(tokens)) => output.extend(tokens.clone()),
                _ => bail!("`${name}` has no single value"),
            },
            Pattern::Repetition { body, separator, .. } => output.extend(transcribe_repetition(body, separator, captures)?),
        }
    }
    Ok(output)
}

fn transcribe_repetition(body: &[Pattern], separator: &[Pattern], captures: &HashMap<&str, &Capture>) -> Result<TokenStream> {
    let repeats = |name| if let Some(Capture::Many(values)) = captures.get(name) { Some((name, values)) } else { None };
    let repeated: Vec<_> = variables(body).into_iter().filter_map(repeats).collect();
    let rounds = repeated.first().context("a repetition has no repeated variable")?.1.len();
    ensure!(repeated.iter().all(|(_, values)| values.len() == rounds), "variables repeat a different number of times");
    let mut output = TokenStream::new();
    for round in 0..rounds {
        if round > 0 {
            output.extend(transcribe(separator, captures)?);
        }
        let mut captures = captures.clone();
        captures.extend(repeated.iter().map(|(name, values)| (*name, &values[round])));
        output.extend(transcribe(body, &captures)?);
    }
    Ok(output)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(rules: &str, call: &str) -> Result<String> {
        let definition = Macro::parse("m".to_owned(), rules.parse().unwrap(), syn::parse_quote!(own))?;
        Ok(definition.expand(&call.parse().unwrap())?.to_string().replace(' ', ""))
    }

    #[test]
    fn nested_repetitions_keep_their_separators_and_outer_variables() {
        let rules = "($($name:ident { $($type:ty),* $(,)? })*) => { $($($crate::$name<$type>)|*;)* }";
        assert_eq!(expand(rules, "A { Map<K, V>, u8, } B {}").unwrap(), "own::A<Map<K,V>>|own::A<u8>;;");
    }

    #[test]
    fn the_first_rule_that_matches_the_whole_call_applies() {
        let rules = "($a:ident) => { one }; ($($a:ident).+) => { many }; (@ $a:expr) => { $a };";
        assert_eq!(expand(rules, "a").unwrap(), "one");
        assert_eq!(expand(rules, "a.b").unwrap(), "many");
        assert_eq!(expand(rules, "@ 1 + 2").unwrap(), "1+2");
        assert_eq!(expand(rules, "").unwrap_err().to_string(), "no rule of `m!` matches the call");
    }
}
