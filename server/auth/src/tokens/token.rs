//! Access tokens: JWTs (RFC 7519, profile RFC 9068) signed with EdDSA and valid for ten minutes. Revocation is checked elsewhere.
//!
//! The `kid` selects a key from a fixed map, and that key determines the algorithm, whatever the header says.

use std::collections::HashMap;

use actors::worker_queue::Lease;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, Header, Validation};
use schema::record::SigningKey;
use schema::{DeviceId, ErrorCode, IntegrationId, LoginId, UserId};
use serde::{Deserialize, Serialize};

use super::seal::Seals;
use super::verified::VerifiedTokens;
use crate::metrics::metrics;
use crate::{Error, Identity};

pub const LIFE_S: u64 = 600;
pub(crate) const LEEWAY_S: u64 = 5;
/// How long a newly issued token can be accepted, including the leeway and one second for rounding.
pub(crate) const ACCEPTED_FOR_MS: u64 = (LIFE_S + LEEWAY_S + 1) * 1000;
/// See [`refresh_after_s`].
const REFRESH_SPREAD_S: u32 = 120;
pub(crate) const AUDIENCE: &str = "hubbub";
/// RFC 9068, 2.1: the type keeps any other signed object from being accepted as an access token.
const TYPE: &str = "at+jwt";
const BYTES_MAX: usize = 2048;
const VERSION: u8 = 1;
const SIGNING_FAILED: Error = Error::Internal("a token could not be signed");

/// The `expires_in_s` of a new access token. It ends up to two minutes before the token does, so that clients that signed in together
/// spread their refreshes and renewals.
pub fn refresh_after_s() -> u32 {
    LIFE_S as u32 - rand::random_range(0..=REFRESH_SPREAD_S)
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    pub sub: UserId,
    pub login: LoginId,
    pub device: DeviceId,
    pub iss: String,
    pub aud: String,
    pub iat: u64,
    pub nbf: u64,
    pub exp: u64,
    /// The `exp` of the application's JWT that was exchanged for this token, or the end of a provider's login. Resume tokens end with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resume_until: Option<u64>,
    /// The API key that issued this token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<IntegrationId>,
    /// 0 in a token from release 0.6.0, which never names its key.
    #[serde(default)]
    pub ver: u8,
}

impl Claims {
    pub fn identity(&self) -> Identity {
        Identity { user: self.sub, login: self.login, device: self.device }
    }

    /// `None` if the token is too old to state it.
    pub fn lease(&self) -> Option<Lease> {
        let expires_at = self.resume_until.map(|until| until.max(self.exp).saturating_mul(1000));
        (self.ver > 0 || expires_at.is_some()).then_some(Lease { key: self.key, expires_at })
    }

    fn is_current(&self, now_s: u64) -> bool {
        self.exp >= now_s.saturating_sub(LEEWAY_S) && self.nbf <= now_s + LEEWAY_S
    }
}

/// A snapshot of the keys, replaced as a whole when one is added or removed.
pub struct Keyring {
    kid: String,
    signing: Ed25519KeyPair,
    /// The encoded header of the access tokens that `signing` signs.
    access_header: String,
    verifying: HashMap<String, DecodingKey>,
    validation: Validation,
    issuer: String,
    seals: Seals,
}

impl Keyring {
    /// The newest unretired key signs, and all keys verify. Errors: `Internal` if no key can sign or one cannot be parsed.
    pub fn new(keys: &[SigningKey], issuer: &str) -> Result<Self, Error> {
        let newest = keys.iter().filter(|key| key.retired_at.is_none()).max_by_key(|key| (key.created_at, &key.kid));
        let newest = newest.ok_or(Error::Internal("no signing key available"))?;
        let mut verifying = HashMap::new();
        for key in keys {
            verifying.insert(key.kid.clone(), DecodingKey::from_ed_der(key_pair(key)?.public_key().as_ref()));
        }
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_required_spec_claims(&["exp", "nbf", "sub", "iss", "aud"]);
        validation.set_issuer(&[issuer]);
        validation.set_audience(&[AUDIENCE]);
        validation.validate_nbf = true;
        validation.leeway = LEEWAY_S;
        let signing = key_pair(newest)?;
        let access_header = encode_header(TYPE, &newest.kid)?;
        let seals = Seals::new(newest, keys);
        Ok(Self { kid: newest.kid.clone(), signing, access_header, verifying, validation, issuer: issuer.to_owned(), seals })
    }

