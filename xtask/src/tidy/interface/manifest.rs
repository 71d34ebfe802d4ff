//! Reads a crate's manifest for its root file and its dependencies within the workspace.

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result};
use toml::{Table, Value};

/// Paths are relative to the workspace's root.
pub struct Manifest {
    pub library: PathBuf,
    /// The name in source code and the directory of each path dependency.
    pub dependencies: Vec<(String, PathBuf)>,
}

impl Manifest {
    pub fn read(tree: &Path, directory: &Path) -> Result<Self> {
        let workspace = table(tree)?;
        let manifest = table(&tree.join(directory))?;
        let mut dependencies = Vec::new();
        for (key, dependency) in manifest.get("dependencies").and_then(Value::as_table).into_iter().flatten() {
            let inherited = get(&workspace, &["workspace", "dependencies", key]).filter(|_| dependency.get("workspace").is_some());
            let (dependency, base) = inherited.map_or((dependency, directory), |inherited| (inherited, Path::new("")));
            let Some(path) = dependency.get("path").and_then(Value::as_str) else { continue };
            let path = normalise(&base.join(path));
            // Cargo uses the key if the dependency is renamed, and otherwise the library's name.
            let target = table(&tree.join(&path))?;
            let library = get(&target, &["lib", "name"]).and_then(Value::as_str).filter(|_| dependency.get("package").is_none());
            dependencies.push((library.unwrap_or(key).replace('-', "_"), path));
        }
        let library = get(&manifest, &["lib", "path"]).and_then(Value::as_str).unwrap_or("src/lib.rs");
        Ok(Self { library: directory.join(library), dependencies })
    }
}

fn table(directory: &Path) -> Result<Value> {
    let path = directory.join("Cargo.toml");
    let text = std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(text.parse::<Table>().with_context(|| format!("{} is not valid TOML", path.display()))?.into())
}

fn get<'a>(value: &'a Value, keys: &[&str]) -> Option<&'a Value> {
    keys.iter().try_fold(value, |value, key| value.get(key))
}

fn normalise(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        if component != Component::CurDir && (component != Component::ParentDir || !normal.pop()) {
            normal.push(component);
        }
    }
    normal
}
