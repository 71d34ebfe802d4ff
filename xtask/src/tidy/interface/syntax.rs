//! Parses Rust source without its function bodies, and reads the parts that all kinds of item share.

use anyhow::{Result, anyhow};
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use syn::{Attribute, Generics, Ident, Item, Path, UseTree, Visibility};

pub fn parse_file(text: &str) -> Result<syn::File> {
    let tokens = text.parse().map_err(|error| anyhow!("{error}"))?;
    Ok(syn::parse2(without_bodies(tokens))?)
}

/// Function bodies are most of the source, and an unoptimised parser is slow.
fn without_bodies(tokens: TokenStream) -> TokenStream {
    let mut tokens: Vec<TokenTree> = tokens.into_iter().collect();
    let mut in_signature = false;
    for index in 0..tokens.len() {
        let is_punct = |at: usize, mark: char| matches!(tokens.get(at), Some(TokenTree::Punct(punct)) if punct.as_char() == mark);
        match &tokens[index] {
            TokenTree::Ident(word) if word == "fn" => in_signature |= matches!(tokens.get(index + 1), Some(TokenTree::Ident(_))),
            TokenTree::Punct(punct) if punct.as_char() == ';' => in_signature = false,
            TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
                let is_const_argument = is_punct(index + 1, '>') || is_punct(index + 1, ',');
                let is_macro = (index.saturating_sub(2)..index).any(|at| is_punct(at, '!'));
                if is_const_argument || (is_macro && !in_signature) {
                    continue;
                }
                let content = if in_signature { TokenStream::new() } else { without_bodies(group.stream()) };
                tokens[index] = Group::new(Delimiter::Brace, content).into();
                in_signature = false;
            }
            _ => {}
        }
    }
    tokens.into_iter().collect()
}

pub fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::ExternCrate(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Macro(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Static(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Trait(item) => &item.attrs,
        Item::Type(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

/// The header of a struct, enum, trait or type alias.
pub fn type_header(item: &Item) -> Option<(&Visibility, &Ident, &Generics)> {
    match item {
        Item::Enum(item) => Some((&item.vis, &item.ident, &item.generics)),
        Item::Struct(item) => Some((&item.vis, &item.ident, &item.generics)),
        Item::Trait(item) => Some((&item.vis, &item.ident, &item.generics)),
        Item::Type(item) => Some((&item.vis, &item.ident, &item.generics)),
        _ => None,
    }
}

pub fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

pub fn segments(path: &Path) -> Vec<String> {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect()
}

/// Flattens a `use` tree into paths and the names that they are bound to. A glob has no name.
pub fn imports(tree: &UseTree, prefix: &[String]) -> Vec<(Vec<String>, Option<String>)> {
    let join = |ident: &Ident| match ident.to_string() {
        name if name == "self" && !prefix.is_empty() => prefix.to_vec(),
        name => [prefix, &[name]].concat(),
    };
    match tree {
        UseTree::Path(path) => imports(&path.tree, &join(&path.ident)),
        UseTree::Name(name) => vec![(join(&name.ident), join(&name.ident).pop())],
        UseTree::Rename(rename) => vec![(join(&rename.ident), Some(rename.rename.to_string()))],
        UseTree::Glob(_) => vec![(prefix.to_vec(), None)],
        UseTree::Group(group) => group.items.iter().flat_map(|tree| imports(tree, prefix)).collect(),
    }
}
