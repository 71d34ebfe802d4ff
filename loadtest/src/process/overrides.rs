//! Config overrides from the command line.

use super::Key;

/// A config section, key and value.
pub(crate) type ConfigOverride = (String, String, String);

pub(crate) fn parse_override(text: &str) -> Result<ConfigOverride, String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as limits.heartbeat_ms=600000")?;
    let (section, key) = key.split_once('.').ok_or("the key must include its section, as in limits.heartbeat_ms=600000")?;
    Ok((section.to_owned(), key.to_owned(), value.to_owned()))
}

/// The last value of each key wins.
pub(crate) fn with_overrides<'a>(mut keys: Vec<Key<'a>>, overrides: &'a [ConfigOverride]) -> Vec<Key<'a>> {
    for (section, key, value) in overrides {
        keys.retain(|(old_section, old_key, _)| (*old_section, *old_key) != (section.as_str(), key.as_str()));
        keys.push((section, key, value.clone()));
    }
    keys
}

/// Formats each key as `section.key=value`.
pub(crate) fn describe_keys(keys: &[Key<'_>]) -> Vec<String> {
    keys.iter().map(|(section, key, value)| format!("{section}.{key}={value}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_override_replaces_only_its_own_key() {
        let overrides = ["log.level=2", "log.level=3"].map(|text| parse_override(text).unwrap());
        let keys = with_overrides(vec![("log", "level", "1".to_owned()), ("node", "level", "1".to_owned())], &overrides);
        assert_eq!(keys, [("node", "level", "1".to_owned()), ("log", "level", "3".to_owned())]);
        assert!(parse_override("level=1").is_err());
    }
}
