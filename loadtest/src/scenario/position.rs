//! Pure. Locates a key in TOML text, so that a validation error can name its line.

use toml::de::{DeTable, DeValue};

/// Returns the line of a path such as `rooms.1.members`, or of its longest existing prefix.
pub fn locate(text: &str, path: &str) -> usize {
    let root = DeTable::parse(text).ok().map(|table| DeValue::Table(table.into_inner()));
    let mut current = root.as_ref();
    let mut offset = 0;
    for part in path.split('.') {
        let found = match current {
            Some(DeValue::Table(table)) => {
                table.iter().find(|(key, _)| key.get_ref() == part).map(|(key, value)| (key.span().start, value))
            }
            Some(DeValue::Array(array)) => {
                part.parse().ok().and_then(|index: usize| array.get(index)).map(|value| (value.span().start, value))
            }
            _ => None,
        };
        (current, offset) = (found.map(|(_, value)| value.get_ref()), found.map_or(offset, |(start, _)| start));
    }
    text[..offset.min(text.len())].matches('\n').count() + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_found_for_nested_keys() {
        let text = "name = \"x\"\n\n[population]\nusers = 3\n\n[[rooms]]\ncount = 1\n\n[[rooms]]\ncount = 2\nmembers = 9\n";
        for (path, line) in [("name", 1), ("population.users", 4), ("rooms.0.count", 7), ("rooms.1.members", 11), ("rooms.1.zipf", 9)] {
            assert_eq!(locate(text, path), line, "{path}");
        }
    }
}
