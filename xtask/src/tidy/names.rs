//! Rejects catch-all file and directory names such as `utils`.

use super::Finding;
use crate::repo::Source;

const GENERIC: &[&str] = &["utils", "util", "common", "helpers", "helper", "misc"];

pub fn check(source: &Source) -> Vec<Finding> {
    if !matches!(source.extension(), "rs" | "ts" | "tsx") {
        return Vec::new();
    }
    let stems = source.path.split('/').filter_map(|part| part.split('.').next());
    let generic = stems.filter(|stem| GENERIC.contains(stem));
    generic.map(|stem| Finding::new(source, 1, format!("`{stem}` is too generic; name the file or directory after its purpose"))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn generic_paths_are_rejected() {
        assert_eq!(check(&source_file("web/app/utils/date.ts", "// x\n")).len(), 1);
        assert_eq!(check(&source_file("src/utils.rs", "//! x\n")).len(), 1);
        assert_eq!(check(&source_file("src/presence.rs", "pub struct PresenceManager;\n")), []);
    }
}
