//! Prints types and signatures in a normal form: paths resolved, aliases expanded, bounds sorted, and generic parameters numbered.

use std::collections::{BTreeSet, HashMap};

use quote::ToTokens;
use syn::{
    Expr, FnArg, GenericArgument, GenericParam, Generics, Item, Lifetime, Lit, Path, PathArguments, ReceiverKind, ReturnType, Signature,
    Type, TypeParamBound, WherePredicate,
};

use super::paths::TypeNames;
use super::syntax;
use super::workspace::{ModuleId, Namespace, Target, Workspace};

/// Printed in place of a type that is not part of the interface.
pub const PRIVATE: &str = "{private}";
const ELIDED: &str = "'_";
/// Modules whose items are printed by name alone, because the prelude or a derive macro provides some of them without a path.
const PRELUDE: &[&str] =
    &["boxed", "clone", "cmp", "convert", "default", "future", "hash", "iter", "marker", "ops", "option", "result", "string", "vec"];
/// The source of dependencies is not read, so their re-exports are listed here.
const REEXPORTS: &[(&str, &str)] = &[
    ("core::", "std::"),
    ("std::fmt::Debug", "Debug"),
    ("serde::de::Deserialize", "serde::Deserialize"),
    ("serde::ser::Serialize", "serde::Serialize"),
    ("axum::body::Bytes", "bytes::Bytes"),
    ("hyper::body::Bytes", "bytes::Bytes"),
    ("axum::http::", "http::"),
    ("hyper::http::", "http::"),
];

#[derive(Clone)]
pub struct Printer<'a> {
    workspace: &'a Workspace,
    names: &'a TypeNames,
    module: ModuleId,
    /// What to print for `Self` and for each generic parameter.
    parameters: HashMap<String, String>,
    /// Whether printing a type makes it part of the interface.
    pub exposes: bool,
}

impl<'a> Printer<'a> {
    pub fn new(workspace: &'a Workspace, names: &'a TypeNames, module: ModuleId) -> Self {
        Self { workspace, names, module, parameters: HashMap::new(), exposes: true }
    }

    pub fn with_self(mut self, name: &str) -> Self {
        self.parameters.insert("Self".to_owned(), name.to_owned());
        self
    }

    /// Brings generic parameters into scope as `{prefix}0`, `{prefix}1` and so on. Lifetimes are numbered separately.
    pub fn with_generics(mut self, prefix: &str, generics: &Generics) -> Self {
        let (lifetimes, others): (Vec<_>, Vec<_>) = generics.params.iter().map(parameter_name).partition(|name| name.starts_with('\''));
        let lower = prefix.to_lowercase();
        self.parameters.extend(lifetimes.into_iter().enumerate().map(|(index, name)| (name, format!("'{lower}{index}"))));
        self.parameters.extend(others.into_iter().enumerate().map(|(index, name)| (name, format!("{prefix}{index}"))));
        self
    }

    /// Prints the lifetimes in scope as if they were elided, as `impl Trait for Type<'_>` may write them.
    pub fn without_lifetimes(mut self) -> Self {
        self.parameters.values_mut().filter(|name| name.starts_with('\'')).for_each(|name| *name = ELIDED.to_owned());
        self
    }

    /// The parameter list and the bounds of a declaration.
    pub fn generics(&self, generics: &Generics) -> String {
        let declare = |parameter: &GenericParam| {
            let name = self.parameter(&parameter_name(parameter));
            match parameter {
                GenericParam::Type(syn::TypeParam { default: Some((_, default)), .. }) => format!("{name} = {}", self.ty(default)),
                GenericParam::Const(constant) => format!("const {name}: {}", self.ty(&constant.ty)),
                _ => name,
            }
        };
        enclose("<", generics.params.iter().map(declare), ">") + &self.constraints(generics)
    }

    /// All bounds as one `where` clause.
    pub fn constraints(&self, generics: &Generics) -> String {
        let mut all = BTreeSet::new();
        let mut add = |subject: String, bounds: Vec<String>| all.extend(bounds.iter().map(|bound| format!("{subject}: {bound}")));
        for parameter in generics.type_params() {
            add(self.parameter(&parameter.ident.to_string()), parameter.bounds.iter().map(|bound| self.bound(bound)).collect());
        }
        for parameter in generics.lifetimes() {
            add(self.lifetime(&parameter.lifetime), parameter.bounds.iter().map(|bound| self.lifetime(bound)).collect());
        }
        for predicate in generics.where_clause.iter().flat_map(|clause| &clause.predicates) {
            match predicate {
                WherePredicate::Type(it) => add(self.ty(&it.bounded_ty), it.bounds.iter().map(|bound| self.bound(bound)).collect()),
                WherePredicate::Lifetime(it) => {
                    add(self.lifetime(&it.lifetime), it.bounds.iter().map(|bound| self.lifetime(bound)).collect())
                }
                other => add(tokens(other), vec![String::new()]),
            }
        }
        enclose(" where ", all, "")
    }

