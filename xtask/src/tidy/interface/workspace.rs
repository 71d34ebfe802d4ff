//! The modules and items of the library crates, and the resolution of names among them.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;

use anyhow::{Result, bail};
use syn::{Item, ItemImpl};

pub type ModuleId = usize;
pub type ItemId = usize;

#[derive(Default)]
pub struct Workspace {
    /// A parent comes before its children.
    pub modules: Vec<Module>,
    pub items: Vec<(ModuleId, Item)>,
    pub impls: Vec<(ModuleId, ItemImpl)>,
}

#[derive(Default)]
pub struct Module {
    pub parent: Option<ModuleId>,
    /// Relative to the workspace's root.
    pub file: PathBuf,
    pub bindings: HashMap<String, Vec<Binding>>,
    pub globs: Vec<(Vec<String>, Access)>,
    /// In a crate's root: the workspace crates that it can name.
    pub crates: HashMap<String, ModuleId>,
}

pub enum Binding {
    Definition(Namespace, Target, Access),
    Import(Vec<String>, Access),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Namespace {
    Type,
    Value,
    Macro,
}

#[derive(Clone, Copy, Default)]
pub struct Access {
    /// The module outside which the name is private, or `None` for `pub`.
    pub within: Option<ModuleId>,
    pub hidden: bool,
    pub deprecated: bool,
}

#[derive(Clone)]
pub enum Target {
    Module(ModuleId),
    Item(ItemId),
    /// A variant or an associated item.
    Member(ItemId, String),
    /// The full path of something outside the workspace.
    External(String),
}

/// The lookups in progress. Imports may form cycles.
type Stack = Vec<(ModuleId, String, Namespace)>;

impl Access {
    /// The access to a name through an import. Both modules enclose the import, so the later one is the narrower.
    pub fn through(self, import: Self) -> Self {
        Self {
            within: self.within.max(import.within),
            hidden: self.hidden || import.hidden,
            deprecated: self.deprecated || import.deprecated,
        }
    }
}

impl Workspace {
    pub fn root(&self, module: ModuleId) -> ModuleId {
        self.ancestors(module).last().unwrap_or(module)
    }

    /// Resolves a path that is written in `module`.
    pub fn resolve(&self, module: ModuleId, path: &[String], namespace: Namespace) -> Option<Target> {
        self.resolve_path(module, path, namespace, &mut Stack::new()).map(|(target, _)| target)
    }

    /// Lists what other crates can name in `module`.
    pub fn exports(&self, module: ModuleId) -> Result<Vec<(String, Target, Access)>> {
        let mut names = BTreeSet::new();
        self.collect_names(module, &mut names, &mut BTreeSet::new())?;
        let mut exports = Vec::new();
        for name in names {
            for namespace in [Namespace::Type, Namespace::Value, Namespace::Macro] {
                if let Some((target, access @ Access { within: None, .. })) = self.lookup(module, name, namespace, None, &mut Stack::new())
                {
                    exports.push((name.to_owned(), target, access));
                }
            }
        }
        Ok(exports)
    }

    fn collect_names<'a>(&'a self, module: ModuleId, names: &mut BTreeSet<&'a str>, seen: &mut BTreeSet<ModuleId>) -> Result<()> {
        if !seen.insert(module) {
            return Ok(());
        }
        let Module { bindings, globs, file, .. } = &self.modules[module];
        names.extend(bindings.keys().map(String::as_str));
        for (path, _) in globs.iter().filter(|(_, access)| access.within.is_none()) {
            let Some(Target::Module(source)) = self.resolve(module, path, Namespace::Type) else {
                bail!("{}: cannot list what `pub use {}::*` exports; name each item", file.display(), path.join("::"));
            };
            self.collect_names(source, names, seen)?;
        }
        Ok(())
    }

    fn ancestors(&self, module: ModuleId) -> impl Iterator<Item = ModuleId> {
        std::iter::successors(Some(module), |module| self.modules[*module].parent)
    }

