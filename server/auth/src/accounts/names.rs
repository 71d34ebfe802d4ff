//! Derives a valid username and display name from whatever an issuer supplies.

use data_encoding::BASE32_DNSSEC;
use schema::UserId;
use schema::limits::USERNAME_BYTES_MAX;

use crate::sign_in::external::ExternalUser;
use crate::{name, secret, unicode};

const SUFFIX_CHARS: usize = 6;
const GENERATED_CHARS: usize = 8;
const PHONE_DIGITS_MIN: usize = 7;

pub fn display(external: &ExternalUser) -> Option<String> {
    external.display.as_deref().map(name::clean_label).filter(|display| !display.is_empty())
}

/// Usernames to try, best first. The subject is used only if it is a username already, so addresses and phone numbers stay private.
pub fn candidates(external: &ExternalUser, id: UserId) -> Vec<String> {
    let subject = Some(external.subject.as_str()).filter(|subject| name::check_username(subject).is_ok() && !may_be_phone_number(subject));
    let preferred = [external.name.as_deref(), external.display.as_deref(), subject].into_iter().flatten().find_map(sanitise);
    let unique = unique(id);
    let fallback = match &preferred {
        Some(name) => format!("{}-{}", &name[..name.len().min(USERNAME_BYTES_MAX - SUFFIX_CHARS - 1)], &unique[..SUFFIX_CHARS]),
        None => unique[..GENERATED_CHARS].to_owned(),
    };
    preferred.into_iter().chain([fallback, unique]).collect()
}

/// Usernames are partitioned by their first two characters, so a generated name must not start with a fixed word or with the id's time.
pub fn unique(id: UserId) -> String {
    BASE32_DNSSEC.encode(&secret::hash(id.as_bytes())[..16])
}

fn may_be_phone_number(text: &str) -> bool {
    !text.contains(char::is_alphabetic) && text.bytes().filter(u8::is_ascii_digit).count() >= PHONE_DIGITS_MIN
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
