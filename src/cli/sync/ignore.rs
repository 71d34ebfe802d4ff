//! Decides which paths a sync leaves alone, on both sides.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::anyhow;
use features::files::IgnoreRules;
use features::files::path::{STATE_DIRECTORY, file_name};

use super::scan::parents;

/// Never synced, or a room's members could make this machine upload what it excludes.
const IGNORE_FILE: &str = ".hubbubignore";
/// Version control directories hold hooks, which would let a room's members run code on this machine.
const RESERVED: &[&str] = &[STATE_DIRECTORY, IGNORE_FILE, ".git", ".hg", ".svn", "lost+found"];
/// The lock files of editors and office suites.
const LOCK_PREFIXES: &[&str] = &["~$", ".~lock.", ".#"];

#[derive(Default)]
pub struct Ignore {
    /// `None` until the first refresh.
    text: Option<String>,
    rules: IgnoreRules,
}

impl Ignore {
    /// Reads the ignore file and returns whether it changed. An unreadable one is an error, since it may exclude private files.
    pub fn refresh(&mut self, root: &Path) -> anyhow::Result<bool> {
        let path = root.join(IGNORE_FILE);
        let text = match hubbub_credentials::read_text(&path) {
            Err(error) if error.cause.kind() == ErrorKind::NotFound && !path.is_symlink() => String::new(),
            read => read?,
        };
        let is_changed = self.text.as_ref() != Some(&text);
        if is_changed {
            self.rules = IgnoreRules::parse(&text).map_err(|problem| anyhow!("{}: {problem}", path.display()))?;
            self.text = Some(text);
        }
        Ok(is_changed)
    }

    /// Disregards the path's parents.
    pub(crate) fn excludes_entry(&self, path: &str, is_directory: bool) -> bool {
        is_always_ignored(file_name(path)) || self.rules.excludes(path, is_directory)
    }

    pub(crate) fn excludes_file(&self, path: &str) -> bool {
        self.excludes_entry(path, false) || parents(path).any(|parent| self.excludes_entry(parent, true))
    }
}

/// Whether a file manager created the file, for view settings, thumbnails, an icon or a resource fork.
pub(crate) fn is_desktop_file(name: &str) -> bool {
    name.starts_with("._") || [".ds_store", "thumbs.db", "desktop.ini", "icon\r"].iter().any(|known| name.eq_ignore_ascii_case(known))
}

fn is_always_ignored(name: &str) -> bool {
    // Some file systems disregard invisible characters and trailing dots when they compare names.
    let visible =
        name.replace(|c: char| matches!(c, '\u{200c}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{206a}'..='\u{206f}' | '\u{feff}'), "");
    let name = visible.trim_end_matches(['.', ' ']).to_ascii_lowercase();
    let is_swap_file = name.starts_with('.') && name.ends_with(".swp");
    is_swap_file
        || is_desktop_file(&name)
        || RESERVED.contains(&name.as_str())
        || LOCK_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}
