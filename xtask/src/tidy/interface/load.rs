//! Builds a `Workspace` from source files: follows `mod` declarations and path dependencies, and expands macro calls.

use std::collections::{HashMap, VecDeque};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, Result, bail, ensure};
use proc_macro2::TokenStream;
use quote::{ToTokens, format_ident};
use syn::ext::IdentExt;
use syn::parse::{Parse, ParseStream, Parser};
use syn::{ImplItem, Item, ItemMod, TraitItem, Visibility};

use super::attributes::Attributes;
use super::macros::Macro;
use super::manifest::Manifest;
use super::syntax;
use super::workspace::{Access, Binding, Module, ModuleId, Namespace, Target, Workspace};

/// The items that macros of other crates define.
const EXTERNAL_MACROS: &str = "
    macro_rules! thread_local {
        ($($(#[$meta:meta])* $vis:vis static $name:ident: $type:ty = $value:expr);* $(;)?) => {
            $($(#[$meta])* $vis static $name: std::thread::LocalKey<$type> = ();)*
        };
    }
    macro_rules! task_local {
        ($($(#[$meta:meta])* $vis:vis static $name:ident: $type:ty);* $(;)?) => {
            $($(#[$meta])* $vis static $name: tokio::task::LocalKey<$type> = ();)*
        };
    }
    macro_rules! declare_raft_types {
        ($(#[$meta:meta])* $vis:vis $name:ident: $($key:ident = $type:ty),* $(,)?) => {
            $(#[$meta])* $vis struct $name {}
            impl openraft::RaftTypeConfig for $name { $(type $key = $type;)* }
        };
    }
";
/// The compiler's default `recursion_limit`.
const EXPANSION_DEPTH_MAX: usize = 128;

/// Where an item is written.
#[derive(Clone, Default)]
struct Scope {
    module: ModuleId,
    /// Holds the files of child modules.
    directory: PathBuf,
    /// The macros that are defined above the item.
    macros: Vec<Rc<Macro>>,
    expansion_depth: usize,
}

#[derive(Default)]
struct Loader {
    tree: PathBuf,
    workspace: Workspace,
    roots: HashMap<PathBuf, ModuleId>,
    /// Every macro, with the root of its crate.
    macros: Vec<(ModuleId, Rc<Macro>)>,
    /// Items that may call macros. They wait until all files are read, because a macro can be imported from a later one.
    postponed: VecDeque<(Scope, Item)>,
}

/// Loads the crates in `directories` and their path dependencies. Returns the root module of each directory.
pub fn load(tree: &Path, directories: &[&str]) -> Result<(Workspace, Vec<ModuleId>)> {
    let mut loader = Loader { tree: tree.to_owned(), ..Loader::default() };
    loader.workspace.modules.push(Module::default());
    loader.add_items(&mut Scope::default(), syntax::parse_file(EXTERNAL_MACROS)?.items)?;
    let roots = directories.iter().map(|directory| loader.add_crate(Path::new(directory))).collect::<Result<_>>()?;
    while let Some((mut scope, item)) = loader.postponed.pop_front() {
        let file = loader.workspace.modules[scope.module].file.clone();
        loader.add_expanded(&mut scope, item).with_context(|| format!("cannot read the interface of {}", file.display()))?;
    }
    Ok((loader.workspace, roots))
}

impl Loader {
    fn add_crate(&mut self, directory: &Path) -> Result<ModuleId> {
        if let Some(root) = self.roots.get(directory) {
            return Ok(*root);
        }
        let manifest = Manifest::read(&self.tree, directory)?;
        let root = self.workspace.modules.len();
        self.roots.insert(directory.to_owned(), root);
        self.workspace.modules.push(Module { file: manifest.library.clone(), ..Module::default() });
        for (name, directory) in manifest.dependencies {
            let dependency = self.add_crate(&directory)?;
            self.workspace.modules[root].crates.insert(name, dependency);
        }
        let mut scope = Scope { module: root, directory: manifest.library.with_file_name(""), ..Scope::default() };
        self.add_items(&mut scope, self.parse(&manifest.library)?.items)?;
        Ok(root)
    }

    fn parse(&self, file: &Path) -> Result<syn::File> {
        let text = std::fs::read_to_string(self.tree.join(file)).with_context(|| format!("cannot read {}", file.display()))?;
        syntax::parse_file(&text).with_context(|| format!("cannot parse {}; run `cargo check` for details", file.display()))
    }

    fn add_items(&mut self, scope: &mut Scope, items: Vec<Item>) -> Result<()> {
        for item in items {
            let attributes = Attributes::of(syntax::attributes(&item));
            match item {
                _ if !attributes.is_compiled() => {}
                Item::Mod(module) => self.add_module(scope, module)?,
                Item::Use(import) => self.add_imports(scope.module, &import),
                Item::Macro(definition) if definition.ident.is_some() => self.add_macro(scope, definition)?,
                Item::Macro(_) | Item::Impl(_) | Item::Trait(_) => self.postponed.push_back((scope.clone(), item)),
                _ => self.add_definition(scope.module, item)?,
            }
        }
        Ok(())
    }

    fn add_module(&mut self, scope: &mut Scope, mut declaration: ItemMod) -> Result<()> {
        let mut directory = scope.directory.join(declaration.ident.unraw().to_string());
        let mut file = self.workspace.modules[scope.module].file.clone();
        let items = if let Some((_, items)) = declaration.content {
            items
        } else {
            if let Some(path) = Attributes::of(&declaration.attrs).path() {
                file.set_file_name(path);
                directory = file.with_file_name("");
            } else {
                let flat = directory.with_extension("rs");
                file = if self.tree.join(&flat).is_file() { flat } else { directory.join("mod.rs") };
            }
            let parsed = self.parse(&file)?;
            declaration.attrs.extend(parsed.attrs);
            parsed.items
        };
        let attributes = Attributes::of(&declaration.attrs);
        if !attributes.is_compiled() {
            return Ok(());
        }
        let module = self.workspace.modules.len();
        self.workspace.modules.push(Module { parent: Some(scope.module), file, ..Module::default() });
        let access = self.access(scope.module, &declaration.vis, &declaration.attrs);
        self.bind(scope.module, declaration.ident.to_string(), Binding::Definition(Namespace::Type, Target::Module(module), access));
        let mut inner = Scope { module, directory, ..scope.clone() };
        self.add_items(&mut inner, items)?;
        if attributes.has("macro_use") {
            scope.macros = inner.macros;
        }
        Ok(())
    }

    fn add_imports(&mut self, module: ModuleId, import: &syn::ItemUse) {
        let access = self.access(module, &import.vis, &import.attrs);
        for (path, name) in syntax::imports(&import.tree, &[]) {
            match name {
                Some(name) => self.bind(module, name, Binding::Import(path, access)),
                None => self.workspace.modules[module].globs.push((path, access)),
            }
        }
    }

    fn add_macro(&mut self, scope: &mut Scope, item: syn::ItemMacro) -> Result<()> {
        let name = item.ident.to_token_stream().to_string();
        let root = self.workspace.root(scope.module);
        let definition = Rc::new(Macro::parse(name.clone(), item.mac.tokens.clone(), format_ident!("__crate_{root}"))?);
        scope.macros.push(definition.clone());
        self.macros.push((root, definition));
        let attributes = Attributes::of(&item.attrs);
        if attributes.has("macro_export") {
            let access = Access { hidden: attributes.is_hidden(), ..Access::default() };
            self.bind(root, name, Binding::Definition(Namespace::Macro, Target::Item(self.workspace.items.len()), access));
            self.workspace.items.push((scope.module, Item::Macro(item)));
        }
        Ok(())
    }

    fn add_definition(&mut self, module: ModuleId, item: Item) -> Result<()> {
        let (namespace, visibility, name) = match (&item, syntax::type_header(&item)) {
            (_, Some((visibility, name, _))) => (Namespace::Type, visibility, name),
            (Item::Const(item), _) => (Namespace::Value, &item.vis, &item.ident),
            (Item::Fn(item), _) => (Namespace::Value, &item.vis, &item.sig.ident),
            (Item::Static(item), _) => (Namespace::Value, &item.vis, &item.ident),
            _ => bail!("the interface check does not support `{}`; extend {}", item.to_token_stream(), file!()),
        };
        let access = self.access(module, visibility, syntax::attributes(&item));
        self.bind(module, name.to_string(), Binding::Definition(namespace, Target::Item(self.workspace.items.len()), access));
        self.workspace.items.push((module, item));
        Ok(())
    }

    fn add_expanded(&mut self, scope: &mut Scope, item: Item) -> Result<()> {
        match item {
            Item::Macro(call) => {
                let items = self.expand(scope, &call.mac)?;
                self.add_items(scope, items)
            }
            Item::Impl(mut block) => {
                // The trait determines the members of its implementations.
                if block.trait_.is_none() {
                    block.items = self
                        .expand_members(scope, block.items, |item| if let ImplItem::Macro(call) = item { Some(&call.mac) } else { None })?;
                }
                self.workspace.impls.push((scope.module, block));
                Ok(())
            }
            Item::Trait(mut block) => {
                block.items =
                    self.expand_members(scope, block.items, |item| if let TraitItem::Macro(call) = item { Some(&call.mac) } else { None })?;
                self.add_definition(scope.module, Item::Trait(block))
            }
            item => self.add_definition(scope.module, item),
        }
    }

    fn expand_members<T: Parse>(&mut self, scope: &Scope, members: Vec<T>, as_call: fn(&T) -> Option<&syn::Macro>) -> Result<Vec<T>> {
        let mut expanded = Vec::new();
        for member in members {
            if let Some(call) = as_call(&member) {
                let mut scope = scope.clone();
                let members = self.expand(&mut scope, call)?;
                expanded.extend(self.expand_members(&scope, members, as_call)?);
            } else {
                expanded.push(member);
            }
        }
        Ok(expanded)
    }

    fn expand<T: Parse>(&mut self, scope: &mut Scope, call: &syn::Macro) -> Result<Vec<T>> {
        let name = syntax::segments(&call.path).pop().unwrap_or_default();
        scope.expansion_depth += 1;
        ensure!(scope.expansion_depth <= EXPANSION_DEPTH_MAX, "`{name}!` expands without end");
        let root = self.workspace.root(scope.module);
        let textual = scope.macros.iter().rfind(|definition| definition.name == name && call.path.get_ident().is_some());
        let (home, definition) = match textual {
            Some(definition) => (root, definition.clone()),
            None => self.imported_macro(root, &name)?,
        };
        // Lets `$crate` resolve in the expansion.
        self.workspace.modules[root].crates.insert(format!("__crate_{home}"), home);
        parse_all(definition.expand(&call.tokens)?).with_context(|| format!("cannot parse the expansion of `{name}!`"))
    }

    /// Finds a macro by its name alone, preferring the calling crate.
    fn imported_macro(&self, root: ModuleId, name: &str) -> Result<(ModuleId, Rc<Macro>)> {
        let named = self.macros.iter().filter(|(_, definition)| definition.name == name);
        let (own, foreign): (Vec<_>, Vec<_>) = named.partition(|(home, _)| *home == root);
        match if own.is_empty() { &foreign[..] } else { &own[..] } {
            [found] => Ok((*found).clone()),
            [] => bail!("`{name}!` is not defined in the workspace; add the items that it defines to `EXTERNAL_MACROS` in {}", file!()),
            _ => bail!("several macros are named `{name}!`; rename the imported one"),
        }
    }

    fn access(&self, module: ModuleId, visibility: &Visibility, attributes: &[syn::Attribute]) -> Access {
        let within = match visibility {
            Visibility::Public(_) => None,
            Visibility::Inherited => Some(module),
            Visibility::Restricted(scope) if scope.path.is_ident("super") => self.workspace.modules[module].parent,
            Visibility::Restricted(_) => Some(self.workspace.root(module)),
        };
        let attributes = Attributes::of(attributes);
        Access { within, hidden: attributes.is_hidden(), deprecated: attributes.has("deprecated") }
    }

    fn bind(&mut self, module: ModuleId, name: String, binding: Binding) {
        if name != "_" {
            // Definitions come first, because an import of the same name may start with one: `use parse::parse`.
            let bindings = self.workspace.modules[module].bindings.entry(name).or_default();
            bindings.insert(if matches!(binding, Binding::Definition(..)) { 0 } else { bindings.len() }, binding);
        }
    }
}

fn parse_all<T: Parse>(tokens: TokenStream) -> syn::Result<Vec<T>> {
    let parser = |input: ParseStream| {
        let mut items = Vec::new();
        while !input.is_empty() {
            items.push(input.parse()?);
        }
        Ok(items)
    };
    parser.parse2(tokens)
}
