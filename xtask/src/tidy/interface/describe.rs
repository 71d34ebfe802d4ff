//! Describes a workspace's interface as entries, each of which is one thing that a caller can rely on.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use syn::{Attribute, Fields, ImplItem, Item, ItemEnum, ItemImpl, ItemTrait, TraitItem, Type, TypeParamBound};

use super::attributes::Attributes;
use super::derives::derived_impls;
use super::entry::{Addition, Entry, Interface, Property};
use super::paths::{PublicPath, TypeNames};
use super::printer::{PRIVATE, Printer, enclose};
use super::syntax::{self, is_public};
use super::workspace::{ItemId, ModuleId, Namespace, Target, Workspace};

/// An item or a member of one.
#[derive(Clone)]
struct Subject {
    key: String,
    module: ModuleId,
    hidden: bool,
    addition: Addition,
}

impl Subject {
    fn member(&self, suffix: &str, attributes: &[Attribute]) -> Self {
        let hidden = self.hidden || Attributes::of(attributes).is_hidden();
        Self { key: format!("{}{suffix}", self.key), module: self.module, hidden, addition: Addition::MustBeHidden }
    }
}

struct Describer<'a> {
    workspace: &'a Workspace,
    names: &'a TypeNames,
    release: &'a Interface,
    entries: BTreeMap<String, Entry>,
}

/// Hidden items are left out, unless `release` has them or they break it.
pub fn describe(workspace: &Workspace, paths: &[PublicPath], release: &Interface) -> BTreeMap<String, Entry> {
    let names = TypeNames::new(workspace, paths, release);
    let mut describer = Describer { workspace, names: &names, release, entries: BTreeMap::new() };
    paths.iter().for_each(|path| describer.path(path));

    let mut inherent: HashMap<ItemId, Vec<_>> = HashMap::new();
    let mut trait_impls = Vec::new();
    for (module, block) in &workspace.impls {
        if block.trait_.is_some() {
            trait_impls.push((*module, block.clone()));
        } else if let Some(owner) = owner(workspace, *module, &block.self_ty) {
            inherent.entry(owner).or_default().push((*module, block));
        }
    }
    // Members and associated types can expose further types.
    loop {
        let described = describer.entries.len();
        while let Some((item, hidden)) = names.next_undescribed() {
            describer.definition(item, hidden);
            inherent.get(&item).into_iter().flatten().for_each(|(module, block)| describer.inherent_impl(*module, block, hidden));
            let (module, item) = &workspace.items[item];
            trait_impls.extend(derived_impls(item).into_iter().map(|block| (*module, block)));
        }
        trait_impls.retain(|(module, block)| !describer.trait_impl(*module, block));
        if describer.entries.len() == described {
            return describer.entries;
        }
    }
}