    /// Omits `const`, which a function may gain.
    pub fn function(&self, signature: &Signature) -> String {
        let printer = self.clone().with_generics("U", &signature.generics);
        let input = |input: &FnArg| match input {
            FnArg::Typed(argument) => printer.ty(&argument.ty),
            FnArg::Receiver(receiver) => match &receiver.kind {
                ReceiverKind::Reference(_, lifetime, mutability) => printer.reference(lifetime.as_ref(), mutability.is_some()) + "self",
                ReceiverKind::Typed(_, ty) => format!("self: {}", printer.ty(ty)),
                _ => "self".to_owned(),
            },
        };
        let call = printer.call(signature.inputs.iter().map(input), &signature.output);
        let asyncness = if signature.asyncness.is_some() { "async " } else { "" };
        let generics = printer.generics(&signature.generics);
        format!("{asyncness}fn{call}{}{generics}", if generics.starts_with('<') { " for" } else { "" })
    }

    pub fn ty(&self, ty: &Type) -> String {
        match ty {
            Type::Array(array) => format!("[{}; {}]", self.ty(&array.elem), self.value(&array.len)),
            Type::FnPtr(function) => format!("fn{}", self.call(function.inputs.iter().map(|input| self.ty(&input.ty)), &function.output)),
            Type::ImplTrait(opaque) => format!("impl {}", self.bounds(&opaque.bounds)),
            Type::Paren(inner) => self.ty(&inner.elem),
            Type::Path(syn::TypePath { qself: Some(owner), path, .. }) => {
                format!("{}::{}", self.ty(&owner.ty), syntax::segments(path).pop().unwrap_or_default())
            }
            Type::Path(named) => self.path(&named.path),
            Type::Reference(it) => self.reference(it.lifetime.as_ref(), it.mutability.is_some()) + &self.ty(&it.elem),
            Type::Slice(slice) => format!("[{}]", self.ty(&slice.elem)),
            Type::TraitObject(object) => format!("dyn {}", self.bounds(&object.bounds)),
            Type::Tuple(tuple) if tuple.elems.len() == 1 => format!("({},)", self.ty(&tuple.elems[0])),
            Type::Tuple(tuple) => format!("({})", join(tuple.elems.iter().map(|ty| self.ty(ty)))),
            other => tokens(other),
        }
    }

