//! Requires every source file to start with a comment that states its purpose.

use super::Finding;
use crate::repo::Source;

pub fn check(source: &Source) -> Vec<Finding> {
    let markers: &[&str] = match source.extension() {
        "rs" => &["//! "],
        "ts" | "tsx" | "js" | "mjs" | "css" | "kt" | "dart" | "java" | "go" => &["//", "/*"],
        "py" => &["\"\"\"", "#"],
        _ => return Vec::new(),
    };
    // A shebang line may come first.
    let first = source.text.lines().find(|line| !line.trim().is_empty() && !line.starts_with("#!/")).unwrap_or_default();
    if markers.iter().any(|marker| first.starts_with(marker)) {
        return Vec::new();
    }
    vec![Finding::new(source, 1, format!("start the file with a comment that states its purpose (`{}`)", markers[0].trim()))]
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn file_without_a_header_comment_is_rejected() {
        assert_eq!(check(&source_file("src/a.rs", "use std::fs;\n")).len(), 1);
        assert_eq!(check(&source_file("src/a.rs", "// a plain comment\n")).len(), 1);
        assert_eq!(check(&source_file("src/a.rs", "//! What it is for.\n")), []);
        assert_eq!(check(&source_file("web/a.tsx", "import x from 'y'\n")).len(), 1);
        assert_eq!(check(&source_file("web/a.tsx", "/** What it shows. */\n")), []);
        assert_eq!(check(&source_file("kotlin/A.kt", "package hubbub\n")).len(), 1);
        assert_eq!(check(&source_file("kotlin/A.kt", "// What it does.\npackage hubbub\n")), []);
        assert_eq!(check(&source_file("tests/a.py", "#!/usr/bin/env python3\n\"\"\"What.\"\"\"\n")), []);
    }
}
