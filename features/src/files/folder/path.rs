//! Pure. The rules for paths in a room's folder, shared by the server and the sync client.

use schema::ErrorCode;
use schema::error::RequestError;
use unicode_normalization::UnicodeNormalization;

/// Where the files of messages appear.
pub const ATTACHMENTS: &str = "Attachments/";
/// The sync client's own directory.
pub const STATE_DIRECTORY: &str = ".hubbub";
const PATH_BYTES_MAX: usize = 2048;
/// The limit of common file systems.
const NAME_BYTES_MAX: usize = 255;
const EXTENSION_BYTES_MAX: usize = 16;

/// Returns the path in NFC. Joined to a directory, the result never leaves that directory.
pub fn normalize(path: &str) -> Result<String, RequestError> {
    let path: String = path.nfc().collect();
    let rule = if path.len() > PATH_BYTES_MAX || path.split('/').any(|name| name.len() > NAME_BYTES_MAX) {
        "must have at most 2048 bytes, and 255 in each name"
    } else if path.split('/').any(|name| name.trim().trim_matches('.').is_empty()) {
        "must be relative, without names that are blank or only dots"
    } else if path.contains(|c: char| c.is_control() || matches!(c, '\\' | '\u{202d}' | '\u{202e}')) {
        "must not contain backslashes, control characters or text direction overrides"
    } else if path.split('/').any(|name| name.eq_ignore_ascii_case(STATE_DIRECTORY)) {
        "must not contain the reserved name .hubbub"
    } else {
        return Ok(path);
    };
    Err(RequestError::new(ErrorCode::BadRequest, format!("the path {rule}")))
}

pub fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// Inserts a short `suffix` before the extension, and shortens the name if it would be too long.
pub fn with_suffix(path: &str, suffix: &str) -> String {
    let (parent, name) = path.split_at(path.len() - file_name(path).len());
    let dot = name.rfind('.').filter(|dot| *dot > 0 && name.len() - dot <= EXTENSION_BYTES_MAX);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let stem = &stem[..stem.floor_char_boundary(NAME_BYTES_MAX - suffix.len() - extension.len())];
    format!("{parent}{stem}{suffix}{extension}")
}