impl<'a> Describer<'a> {
    fn printer(&self, module: ModuleId) -> Printer<'a> {
        Printer::new(self.workspace, self.names, module)
    }

    /// `signature` is called only for an entry that is kept, because printing a type exposes it.
    fn add(&mut self, subject: &Subject, signature: impl FnOnce() -> String) {
        if !subject.hidden || matches!(subject.addition, Addition::Breaks(_)) || self.release.contains_key(&subject.key) {
            self.names.released_signature.replace(self.release.get(&subject.key).cloned().unwrap_or_default());
            let file = self.workspace.modules[subject.module].file.clone();
            self.entries.insert(subject.key.clone(), Entry { signature: signature(), addition: subject.addition, file });
        }
    }

    fn add_property(&mut self, subject: &Subject, property: Property) {
        self.add(&Subject { addition: Addition::Allowed, ..subject.member(property.suffix(), &[]) }, String::new);
    }

    /// Marks a member that callers must list if `owner` was released with `property`.
    fn listed(&self, mut member: Subject, owner: &Subject, property: Property) -> Subject {
        if self.release.contains_key(&format!("{}{}", owner.key, property.suffix())) {
            member.addition = Addition::Breaks(property);
        }
        member
    }

    fn path(&mut self, path: &PublicPath) {
        let subject = Subject { key: path.path.clone(), module: path.module, hidden: path.access.hidden, addition: Addition::MustBeHidden };
        let Target::Item(id) = path.target else {
            let printer = self.printer(path.module);
            let prefix = if matches!(path.target, Target::Module(_)) { "" } else { "use " };
            return self.add(&subject, || format!("{prefix}{}", printer.target(&path.target)));
        };
        let (module, item) = &self.workspace.items[id];
        let printer = self.printer(*module);
        let defined = Subject { module: *module, ..subject.clone() };
        match item {
            Item::Const(item) => self.add(&defined, || format!("const {}", printer.ty(&item.ty))),
            Item::Static(item) => self.add(&defined, || format!("static {}", printer.ty(&item.ty))),
            Item::Fn(item) => self.function(&defined.member("()", &[]), &item.sig, &printer, ""),
            Item::Macro(_) => self.add(&defined.member("!", &[]), || "macro".to_owned()),
            Item::Type(item) => {
                let printer = printer.with_generics("T", &item.generics);
                self.add(&defined, || format!("type{} = {}", printer.generics(&item.generics), printer.ty(&item.ty)));
            }
            _ => {
                if self.names.get(id).as_ref() != Some(&path.path) {
                    self.add(&subject, || format!("type = {}", printer.target(&path.target)));
                }
                let has_constructor =
                    |item: &syn::ItemStruct| !matches!(item.fields, Fields::Named(_)) && is_constructible(&item.fields, &item.attrs, false);
                if !path.is_alias && (matches!(item, Item::Enum(_)) || matches!(item, Item::Struct(item) if has_constructor(item))) {
                    self.add_property(&subject, Property::NotAlias);
                }
            }
        }
    }

    fn function(&mut self, subject: &Subject, signature: &syn::Signature, printer: &Printer, outer_bounds: &str) {
        self.add(subject, || printer.function(signature) + outer_bounds);
        if signature.constness.is_some() {
            self.add_property(subject, Property::Const);
        }
    }

    fn definition(&mut self, id: ItemId, hidden: bool) {
        let (module, item) = &self.workspace.items[id];
        let Some((_, _, generics)) = syntax::type_header(item) else { return };
        let subject = Subject { key: self.names.expose(self.workspace, id), module: *module, hidden, addition: Addition::MustBeHidden };
        let printer = self.printer(*module).with_generics("T", generics);
        match item {
            Item::Struct(item) => {
                let printer = printer.with_self(&subject.key);
                self.add(&subject, || format!("struct{}", printer.generics(generics)));
                self.fields(&subject, &item.fields, &item.attrs, &printer, false);
            }
            Item::Enum(item) => self.variants(&subject, item, &printer.with_self(&subject.key)),
            Item::Trait(item) => self.trait_items(&subject, item, &printer),
            _ => {}
        }
    }

    fn fields(&mut self, owner: &Subject, fields: &Fields, attributes: &[Attribute], printer: &Printer, in_variant: bool) {
        let mut whole = owner.clone();
        for (index, field) in fields.iter().filter(|field| is_compiled(&field.attrs)).enumerate() {
            if in_variant || is_public(&field.vis) {
                let name = field.ident.as_ref().map_or(index.to_string(), ToString::to_string);
                let member = self.listed(owner.member(&format!(".{name}"), &field.attrs), owner, Property::AllFields);
                whole.hidden |= member.hidden;
                self.add(&member, || printer.ty(&field.ty));
            }
        }
        if is_constructible(fields, attributes, in_variant) {
            let property = Subject { addition: Addition::Allowed, ..whole.member(Property::AllFields.suffix(), &[]) };
            self.add(&property, || shape(fields).to_owned());
        }
    }

    fn variants(&mut self, owner: &Subject, item: &ItemEnum, printer: &Printer) {
        self.add(owner, || format!("enum{}", printer.generics(&item.generics)));
        let mut whole = owner.clone();
        for (position, variant) in item.variants.iter().filter(|variant| is_compiled(&variant.attrs)).enumerate() {
            let member = self.listed(owner.member(&format!("::{}", variant.ident), &variant.attrs), owner, Property::AllVariants);
            whole.hidden |= member.hidden;
            let discriminant = variant.discriminant.as_ref().map(|(_, value)| printer.value(value));
            // The position decides casts and derived comparisons.
            self.add(&member, || discriminant.map_or_else(|| format!("variant #{position}"), |value| format!("variant = {value}")));
            self.fields(&member, &variant.fields, &variant.attrs, printer, true);
        }
        if !Attributes::of(&item.attrs).has("non_exhaustive") {
            self.add_property(&whole, Property::AllVariants);
        }
    }

    fn trait_items(&mut self, owner: &Subject, item: &ItemTrait, printer: &Printer) {
        self.add(owner, || format!("trait{}{}", printer.generics(&item.generics), enclose(": ", [printer.bounds(&item.supertraits)], "")));
        let mut whole = owner.clone();
        for item in &item.items {
            let (name, attributes, is_provided, signature): (_, _, _, &dyn Fn() -> String) = match item {
                TraitItem::Fn(it) => (format!("::{}()", it.sig.ident), &it.attrs, it.default.is_some(), &|| printer.function(&it.sig)),
                TraitItem::Const(it) => {
                    (format!("::{}", it.ident), &it.attrs, it.default.is_some(), &|| format!("const {}", printer.ty(&it.ty)))
                }
                TraitItem::Type(it) => {
                    (format!("::{}", it.ident), &it.attrs, false, &|| format!("type{}", enclose(": ", [printer.bounds(&it.bounds)], "")))
                }
                _ => continue,
            };
            if !is_compiled(attributes) {
                continue;
            }
            let mut member = owner.member(&name, attributes);
            if is_provided {
                self.add_property(&member, Property::Provided);
            } else {
                member = self.listed(member, owner, Property::AllRequiredItems);
                whole.hidden |= member.hidden;
            }
            self.add(&member, signature);
        }
        self.add_property(&whole, Property::AllRequiredItems);
    }

    fn inherent_impl(&mut self, module: ModuleId, block: &ItemImpl, hidden: bool) {
        let mut printer = self.printer(module).with_generics("T", &block.generics);
        printer.exposes = false;
        let key = printer.clone().without_lifetimes().ty(&block.self_ty);
        let bounds = enclose(" in impl", [printer.constraints(&block.generics)], "");
        let own_type = printer.ty(&block.self_ty);
        printer.exposes = true;
        let printer = printer.with_self(&own_type);
        let owner = Subject { key, module, hidden, addition: Addition::MustBeHidden }.member("", &block.attrs);
        for item in &block.items {
            match item {
                ImplItem::Fn(it) if is_public(&it.vis) && is_compiled(&it.attrs) => {
                    self.function(&owner.member(&format!("::{}()", it.sig.ident), &it.attrs), &it.sig, &printer, &bounds);
                }
                ImplItem::Const(it) if is_public(&it.vis) && is_compiled(&it.attrs) => {
                    self.add(&owner.member(&format!("::{}", it.ident), &it.attrs), || format!("const {}", printer.ty(&it.ty)));
                }
                _ => {}
            }
        }
    }

    /// Returns false if the trait or the type is not known to be public.
    fn trait_impl(&mut self, module: ModuleId, block: &ItemImpl) -> bool {
        let Some((implemented, _)) = &block.trait_ else { return false };
        let mut printer = self.printer(module).with_generics("T", &block.generics).without_lifetimes();
        printer.exposes = false;
        let own_type = printer.ty(&block.self_ty);
        let mut printer = printer.with_self(&own_type);
        let key = format!("{own_type} as {}", printer.path(implemented));
        if key.contains(PRIVATE) {
            return false;
        }
        printer.exposes = self.release.is_empty() || self.release.contains_key(&key);
        let associated =
            |item: &ImplItem| if let ImplItem::Type(it) = item { Some(format!("{} = {}", it.ident, printer.ty(&it.ty))) } else { None };
        let types: BTreeSet<String> = block.items.iter().filter_map(associated).collect();
        let subject = Subject { key, module, hidden: false, addition: Addition::Allowed };
        self.add(&subject, || format!("impl{}{}", printer.constraints(&block.generics), enclose(" { ", types, " }")));
        true
    }
}