    pub fn bounds<'b>(&self, bounds: impl IntoIterator<Item = &'b TypeParamBound>) -> String {
        let sorted: BTreeSet<String> = bounds.into_iter().map(|bound| self.bound(bound)).collect();
        Vec::from_iter(sorted).join(" + ")
    }

    /// A constant expression. Named constants are replaced by their definitions, but nothing is calculated.
    pub fn value(&self, value: &Expr) -> String {
        match value {
            Expr::Lit(syn::ExprLit { lit: Lit::Int(number), .. }) => number.base10_digits().to_owned(),
            Expr::Binary(binary) => format!("({} {} {})", self.value(&binary.left), tokens(&binary.op), self.value(&binary.right)),
            Expr::Paren(inner) => self.value(&inner.expr),
            Expr::Path(named) => self.constant(&named.path).unwrap_or_else(|| self.parameter(&tokens(named))),
            other => tokens(other),
        }
    }

    pub fn path(&self, path: &Path) -> String {
        let mut segments = syntax::segments(path);
        if let Some(parameter) = self.parameters.get(&segments[0]) {
            segments[0] = parameter.clone();
            return segments.join("::");
        }
        let arguments = &path.segments[segments.len() - 1].arguments;
        let name = match self.workspace.resolve(self.module, &segments, Namespace::Type) {
            Some(Target::Item(item)) if let (module, Item::Type(alias)) = &self.workspace.items[item] => {
                return self.alias(*module, alias, arguments);
            }
            Some(target @ Target::External(_)) => self.constant(path).unwrap_or_else(|| self.target(&target)),
            Some(target) => self.target(&target),
            None => self.constant(path).unwrap_or_else(|| segments.join("::")),
        };
        match arguments {
            PathArguments::None => name,
            PathArguments::AngleBracketed(list) => name + &enclose("<", list.args.iter().map(|argument| self.argument(argument)), ">"),
            PathArguments::Parenthesized(call) => name + &self.call(call.inputs.iter().map(|input| self.ty(&input.ty)), &call.output),
        }
    }

    pub fn target(&self, target: &Target) -> String {
        match target {
            Target::Item(item) if self.exposes => self.names.expose(self.workspace, *item),
            Target::Item(item) => self.names.get(*item).unwrap_or_else(|| PRIVATE.to_owned()),
            Target::Member(item, name) => format!("{}::{name}", self.target(&Target::Item(*item))),
            Target::External(path) => external(path),
            Target::Module(_) => "mod".to_owned(),
        }
    }

    fn constant(&self, path: &Path) -> Option<String> {
        let Target::Item(item) = self.workspace.resolve(self.module, &syntax::segments(path), Namespace::Value)? else { return None };
        let (module, Item::Const(constant)) = &self.workspace.items[item] else { return None };
        Some(Self::new(self.workspace, self.names, *module).value(&constant.expr))
    }

    fn alias(&self, module: ModuleId, alias: &syn::ItemType, arguments: &PathArguments) -> String {
        let arguments = if let PathArguments::AngleBracketed(list) = arguments { list.args.iter().collect() } else { Vec::new() };
        let (lifetimes, others): (Vec<_>, Vec<_>) =
            arguments.into_iter().partition(|argument| matches!(argument, GenericArgument::Lifetime(_)));
        let mut lifetimes = lifetimes.into_iter().map(|argument| self.argument(argument));
        let mut others = others.into_iter().map(|argument| self.argument(argument));
        let mut inner = Self { module, parameters: HashMap::new(), ..*self };
        for parameter in &alias.generics.params {
            let value = match parameter {
                GenericParam::Lifetime(_) => lifetimes.next(),
                GenericParam::Type(ty) => others.next().or_else(|| ty.default.as_ref().map(|(_, default)| inner.ty(default))),
                GenericParam::Const(_) => others.next(),
            };
            inner.parameters.insert(parameter_name(parameter), value.unwrap_or_else(|| ELIDED.to_owned()));
        }
        inner.ty(&alias.ty)
    }

    fn argument(&self, argument: &GenericArgument) -> String {
        match argument {
            GenericArgument::Lifetime(lifetime) => self.lifetime(lifetime),
            GenericArgument::Type(ty) => self.ty(ty),
            GenericArgument::Const(value) => self.value(value),
            GenericArgument::AssocType(binding) => format!("{} = {}", binding.ident, self.ty(&binding.ty)),
            GenericArgument::Constraint(constraint) => format!("{}: {}", constraint.ident, self.bounds(&constraint.bounds)),
            other => tokens(other),
        }
    }

    fn bound(&self, bound: &TypeParamBound) -> String {
        match bound {
            TypeParamBound::Trait(bound) => tokens(&bound.maybe) + &self.path(&bound.path),
            TypeParamBound::Lifetime(lifetime) => self.lifetime(lifetime),
            TypeParamBound::PreciseCapture(it) => format!("use<{}>", join(it.params.iter().map(|name| self.parameter(&tokens(name))))),
            other => tokens(other),
        }
    }

    fn call(&self, inputs: impl Iterator<Item = String>, output: &ReturnType) -> String {
        let inputs = join(inputs);
        let output = if let ReturnType::Type(_, ty) = output { self.ty(ty) } else { "()".to_owned() };
        if output == "()" { format!("({inputs})") } else { format!("({inputs}) -> {output}") }
    }

    fn reference(&self, lifetime: Option<&Lifetime>, is_mutable: bool) -> String {
        let lifetime = enclose("", lifetime.map(|lifetime| self.lifetime(lifetime)), " ");
        format!("&{lifetime}{}", if is_mutable { "mut " } else { "" })
    }

    fn lifetime(&self, lifetime: &Lifetime) -> String {
        self.parameter(&lifetime.to_string())
    }

    fn parameter(&self, name: &str) -> String {
        self.parameters.get(name).map_or(name, String::as_str).to_owned()
    }
}

fn parameter_name(parameter: &GenericParam) -> String {
    match parameter {
        GenericParam::Lifetime(parameter) => parameter.lifetime.to_string(),
        GenericParam::Type(parameter) => parameter.ident.to_string(),
        GenericParam::Const(parameter) => parameter.ident.to_string(),
    }
}

fn external(path: &str) -> String {
    let reexport = |path: String, (from, to): &(&str, &str)| path.strip_prefix(from).map(|rest| format!("{to}{rest}")).unwrap_or(path);
    let path = REEXPORTS.iter().fold(path.to_owned(), reexport);
    match path.strip_prefix("std::").and_then(|rest| rest.split_once("::")) {
        Some((module, name)) if PRELUDE.contains(&module) && name != "IntoIter" => name.to_owned(),
        _ => path,
    }
}

fn tokens(syntax: &impl ToTokens) -> String {
    syntax.to_token_stream().to_string()
}

fn join(parts: impl IntoIterator<Item = String>) -> String {
    parts.into_iter().filter(|part| part != ELIDED).collect::<Vec<_>>().join(", ")
}

/// Prints a list, or nothing if it is empty.
pub fn enclose(open: &str, parts: impl IntoIterator<Item = String>, close: &str) -> String {
    let list = join(parts);
    if list.is_empty() { list } else { format!("{open}{list}{close}") }
}
