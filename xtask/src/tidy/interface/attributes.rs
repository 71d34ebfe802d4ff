//! Reads the attributes that affect an interface. Conditions are evaluated for a Linux release build with every feature and without tests.

use syn::punctuated::Punctuated;
use syn::{Attribute, Expr, Lit, Meta, Path, Token};

/// An item's attributes, with `cfg_attr` applied.
pub struct Attributes(Vec<Meta>);

impl Attributes {
    pub fn of(attributes: &[Attribute]) -> Self {
        Self(attributes.iter().flat_map(|attribute| apply(attribute.meta.clone())).collect())
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.iter().any(|meta| meta.path().is_ident(name))
    }

    pub fn is_compiled(&self) -> bool {
        self.arguments_of("cfg").all(|condition| holds(&condition))
    }

    pub fn is_hidden(&self) -> bool {
        self.arguments_of("doc").any(|argument| argument.path().is_ident("hidden"))
    }

    pub fn derives(&self) -> Vec<Path> {
        self.arguments_of("derive").map(|argument| argument.path().clone()).collect()
    }

    /// The file that `#[path]` names.
    pub fn path(&self) -> Option<String> {
        self.0.iter().find(|meta| meta.path().is_ident("path")).and_then(text)
    }

    fn arguments_of(&self, name: &str) -> impl Iterator<Item = Meta> {
        self.0.iter().filter(move |meta| meta.path().is_ident(name)).flat_map(arguments)
    }
}

fn apply(meta: Meta) -> Vec<Meta> {
    if !meta.path().is_ident("cfg_attr") {
        return vec![meta];
    }
    match arguments(&meta).split_first() {
        Some((condition, attributes)) if holds(condition) => attributes.iter().cloned().flat_map(apply).collect(),
        _ => Vec::new(),
    }
}

fn holds(condition: &Meta) -> bool {
    let name = condition.path().get_ident().map(ToString::to_string).unwrap_or_default();
    match name.as_str() {
        "all" => arguments(condition).iter().all(holds),
        "any" => arguments(condition).iter().any(holds),
        "not" => !arguments(condition).iter().all(holds),
        "target_os" => text(condition).as_deref() == Some("linux"),
        "debug_assertions" | "test" | "windows" => false,
        _ => true,
    }
}

fn arguments(meta: &Meta) -> Vec<Meta> {
    let Meta::List(list) = meta else { return Vec::new() };
    list.parse_args_with(Punctuated::<Meta, Token![,]>::parse_terminated).into_iter().flatten().collect()
}

fn text(meta: &Meta) -> Option<String> {
    let Meta::NameValue(pair) = meta else { return None };
    let Expr::Lit(value) = &pair.value else { return None };
    let Lit::Str(text) = &value.lit else { return None };
    Some(text.value())
}
