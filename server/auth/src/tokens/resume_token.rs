//! Pure. The resume token's format and lifetime. It is `hs_` and a sealed identity with its lease and three times in milliseconds.

use actors::worker_queue::Lease;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::seal::{Sealed, Seals};
use super::token::ACCEPTED_FOR_MS;
use crate::Identity;

pub const PREFIX: &str = "hs_";
const LIFE_MS: u64 = 540_000;
const BYTES_MAX: usize = 200;
const CONTEXT: &[u8] = b"resume";

// A revocation that was stored after `confirmed_at` must outlast the token. The minute covers the time to store it, and clock skew.
const _: () = assert!(LIFE_MS + 60_000 <= ACCEPTED_FOR_MS);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ResumeToken {
    pub identity: Identity,
    /// That of the access token. `None` in a chain that began while a node ran release 0.6.0.
    pub lease: Option<Lease>,
    /// No revocation of the login had been stored by this time.
    pub confirmed_at: u64,
    /// A renewal from this time on must read the login and its grant again.
    pub read_due_at: u64,
    /// No renewal extends the token beyond this time.
    pub ends_at: u64,
}

impl ResumeToken {
    pub fn expires_at(&self) -> u64 {
        self.ends_at.min(self.confirmed_at.saturating_add(LIFE_MS))
    }

    pub fn encode(&self, seals: &Seals) -> String {
        let sealed = seals.seal_times(CONTEXT, self.identity, self.lease, &[self.confirmed_at, self.read_due_at, self.ends_at]);
        format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(sealed))
    }

    /// Returns an authentic token, and whether the newest key sealed it. The caller must check its times.
    pub fn decode(text: &str, seals: &Seals) -> Option<(Self, bool)> {
        let encoded = text.strip_prefix(PREFIX).filter(|_| text.len() <= BYTES_MAX)?;
        let sealed = URL_SAFE_NO_PAD.decode(encoded).ok()?;
        let Sealed { identity, lease, times: [confirmed_at, read_due_at, ends_at], has_newest_key } =
            seals.open_times::<3>(CONTEXT, &sealed)?;
        Some((Self { identity, lease, confirmed_at, read_due_at, ends_at }, has_newest_key))
    }
}

#[cfg(test)]
mod tests {
    use schema::{DeviceId, LoginId, UserId};

    use super::*;
    use crate::tokens::token::generate_key;

    #[test]
    fn only_an_unchanged_token_of_a_known_key_decodes() {
        let (old, new) = (generate_key(1).unwrap(), generate_key(2).unwrap());
        let before = Seals::new(&old, std::slice::from_ref(&old));
        let after = Seals::new(&new, std::slice::from_ref(&new));
        let during = Seals::new(&new, &[old, new.clone()]);
        let identity =
            Identity { user: UserId::from_bytes([1; 16]), login: LoginId::from_bytes([2; 16]), device: DeviceId::from_bytes([3; 16]) };
        let without_lease = ResumeToken { identity, lease: None, confirmed_at: 4, read_due_at: 5, ends_at: 6 };
        assert_eq!(ResumeToken::decode(&without_lease.encode(&before), &before), Some((without_lease, true)));
        let token = ResumeToken { lease: Some(Lease::default()), ..without_lease };
        let text = token.encode(&before);
        assert_eq!(ResumeToken::decode(&text, &before), Some((token, true)));
        assert_eq!(ResumeToken::decode(&text, &during), Some((token, false)));
        assert_eq!(ResumeToken::decode(&text, &after), None);

        for at in 0..text.len() {
            let mut changed = text.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            assert_eq!(ResumeToken::decode(std::str::from_utf8(&changed).unwrap(), &before), None, "byte {at}");
            assert_eq!(ResumeToken::decode(&text[..at], &before), None, "{at} bytes");
        }
        assert_eq!(ResumeToken::decode(&format!("{text}AAAA"), &before), None);
    }
}
