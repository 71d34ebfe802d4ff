//! Pure. Validates file names, so that a name is safe to display and to use as one path segment.

use schema::ErrorCode;
use schema::error::RequestError;

const CHARACTERS_MAX: usize = 255;

pub fn validate(name: &str) -> Result<String, RequestError> {
    let name = name.trim();
    let invalid = |rule: &str| Err(RequestError::new(ErrorCode::BadRequest, format!("the file name {rule}")));
    if name.trim_matches('.').is_empty() || name.chars().count() > CHARACTERS_MAX {
        return invalid("must have 1 to 255 characters, and not only dots");
    }
    if name.contains(['/', '\\']) {
        return invalid("must not contain slashes");
    }
    if name.chars().any(|c| c.is_control() || matches!(c, '\u{202d}' | '\u{202e}')) {
        return invalid("must not contain control characters or text direction overrides");
    }
    // Right-to-left systems put these in ordinary names, but they can also disguise an extension.
    let plain = name.replace(|c: char| matches!(c, '\u{202a}'..='\u{202c}' | '\u{2066}'..='\u{2069}'), "");
    if plain != name {
        return validate(&plain);
    }
    Ok(if is_windows_device(name) { format!("_{name}") } else { plain })
}

fn is_windows_device(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_lowercase();
    matches!(stem.as_bytes(), b"con" | b"prn" | b"aux" | b"nul" | [b'c', b'o', b'm', b'0'..=b'9'] | [b'l', b'p', b't', b'0'..=b'9'])
}
