//! Pure. The rules for a room's labels.

use schema::error::RequestError;

use crate::integrations::validate::require;

const LABELS_MAX: usize = 16;
const LABEL_BYTES_MAX: usize = 64;

/// Returns the labels sorted and without repeats. Errors: `bad_request`.
pub(crate) fn normalize_labels(mut labels: Vec<String>) -> Result<Vec<String>, RequestError> {
    require(labels.len() <= LABELS_MAX, format!("`labels`: at most {LABELS_MAX} labels"))?;
    for label in &labels {
        require((1..=LABEL_BYTES_MAX).contains(&label.len()), format!("`labels`: each must have 1 to {LABEL_BYTES_MAX} bytes"))?;
        let has_separator = label.contains(|c: char| c == ',' || c.is_whitespace() || c.is_control());
        require(!has_separator, "`labels`: must not contain commas, white space or control characters")?;
    }
    labels.sort_unstable();
    labels.dedup();
    Ok(labels)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_sorted_and_distinct() {
        let labels = ["team:köln", "open", "Open", "open"].map(String::from);
        assert_eq!(normalize_labels(labels.into()).unwrap(), ["Open", "open", "team:köln"]);
    }

    #[test]
    fn each_limit_has_its_own_error() {
        let numbered = |count: usize| (0..count).map(|number| format!("{number:064}")).collect::<Vec<_>>();
        assert_eq!(normalize_labels(numbered(16)).unwrap(), numbered(16));
        assert!(normalize_labels(numbered(17)).unwrap_err().message.contains("at most 16"));
        let long = "é".repeat(33);
        for (label, expected) in [("", "1 to 64"), (long.as_str(), "1 to 64"), ("a,b", "commas"), ("a b", "space"), ("a\0", "control")] {
            assert!(normalize_labels(vec![label.to_owned()]).unwrap_err().message.contains(expected), "{label:?}");
        }
    }
}
