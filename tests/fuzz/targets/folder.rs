//! Paths in a room's folder, which the sync client joins to a local directory.

use std::path::{Component, Path};

use features::files::path::{file_name, normalize, with_suffix};

use super::super::mutate::InputFormat;
use super::Target;

const WORDS: &[&str] = &["/", "..", ".", "\\", " ", "e\u{301}", ".hubbub", "\u{202e}"];

pub const PATH: Target = Target { name: "folder_path", format: InputFormat::Text(WORDS), seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    vec![b"plans/2027/budget.ods".to_vec(), format!("{}.md", "語".repeat(84)).into_bytes()]
}

fn feed(input: &[u8]) {
    let Ok(path) = normalize(&String::from_utf8_lossy(input)) else { return };
    assert!(Path::new(&path).components().all(|component| matches!(component, Component::Normal(_))));
    assert_eq!(normalize(&path).as_ref(), Ok(&path));
    assert!(file_name(&with_suffix(&path, " (conflict 0123abcd)")).len() <= 255);
}
