//! Pure. Validates usernames, passwords, display names and labels. It does not check whether a username is taken.

use schema::limits::{NAME_CHARS_MAX, PASSWORD_BYTES_MAX, PASSWORD_BYTES_MIN, USERNAME_BYTES_MAX};

use crate::{Error, unicode};

const STATUS_CHARS_MAX: usize = 140;
pub(crate) const USERNAME_BYTES_MIN: usize = 2;
/// The allowed first and subsequent characters of a username. Other letters are excluded to prevent look-alike names.
pub(crate) const FIRST_CHARS: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyz";
pub(crate) const ALLOWED_CHARS: &[u8] = b"-.0123456789_abcdefghijklmnopqrstuvwxyz";

/// A username has Latin letters, digits, `.`, `-` and `_`, and starts with a letter or digit. Case is preserved but not significant.
pub fn check_username(name: &str) -> Result<(), Error> {
    if !(USERNAME_BYTES_MIN..=USERNAME_BYTES_MAX).contains(&name.len()) {
        return rule(format!("username must have {USERNAME_BYTES_MIN} to {USERNAME_BYTES_MAX} characters"));
    }
    let lower = name.to_ascii_lowercase();
    if !FIRST_CHARS.contains(&lower.as_bytes()[0]) || !lower.bytes().all(|byte| ALLOWED_CHARS.contains(&byte)) {
        return rule("username may contain only a–z, digits, '.', '-' and '_', and must start with a letter or digit".into());
    }
    Ok(())
}

pub(crate) fn check_password(name: &str, password: &str) -> Result<(), Error> {
    if password.len() < PASSWORD_BYTES_MIN {
        return rule(format!("password must have at least {PASSWORD_BYTES_MIN} characters"));
    }
    if is_password_too_long(password) {
        return rule(format!("password must have at most {PASSWORD_BYTES_MAX} bytes"));
    }
    if password.eq_ignore_ascii_case(name) {
        return rule("password must differ from the username".into());
    }
    Ok(())
}

/// A password fits if any of its normal forms does. Canonical normalisation at most triples the length.
pub(crate) fn is_password_too_long(password: &str) -> bool {
    password.len() > 3 * PASSWORD_BYTES_MAX || unicode::password_forms(password).iter().all(|form| form.len() > PASSWORD_BYTES_MAX)
}

/// Returns the trimmed text. Tag characters are allowed, because some flag emoji consist of them.
pub(crate) fn check_status_text(text: &str) -> Result<String, Error> {
    let text = text.trim();
    if text.chars().count() > STATUS_CHARS_MAX {
        return rule(format!("status text must have at most {STATUS_CHARS_MAX} characters"));
    }
    match text.chars().find(|c| is_deceptive_char(*c) && !matches!(c, '\u{E0020}'..='\u{E007F}')) {
        Some(c) => rule(format!("status text must be one line without invisible characters; found U+{:04X}", u32::from(c))),
        None => Ok(text.to_owned()),
    }
}

/// Returns the trimmed display name. Characters that hide, reorder or spoof text are rejected.
pub fn check_display(display: &str) -> Result<String, Error> {
    let display = display.trim();
    if display.chars().count() > NAME_CHARS_MAX {
        return rule(format!("display name must have at most {NAME_CHARS_MAX} characters"));
    }
    match display.chars().find(|c| is_deceptive_char(*c)) {
        Some(c) => rule(format!("display name must not contain the invisible character U+{:04X}", u32::from(c))),
        None => Ok(display.to_owned()),
    }
}

/// Removes deceptive characters from a label and truncates it to `NAME_CHARS_MAX`.
pub(crate) fn clean_label(label: &str) -> String {
    let clean: String = label.chars().filter(|c| !is_deceptive_char(*c)).take(NAME_CHARS_MAX).collect();
    clean.trim().to_owned()
}

/// Whether `c` is a control character, direction mark or override, zero-width character, line separator, tag or byte-order mark.
pub(crate) fn is_deceptive_char(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{00AD}' | '\u{061C}' | '\u{180E}' | '\u{200B}' | '\u{200E}' | '\u{200F}' | '\u{2028}'..='\u{202E}')
        || matches!(c, '\u{2060}'..='\u{206F}' | '\u{FEFF}' | '\u{FFF9}'..='\u{FFFB}' | '\u{E0000}'..='\u{E007F}')
}

fn rule<T>(message: String) -> Result<T, Error> {
    Err(Error::Invalid(message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn look_alike_and_malformed_usernames_are_rejected() {
        for name in ["", "a", "аdmin", "ad min", "-ab", "a\u{202e}b", "a\0b", "../x", "aé", &"a".repeat(33)] {
            assert!(check_username(name).is_err(), "{name:?}");
        }
        for name in ["ab", "Ada.Lovelace", "x_1-2", "42", &"a".repeat(32)] {
            assert_eq!(check_username(name), Ok(()), "{name:?}");
        }
    }

    #[test]
    fn a_display_name_cannot_reorder_or_hide_text() {
        for display in ["a\u{202e}gpj.exe", "a\nb", "x\u{2066}y", "\u{0}", "a\u{200b}b", "\u{FEFF}a", &"é".repeat(81)] {
            assert!(check_display(display).is_err(), "{display:?}");
        }
        assert_eq!(check_display("  Zoë 👩‍👩‍👧 محمد ").unwrap(), "Zoë 👩‍👩‍👧 محمد");
    }

    #[test]
    fn a_device_label_is_cleaned_and_truncated_at_a_character_boundary() {
        assert_eq!(clean_label("Fire\u{202e}fox\r\n on Linux\0"), "Firefox on Linux");
        assert_eq!(clean_label(&"é".repeat(90)), "é".repeat(NAME_CHARS_MAX));
    }
}