/// The struct, enum or trait that an inherent `impl` block for `ty` belongs to.
fn owner(workspace: &Workspace, module: ModuleId, ty: &Type) -> Option<ItemId> {
    let path = match ty {
        Type::Path(named) => &named.path,
        Type::TraitObject(object) => {
            object.bounds.iter().find_map(|bound| if let TypeParamBound::Trait(it) = bound { Some(&it.path) } else { None })?
        }
        _ => return None,
    };
    let Target::Item(item) = workspace.resolve(module, &syntax::segments(path), Namespace::Type)? else { return None };
    if let (module, Item::Type(alias)) = &workspace.items[item] { owner(workspace, *module, &alias.ty) } else { Some(item) }
}

fn is_compiled(attributes: &[Attribute]) -> bool {
    Attributes::of(attributes).is_compiled()
}

/// Whether another crate can write a literal of this struct or variant, or a pattern without `..`.
fn is_constructible(fields: &Fields, attributes: &[Attribute], in_variant: bool) -> bool {
    let is_accessible = |field: &syn::Field| in_variant || is_public(&field.vis) || !is_compiled(&field.attrs);
    fields.iter().all(is_accessible) && !Attributes::of(attributes).has("non_exhaustive")
}

fn shape(fields: &Fields) -> &'static str {
    match fields {
        Fields::Named(_) => "named",
        Fields::Unnamed(_) => "tuple",
        Fields::Unit => "unit",
    }
}