    pub fn kid(&self) -> &str {
        &self.kid
    }

    pub fn seals(&self) -> &Seals {
        &self.seals
    }

    /// Whether an access token names the key that signs now.
    pub(crate) fn has_newest_key(&self, token: &str) -> bool {
        self.strip_access_header(token).is_some()
    }

    /// `now` is in milliseconds.
    pub fn sign(&self, identity: Identity, now: u64, lease: Lease) -> Result<String, Error> {
        let iat = now / 1000;
        let Identity { user: sub, login, device } = identity;
        let iss = self.issuer.clone();
        let aud = AUDIENCE.to_owned();
        let resume_until = lease.expires_at.map(|at| at / 1000);
        self.encode(&Claims { sub, login, device, iss, aud, iat, nbf: iat, exp: iat + LIFE_S, resume_until, key: lease.key, ver: VERSION })
    }

    pub(super) fn encode(&self, claims: &impl Serialize) -> Result<String, Error> {
        self.encode_as(TYPE, claims)
    }

    pub(super) fn encode_as(&self, token_type: &str, claims: &impl Serialize) -> Result<String, Error> {
        let message = format!("{}.{}", encode_header(token_type, &self.kid)?, encode_part(claims)?);
        let signature = self.signing.try_sign(message.as_bytes()).map_err(|_| SIGNING_FAILED)?;
        Ok(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }

    /// The key that the token's header names. Errors: `Unauthenticated`, also if the token has another type.
    pub(super) fn verifying_key(&self, token: &str, token_type: &str) -> Result<&DecodingKey, ErrorCode> {
        let refused = ErrorCode::Unauthenticated;
        if token.len() > BYTES_MAX {
            return Err(refused);
        }
        let header = jsonwebtoken::decode_header(token).map_err(|_| refused)?;
        if header.typ.as_deref() != Some(token_type) {
            return Err(refused);
        }
        header.kid.and_then(|kid| self.verifying.get(&kid)).ok_or(refused)
    }

    /// Validates a token and returns its claims. For a token in `verified`, the signature and claims are known to be good, so only its
    /// validity period and key are checked. `now` is in milliseconds. Errors: `TokenExpired`, `Unauthenticated`.
    pub fn verify(&self, token: &str, verified: &VerifiedTokens, now: u64) -> Result<Claims, ErrorCode> {
        let refused = ErrorCode::Unauthenticated;
        // The usual header is recognised without parsing it.
        if self.strip_access_header(token).is_none() {
            self.verifying_key(token, TYPE)?;
        }
        if verified.contains(token) {
            let claims: Claims = jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| refused)?;
            return if claims.is_current(now / 1000) { Ok(claims) } else { Err(ErrorCode::TokenExpired) };
        }
        metrics().signatures_verified.increment(1);
        if let Some(claims) = self.verify_by_signing(token) {
            verified.add(token);
            return Ok(claims);
        }
        match jsonwebtoken::decode::<Claims>(token, self.verifying_key(token, TYPE)?, &self.validation) {
            Ok(data) => {
                verified.add(token);
                Ok(data.claims)
            }
            // A correctly signed token that is not yet valid means that the clock was set back. A refresh fixes both cases.
            Err(error) if matches!(error.kind(), ErrorKind::ExpiredSignature | ErrorKind::ImmatureSignature) => {
                Err(ErrorCode::TokenExpired)
            }
            Err(_) => Err(refused),
        }
    }

