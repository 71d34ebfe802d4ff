//! Derives a valid username and display name from whatever an issuer supplies.

use schema::UserId;
use schema::limits::USERNAME_BYTES_MAX;

use super::ExternalUser;
use crate::auth::{name, unicode};

const SUFFIX_CHARS: usize = 6;

pub fn display(external: &ExternalUser) -> Option<String> {
    external.display.as_deref().map(name::clean_label).filter(|display| !display.is_empty())
}

/// Usernames to try, best first. The subject is used only if it is a username already, so addresses stay private.
pub fn candidates(external: &ExternalUser, id: UserId) -> Vec<String> {
    let subject = Some(external.subject.as_str()).filter(|subject| name::check_username(subject).is_ok());
    let preferred = [external.name.as_deref(), external.display.as_deref(), subject].into_iter().flatten().find_map(sanitise);
    let unique = unique(id);
    let stem: String = preferred.as_deref().unwrap_or("user").chars().take(USERNAME_BYTES_MAX - SUFFIX_CHARS - 1).collect();
    let suffixed = format!("{stem}-{}", &unique[unique.len() - SUFFIX_CHARS..]);
    preferred.into_iter().chain([suffixed, unique]).collect()
}

pub fn unique(id: UserId) -> String {
    id.0.simple().to_string()
}

fn sanitise(text: &str) -> Option<String> {
    if name::check_username(text).is_ok() {
        return Some(text.to_owned());
    }
    let folded = unicode::fold(text.split('@').find(|part| !part.is_empty())?);
    let words: Vec<&str> = folded.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let joined: String = words.join(".").chars().take(USERNAME_BYTES_MAX).collect();
    name::check_username(&joined).is_ok().then_some(joined)
}
