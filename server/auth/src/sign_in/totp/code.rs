//! One-time codes: TOTP (RFC 6238; SHA-1, 6 digits, 30 s) and recovery codes.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;
use data_encoding::{BASE32_NOPAD, HEXLOWER};

use crate::{Error, secret, unicode};

const STEP_MS: u64 = 30_000;

/// 160 random bits in Base32.
pub(crate) fn new_secret() -> Result<String, Error> {
    Ok(BASE32_NOPAD.encode(&secret::salt()?[..20]))
}

/// 80 random bits, too many to recover from an unsalted hash.
pub(crate) fn new_recovery_code() -> Result<String, Error> {
    let code = BASE32_NOPAD.encode(&secret::salt()?[..10]).to_lowercase();
    Ok([&code[..4], &code[4..8], &code[8..12], &code[12..]].join("-"))
}

pub(crate) fn recovery_hash(code: &str) -> String {
    HEXLOWER.encode(&secret::hash(normalise(code)))
}

/// The time step of a valid code. One step of clock drift is allowed in each direction.
pub(crate) fn matching_step(secret: &str, code: &str, now_ms: u64) -> Option<u64> {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &BASE32_NOPAD.decode(secret.as_bytes()).ok()?);
    let code = normalise(code);
    let now = now_ms / STEP_MS;
    (now.saturating_sub(1)..=now + 1).rfind(|step| verify_slices_are_equal(hotp(&key, *step).as_bytes(), code.as_bytes()).is_ok())
}

/// RFC 4226, 5.3.
fn hotp(key: &hmac::Key, counter: u64) -> String {
    let tag = hmac::sign(key, &counter.to_be_bytes());
    let tag: &[u8] = tag.as_ref();
    let at = usize::from(tag[19] & 0xf);
    format!("{:06}", u32::from_be_bytes([tag[at] & 0x7f, tag[at + 1], tag[at + 2], tag[at + 3]]) % 1_000_000)
}

/// Drops separators and case, and accepts the digits of Arabic and Persian keyboards.
fn normalise(code: &str) -> String {
    let plain = |c: char| match c {
        '\u{660}'..='\u{669}' | '\u{6F0}'..='\u{6F9}' => char::from_digit(u32::from(c) & 0xf, 10),
        _ => c.is_alphanumeric().then_some(c),
    };
    unicode::fold(code).chars().filter_map(plain).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_valid_within_one_step_of_its_time() {
        // RFC 6238, appendix B.
        let secret = BASE32_NOPAD.encode(b"12345678901234567890");
        for (drift_s, is_valid) in [(-60, false), (-30, true), (0, true), (30, true), (60, false)] {
            let now_ms = 1_111_111_109_u64.saturating_add_signed(drift_s) * 1000;
            assert_eq!(matching_step(&secret, "081 804", now_ms), is_valid.then_some(37_037_036), "{drift_s}");
        }
        assert_eq!(matching_step(&secret, "٢٨٧٠٨٢", 59_000), Some(1));
    }
}