    /// Returns the rest of a token that has the header of the newest key's access tokens, and is not too long.
    fn strip_access_header<'a>(&self, token: &'a str) -> Option<&'a str> {
        token.strip_prefix(self.access_header.as_str())?.strip_prefix('.').filter(|_| token.len() <= BYTES_MAX)
    }

    /// Accepts a valid token of the newest key by computing its signature again. Ed25519 signatures are deterministic (RFC 8032, 5.1.6),
    /// and signing is several times faster than verifying. `None` is inconclusive.
    ///
    /// The computed signature would authenticate a forged token, so it must stay in this function and be compared in constant time.
    /// It is not encoded either, because base64 indexes a table with its bits.
    fn verify_by_signing(&self, token: &str) -> Option<Claims> {
        let (payload, signature) = self.strip_access_header(token)?.split_once('.')?;
        let message = &token[..token.len() - signature.len() - 1];
        let claims: Claims = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).ok()?).ok()?;
        let is_valid = claims.iss == self.issuer && claims.aud == AUDIENCE && claims.is_current(jsonwebtoken::get_current_timestamp());
        let signature = URL_SAFE_NO_PAD.decode(signature).ok().filter(|_| is_valid)?;
        let expected = self.signing.try_sign(message.as_bytes()).ok()?;
        verify_slices_are_equal(expected.as_ref(), &signature).is_ok().then_some(claims)
    }
}

fn key_pair(key: &SigningKey) -> Result<Ed25519KeyPair, Error> {
    Ed25519KeyPair::from_pkcs8(&key.pkcs8).map_err(|_| Error::Internal("a signing key cannot be read"))
}

fn encode_header(token_type: &str, kid: &str) -> Result<String, Error> {
    encode_part(&Header { typ: Some(token_type.into()), kid: Some(kid.into()), ..Header::new(Algorithm::EdDSA) })
}

fn encode_part(part: &impl Serialize) -> Result<String, Error> {
    Ok(URL_SAFE_NO_PAD.encode(serde_json::to_vec(part).map_err(|_| SIGNING_FAILED)?))
}

/// `now` is in milliseconds.
pub fn generate_key(now: u64) -> Result<SigningKey, Error> {
    let broken = |_| Error::Internal("signing key generation failed");
    let mut kid = [0; 8];
    aws_lc_rs::rand::fill(&mut kid).map_err(broken)?;
    let pkcs8 = Ed25519KeyPair::generate().and_then(|pair| pair.to_pkcs8()).map_err(broken)?;
    let kid = kid.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(SigningKey { kid, pkcs8: pkcs8.as_ref().to_vec(), created_at: now, retired_at: None })
}

#[cfg(test)]
mod tests {
    use jsonwebtoken::EncodingKey;

    use super::*;

    #[test]
    fn tokens_that_are_issued_together_are_refreshed_apart_and_before_they_expire() {
        let times: std::collections::BTreeSet<u32> = (0..1_000).map(|_| refresh_after_s()).collect();
        assert!(times.len() > 60 && times.iter().all(|time| (480..=LIFE_S).contains(&u64::from(*time))), "{times:?}");
    }

    #[test]
    fn signing_again_accepts_only_tokens_that_the_library_accepts() {
        let key = generate_key(1).unwrap();
        let keyring = Keyring::new(std::slice::from_ref(&key), "hubbub").unwrap();
        let identity = Identity { user: UserId::default(), login: LoginId::default(), device: DeviceId::default() };
        let token = keyring.sign(identity, jsonwebtoken::get_current_timestamp() * 1000, Lease::default()).unwrap();
        let decoded = jsonwebtoken::decode::<Claims>(&token, &keyring.verifying[&key.kid], &keyring.validation).unwrap();
        let claims = decoded.claims;
        assert_eq!(jsonwebtoken::encode(&decoded.header, &claims, &EncodingKey::from_ed_der(&key.pkcs8)).unwrap(), token);
        assert_eq!(keyring.verify_by_signing(&token), Some(claims.clone()));

        for at in 0..token.len() {
            let mut changed = token.clone().into_bytes();
            changed[at] = if changed[at] == b'A' { b'B' } else { b'A' };
            assert_eq!(keyring.verify_by_signing(std::str::from_utf8(&changed).unwrap()), None, "byte {at}");
        }
        let invalid = [
            keyring.encode(&Claims { iss: "another".into(), ..claims.clone() }),
            keyring.encode(&Claims { aud: "another".into(), ..claims.clone() }),
            keyring.encode(&Claims { exp: claims.iat - 60, ..claims.clone() }),
            keyring.encode(&Claims { nbf: claims.exp, ..claims.clone() }),
            keyring.encode_as("viewer+jwt", &claims),
            Ok(token[..token.len() - 1].to_owned()),
        ];
        assert_eq!(invalid.map(|token| keyring.verify_by_signing(&token.unwrap())), [const { None }; 6]);
    }
}
