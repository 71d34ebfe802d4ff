//! Pure. Locates a key in TOML text, so that a validation error can name its line.

use toml::de::{DeTable, DeValue};

/// Returns the line of a path such as `rooms.1.members`, or of its longest existing prefix.
pub fn line_of(text: &str, path: &str) -> usize {
    let Ok(table) = DeTable::parse(text) else { return 1 };
    let mut offset = 0;
    let mut parts = path.split('.');
    let Some(mut current) = parts.next().and_then(|first| descend(table.get_ref(), first, &mut offset)) else {
        return 1;
    };
    for part in parts {
        let next = match current {
            DeValue::Table(table) => descend(table, part, &mut offset),
            DeValue::Array(array) => part.parse().ok().and_then(|index: usize| array.get(index)).map(|value| {
                offset = value.span().start;
                value.get_ref()
            }),
            _ => None,
        };
        let Some(next) = next else { break };
        current = next;
    }
    text[..offset.min(text.len())].matches('\n').count() + 1
}

fn descend<'a>(table: &'a DeTable<'a>, name: &str, offset: &mut usize) -> Option<&'a DeValue<'a>> {
    let (key, value) = table.iter().find(|(key, _)| key.get_ref() == name)?;
    *offset = key.span().start;
    Some(value.get_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_is_found_for_nested_keys() {
        let text = "name = \"x\"\n\n[people]\nusers = 3\n\n[[rooms]]\ncount = 1\n\n[[rooms]]\ncount = 2\nmembers = 9\n";
        for (path, line) in [("name", 1), ("people.users", 4), ("rooms.0.count", 7), ("rooms.1.members", 11), ("rooms.1.zipf", 9)] {
            assert_eq!(line_of(text, path), line, "{path}");
        }
    }
}
