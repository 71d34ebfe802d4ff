//! Writes out the `impl` blocks that `#[derive]` generates, so that a derived and a handwritten implementation compare equal.

use syn::{Field, Item, ItemImpl, Path, parse_quote};

use super::attributes::Attributes;
use super::syntax;

pub fn derived_impls(item: &Item) -> Vec<ItemImpl> {
    let Some((_, name, generics)) = syntax::type_header(item) else { return Vec::new() };
    let implement = |implemented: Path, bounds_parameters: bool| {
        let mut generics = generics.clone();
        if bounds_parameters {
            generics.type_params_mut().for_each(|parameter| parameter.bounds.push(parse_quote!(#implemented)));
        }
        let (parameters, arguments, bounds) = generics.split_for_impl();
        parse_quote!(impl #parameters #implemented for #name #arguments #bounds {})
    };
    let mut impls = Vec::new();
    for derive in Attributes::of(syntax::attributes(item)).derives() {
        if !syntax::segments(&derive).ends_with(&["Error".to_owned()]) {
            impls.push(implement(derive, true));
            continue;
        }
        // The derive macro of thiserror.
        impls.push(implement(parse_quote!(std::error::Error), false));
        impls.push(implement(parse_quote!(std::fmt::Display), false));
        for Field { ty, .. } in fields(item).into_iter().filter(|field| Attributes::of(&field.attrs).has("from")) {
            impls.push(implement(parse_quote!(From<#ty>), false));
        }
    }
    impls
}

fn fields(item: &Item) -> Vec<&Field> {
    match item {
        Item::Struct(item) => item.fields.iter().collect(),
        Item::Enum(item) => item.variants.iter().flat_map(|variant| &variant.fields).collect(),
        _ => Vec::new(),
    }
}
