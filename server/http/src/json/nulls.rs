//! Pure. Removes the `null` fields of a JSON body without building its tree.

use serde::de::IgnoredAny;

/// Overwrites each such field with spaces, so that errors keep their positions. A `null` inside `custom` is the application's data, and
/// stays. `None` if the text is not valid JSON or has no such field.
pub fn blank(text: &[u8]) -> Option<Vec<u8>> {
    schema::wire::from_json::<IgnoredAny>(text).ok()?;
    let mut blanked: Option<Vec<u8>> = None;
    let mut offset = 0;
    let mut depth = 0;
    // The depth of the object whose `custom` field is being passed.
    let mut custom_at = None;
    while let Some(byte) = text.get(offset) {
        let start = offset;
        offset += 1;
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => {
                custom_at = custom_at.filter(|at| *at < depth);
                depth -= 1;
            }
            b',' => custom_at = custom_at.filter(|at| *at < depth),
            b'"' => {
                offset = string_end(text, offset);
                let Some(value) = text[offset..].trim_ascii_start().strip_prefix(b":").filter(|_| custom_at.is_none()) else { continue };
                if let Some(rest) = value.trim_ascii_start().strip_prefix(b"null") {
                    blank_field(blanked.get_or_insert_with(|| text.to_vec()), start, text.len() - rest.len());
                } else if is_custom(&text[start..offset]) {
                    custom_at = Some(depth);
                }
            }
            _ => {}
        }
    }
    blanked
}

fn is_custom(name: &[u8]) -> bool {
    name == br#""custom""# || name.contains(&b'\\') && serde_json::from_slice::<String>(name).is_ok_and(|name| name == "custom")
}

/// The offset after the closing quote.
fn string_end(text: &[u8], mut offset: usize) -> usize {
    while text[offset] != b'"' {
        offset += if text[offset] == b'\\' { 2 } else { 1 };
    }
    offset + 1
}

/// Also blanks the comma after the field, or else the one before it.
fn blank_field(text: &mut [u8], start: usize, end: usize) {
    text[start..end].fill(b' ');
    let next = text.len() - text[end..].trim_ascii_start().len();
    let neighbour = if text[next] == b',' { next } else { text[..start].trim_ascii_end().len() - 1 };
    if text[neighbour] == b',' {
        text[neighbour] = b' ';
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn null_fields_are_removed_except_inside_custom_data() {
        for (text, expected) in [
            (r#"{"a":null}"#, json!({})),
            (r#"{"a" : null , "b":1, "c":null,"d":null }"#, json!({ "b": 1 })),
            (r#"{"a":[null,{"b":null,"c":"\":null"}],"custom":null}"#, json!({ "a": [null, { "c": "\":null" }] })),
            (r#"{"custom":{"a":[1,2],"b":null},"c":null}"#, json!({ "custom": { "a": [1, 2], "b": null } })),
            (r#"{"a":[{"custom":{"b":null}},{"b":null}]}"#, json!({ "a": [{ "custom": { "b": null } }, {}] })),
        ] {
            assert_eq!(serde_json::from_slice::<Value>(&blank(text.as_bytes()).unwrap()).unwrap(), expected, "{text}");
        }
        assert_eq!([blank(br#"{"a":[null]}"#), blank(br#"{"a":null"#)], [None, None]);
    }
}
