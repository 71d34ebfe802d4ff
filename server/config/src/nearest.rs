//! Pure. Suggests the known name for a misspelt one.

/// Returns the closest of `known`, if at most a third of the letters differ.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let best = known.into_iter().map(|name| (strsim::osa_distance(typed, name), name)).min()?;
    (best.0 <= typed.len().max(best.1.len()).div_ceil(3)).then_some(best.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_gets_a_suggestion_and_an_unrelated_name_does_not() {
        let known = ["data_dir", "web_dir", "drain_ms"];
        assert_eq!(nearest("datadir", known), Some("data_dir"));
        assert_eq!(nearest("drian_ms", known), Some("drain_ms"));
        assert_eq!(nearest("colour", known), None);
        assert_eq!(nearest("x", []), None);
    }
}
