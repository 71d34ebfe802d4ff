//! Lists the public paths of the workspace, and gives each type the one name by which signatures refer to it.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap, VecDeque};

use anyhow::Result;
use quote::ToTokens;
use syn::{Item, Type};

use super::attributes::Attributes;
use super::entry::Interface;
use super::syntax;
use super::workspace::{Access, ItemId, ModuleId, Namespace, Target, Workspace};

pub struct PublicPath {
    pub path: String,
    /// The module that exports the last segment.
    pub module: ModuleId,
    pub target: Target,
    pub access: Access,
    /// Whether the path is a type alias that only renames `target`.
    pub is_alias: bool,
}

pub fn public_paths(workspace: &Workspace, crates: &[(&str, ModuleId)]) -> Result<Vec<PublicPath>> {
    let mut paths = Vec::new();
    for (name, root) in crates {
        walk(workspace, name, &[*root], Access::default(), &mut paths)?;
    }
    Ok(paths)
}

/// `modules` holds the module of each segment of `prefix`.
fn walk(workspace: &Workspace, prefix: &str, modules: &[ModuleId], outer: Access, paths: &mut Vec<PublicPath>) -> Result<()> {
    let module = modules[modules.len() - 1];
    for (name, target, access) in workspace.exports(module)? {
        let path = format!("{prefix}::{name}");
        let access = access.through(outer);
        if let Target::Module(child) = target
            && !modules.contains(&child)
        {
            walk(workspace, &path, &[modules, &[child]].concat(), access, paths)?;
        }
        let renamed = if let Target::Item(item) = target { renamed_type(workspace, item) } else { None };
        paths.push(PublicPath { path, module, target: renamed.map_or(target, Target::Item), access, is_alias: renamed.is_some() });
    }
    Ok(())
}

/// The struct or enum behind an alias such as `type Old<T> = New<T>`.
fn renamed_type(workspace: &Workspace, alias: ItemId) -> Option<ItemId> {
    let (module, Item::Type(alias)) = &workspace.items[alias] else { return None };
    let Type::Path(aliased) = &*alias.ty else { return None };
    let arguments = aliased.path.segments.last()?.arguments.to_token_stream().to_string();
    if arguments != alias.generics.split_for_impl().1.to_token_stream().to_string() {
        return None;
    }
    let Target::Item(item) = workspace.resolve(*module, &syntax::segments(&aliased.path), Namespace::Type)? else { return None };
    if matches!(workspace.items[item].1, Item::Type(_)) { renamed_type(workspace, item) } else { Some(item) }
}

/// The names of structs, enums and traits. A type keeps the name that it has in the release for as long as that path leads to it.
///
/// A signature can expose a type that has no public path. Callers can still use its members, so it is named `_::Name` at its first use.
/// Callers cannot see a rename, so the name comes from the released signature if there is one.
pub struct TypeNames {
    names: RefCell<HashMap<ItemId, String>>,
    /// The types whose members are not described yet, and whether each is hidden.
    queue: RefCell<VecDeque<(ItemId, bool)>>,
    /// The released form of the signature that is being printed.
    pub released_signature: RefCell<String>,
}

impl TypeNames {
    pub fn new(workspace: &Workspace, paths: &[PublicPath], release: &Interface) -> Self {
        let mut candidates: BTreeMap<ItemId, Vec<&PublicPath>> = BTreeMap::new();
        for path in paths.iter().filter(|path| !path.access.hidden || release.contains_key(&path.path)) {
            if let Target::Item(item) = path.target
                && matches!(workspace.items[item].1, Item::Struct(_) | Item::Enum(_) | Item::Trait(_))
            {
                candidates.entry(item).or_default().push(path);
            }
        }
        let mut names = HashMap::new();
        let mut queue = VecDeque::new();
        for (item, mut paths) in candidates {
            let own_name = format!("::{}", own_name(workspace, item));
            paths.sort_by_key(|PublicPath { path, access, .. }| {
                let is_released_name = release.get(path).is_some_and(|signature| !signature.starts_with("type"));
                (!is_released_name, access.deprecated, !path.ends_with(&own_name), path.len(), path)
            });
            names.insert(item, paths[0].path.clone());
            queue.push_back((item, paths.iter().all(|path| path.access.hidden)));
        }
        queue.make_contiguous().sort_by_key(|(item, _)| &names[item]);
        Self { names: names.into(), queue: queue.into(), released_signature: RefCell::default() }
    }

    pub fn get(&self, item: ItemId) -> Option<String> {
        self.names.borrow().get(&item).cloned()
    }

    /// Returns the name of a type that a public signature uses.
    pub fn expose(&self, workspace: &Workspace, item: ItemId) -> String {
        if let Some(name) = self.get(item) {
            return name;
        }
        let mut names = self.names.borrow_mut();
        let signature = self.released_signature.borrow();
        let words = signature.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':');
        let own_name = format!("::{}", own_name(workspace, item));
        let mut released: Vec<String> = words.filter(|word| word.starts_with('_')).map(str::to_owned).collect();
        released.sort_by_key(|name| !name.ends_with(&own_name));
        let fresh = (1..).map(|underscores| "_".repeat(underscores) + &own_name);
        let name = released.into_iter().chain(fresh).find(|name| !names.values().any(|taken| taken == name)).expect("an endless list");
        names.insert(item, name.clone());
        self.queue.borrow_mut().push_back((item, Attributes::of(syntax::attributes(&workspace.items[item].1)).is_hidden()));
        name
    }

    pub fn next_undescribed(&self) -> Option<(ItemId, bool)> {
        self.queue.borrow_mut().pop_front()
    }
}

fn own_name(workspace: &Workspace, item: ItemId) -> String {
    syntax::type_header(&workspace.items[item].1).map(|(_, name, _)| name.to_string()).unwrap_or_default()
}
