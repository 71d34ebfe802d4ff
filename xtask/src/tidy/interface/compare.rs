//! Compares an interface with a release, and explains each difference that is not allowed.

use std::collections::BTreeMap;
use std::path::Path;

use super::entry::{Addition, Entry, Interface, Property};
use crate::tidy::Finding;

const EXTEND: &str = "put the addition in a hidden type (see docs/contribute/extending.md)";

/// Removals are reported at their line in `release_file`.
pub fn compare(release: &Interface, release_file: &Path, current: &BTreeMap<String, Entry>) -> Vec<Finding> {
    let finding = |file: &Path, line, message| Finding { path: file.display().to_string(), line, message };
    let is_removed = |key: &str| release.contains_key(key) && !current.contains_key(key);
    let is_added = |key: &str| current.contains_key(key) && !release.contains_key(key);
    let mut findings = Vec::new();
    for (index, (key, released)) in release.iter().enumerate() {
        match current.get(key) {
            None if !owners(key).any(is_removed) => findings.push(finding(release_file, index + 1, removal(key))),
            Some(Entry { signature, file, .. }) if signature != released => {
                let message =
                    format!("`{key}` was released as `{released}` and is now `{signature}`; restore it, and add a hidden item instead");
                findings.push(finding(file, 1, message));
            }
            _ => {}
        }
    }
    for (key, entry) in current.iter().filter(|(key, _)| is_added(key) && !owners(key).any(is_added)) {
        findings.extend(addition(key, entry.addition).map(|message| finding(&entry.file, 1, message)));
    }
    findings
}

/// The prefixes of `key` that can be the keys of enclosing items. Members of a new or removed item are not reported separately.
fn owners(key: &str) -> impl Iterator<Item = &str> {
    key.match_indices([':', '.', '<', ' ']).map(|(end, _)| &key[..end])
}

fn removal(key: &str) -> String {
    let Some((item, property)) = Property::ALL.into_iter().find_map(|property| Some((key.strip_suffix(property.suffix())?, property)))
    else {
        return format!("`{key}` was released and is missing; restore it, or keep the old path as a deprecated alias");
    };
    match property {
        Property::AllFields => {
            format!("callers can no longer construct `{item}`; remove the private field or `#[non_exhaustive]`, and {EXTEND}")
        }
        Property::AllVariants => format!("callers can no longer match `{item}` exhaustively; remove `#[non_exhaustive]`, and {EXTEND}"),
        Property::AllRequiredItems => format!("callers can no longer implement `{item}`; restore the trait"),
        Property::Const => format!("`{item}` was released as a `const fn`; restore `const`"),
        Property::Provided => format!("`{item}` lost its default, which breaks implementations of the trait; restore it"),
        Property::NotAlias => {
            format!("callers can no longer import the constructor or variants of `{item}`; keep them public, and rename with `pub use`")
        }
    }
}

fn addition(key: &str, addition: Addition) -> Option<String> {
    Some(match addition {
        Addition::Allowed => return None,
        Addition::MustBeHidden => format!("`{key}` is new and public; make it `pub(crate)`, or `#[doc(hidden)]` if another crate needs it"),
        Addition::Breaks(Property::AllVariants) => format!("the new variant `{key}` breaks exhaustive matches; {EXTEND}"),
        Addition::Breaks(Property::AllFields) => format!("the new field `{key}` breaks literals and patterns; {EXTEND}"),
        Addition::Breaks(_) => format!("the new required item `{key}` breaks implementations of the trait; give it a default and hide it"),
    })
}