    fn permits(&self, access: Access, viewer: Option<ModuleId>) -> bool {
        access.within.is_none_or(|within| viewer.is_some_and(|viewer| self.ancestors(viewer).any(|module| module == within)))
    }

    fn resolve_path(&self, module: ModuleId, path: &[String], namespace: Namespace, stack: &mut Stack) -> Option<(Target, Access)> {
        let namespace_at = |index: usize| if index + 1 == path.len() { namespace } else { Namespace::Type };
        let mut found = self.resolve_first(module, path.first()?, namespace_at(0), stack)?;
        for (index, name) in path.iter().enumerate().skip(1) {
            found = match found.0 {
                Target::Module(parent) if name == "super" => (Target::Module(self.modules[parent].parent?), Access::default()),
                Target::Module(parent) => self.lookup(parent, name, namespace_at(index), Some(module), stack)?,
                Target::Item(item) | Target::Member(item, _) => (Target::Member(item, name.clone()), Access::default()),
                Target::External(prefix) => (Target::External(format!("{prefix}::{name}")), Access::default()),
            };
        }
        Some(found)
    }

    fn resolve_first(&self, module: ModuleId, name: &str, namespace: Namespace, stack: &mut Stack) -> Option<(Target, Access)> {
        let root = self.root(module);
        let target = match name {
            "crate" => Target::Module(root),
            "self" => Target::Module(module),
            "super" => Target::Module(self.modules[module].parent?),
            _ => match self.lookup(module, name, namespace, Some(module), stack) {
                // `use anyhow::anyhow` imports a macro, which does not shadow its crate.
                Some((Target::External(path), _)) if path == format!("{name}::{name}") => Target::External(name.to_owned()),
                Some(found) => return Some(found),
                None if namespace != Namespace::Type => return None,
                None => self.modules[root].crates.get(name).map_or_else(|| Target::External(name.to_owned()), |id| Target::Module(*id)),
            },
        };
        Some((target, Access::default()))
    }

    /// Finds a name in `module`. `viewer` is the module that asks, or `None` for another crate.
    fn lookup(
        &self,
        module: ModuleId,
        name: &str,
        namespace: Namespace,
        viewer: Option<ModuleId>,
        stack: &mut Stack,
    ) -> Option<(Target, Access)> {
        let lookup = (module, name.to_owned(), namespace);
        if stack.contains(&lookup) {
            return None;
        }
        stack.push(lookup);
        let mut bindings = self.modules[module].bindings.get(name).into_iter().flatten();
        let named = bindings.find_map(|binding| match binding {
            Binding::Definition(defined_in, target, access) => (*defined_in == namespace).then(|| (target.clone(), *access)),
            Binding::Import(path, import) => {
                self.resolve_path(module, path, namespace, stack).map(|(target, access)| (target, access.through(*import)))
            }
        });
        let found = named.or_else(|| self.lookup_in_globs(module, name, namespace, viewer, stack));
        stack.pop();
        found
    }

    fn lookup_in_globs(
        &self,
        module: ModuleId,
        name: &str,
        namespace: Namespace,
        viewer: Option<ModuleId>,
        stack: &mut Stack,
    ) -> Option<(Target, Access)> {
        // The globs' own paths are resolved through this function too. Without the marker, that takes exponential time.
        let marker = (module, "*".to_owned(), Namespace::Type);
        if stack.contains(&marker) {
            return None;
        }
        let globs = self.modules[module].globs.iter().filter(|(_, import)| self.permits(*import, viewer));
        let matches = globs.filter_map(|(path, import)| {
            stack.push(marker.clone());
            let source = self.resolve_path(module, path, Namespace::Type, stack);
            stack.pop();
            let (Target::Module(source), _) = source? else { return None };
            let (target, access) = self.lookup(source, name, namespace, Some(module), stack)?;
            self.permits(access, Some(module)).then(|| (target, access.through(*import)))
        });
        matches.min_by_key(|(_, access)| (access.within, access.hidden))
    }
}
