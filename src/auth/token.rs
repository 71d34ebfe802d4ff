//! Access tokens: JWTs (RFC 7519, profile RFC 9068) signed with EdDSA and valid for ten minutes. Revocation is checked elsewhere.
//!
//! The `kid` selects a key from a fixed map, and that key determines the algorithm, whatever the header says.

use std::collections::HashMap;

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use schema::record::SigningKey;
use schema::{DeviceId, ErrorCode, LoginId, UserId};
use serde::{Deserialize, Serialize};

use super::metrics::metrics;
use super::seal::Seals;
use super::verified::VerifiedTokens;
use super::{Error, Identity};

pub const LIFE_S: u64 = 600;
pub const LEEWAY_S: u64 = 5;
/// How long a newly issued token can be accepted, including the leeway and one second for rounding.
pub const ACCEPTED_FOR_MS: u64 = (LIFE_S + LEEWAY_S + 1) * 1000;
pub const AUDIENCE: &str = "hubbub";
/// RFC 9068, 2.1: the type keeps any other signed object from being accepted as an access token.
const TYPE: &str = "at+jwt";
const BYTES_MAX: usize = 2048;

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
}

/// A snapshot of the keys, replaced as a whole when one is added or removed.
pub struct Keyring {
    kid: String,
    signing: EncodingKey,
    verifying: HashMap<String, DecodingKey>,
    validation: Validation,
    issuer: String,
    seals: Seals,
}

impl Keyring {
    /// The newest unretired key signs, and all keys verify. Errors: `Broken` if no key can sign or one cannot be parsed.
    pub fn new(keys: &[SigningKey], issuer: &str) -> Result<Self, Error> {
        let newest = keys.iter().filter(|key| key.retired_at.is_none()).max_by_key(|key| (key.created_at, &key.kid));
        let newest = newest.ok_or(Error::Broken("no signing key available"))?;
        let mut verifying = HashMap::new();
        for key in keys {
            let pair = Ed25519KeyPair::from_pkcs8(&key.pkcs8).map_err(|_| Error::Broken("a signing key cannot be read"))?;
            verifying.insert(key.kid.clone(), DecodingKey::from_ed_der(pair.public_key().as_ref()));
        }
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_required_spec_claims(&["exp", "nbf", "sub", "iss", "aud"]);
        validation.set_issuer(&[issuer]);
        validation.set_audience(&[AUDIENCE]);
        validation.validate_nbf = true;
        validation.leeway = LEEWAY_S;
        let signing = EncodingKey::from_ed_der(&newest.pkcs8);
        let seals = Seals::new(newest, keys);
        Ok(Self { kid: newest.kid.clone(), signing, verifying, validation, issuer: issuer.to_owned(), seals })
    }

    pub fn kid(&self) -> &str {
        &self.kid
    }

    pub fn seals(&self) -> &Seals {
        &self.seals
    }

    /// `now` is in milliseconds.
    pub fn sign(&self, identity: Identity, now: u64) -> Result<String, Error> {
        let iat = now / 1000;
        let Identity { user: sub, login, device } = identity;
        let (iss, aud) = (self.issuer.clone(), AUDIENCE.to_owned());
        self.encode(&Claims { sub, login, device, iss, aud, iat, nbf: iat, exp: iat + LIFE_S })
    }

    pub(super) fn encode(&self, claims: &impl Serialize) -> Result<String, Error> {
        self.encode_as(TYPE, claims)
    }

    pub(super) fn encode_as(&self, token_type: &str, claims: &impl Serialize) -> Result<String, Error> {
        let header = Header { typ: Some(token_type.into()), kid: Some(self.kid.clone()), ..Header::new(Algorithm::EdDSA) };
        jsonwebtoken::encode(&header, claims, &self.signing).map_err(|_| Error::Broken("a token could not be signed"))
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
        let key = self.verifying_key(token, TYPE)?;
        if verified.contains(token) {
            let claims: Claims = jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| refused)?;
            let now_s = now / 1000;
            let is_current = claims.exp >= now_s.saturating_sub(LEEWAY_S) && claims.nbf <= now_s + LEEWAY_S;
            return if is_current { Ok(claims) } else { Err(ErrorCode::TokenExpired) };
        }
        metrics().signatures_verified.increment(1);
        match jsonwebtoken::decode::<Claims>(token, key, &self.validation) {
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
}

/// `now` is in milliseconds.
pub fn generate_key(now: u64) -> Result<SigningKey, Error> {
    let broken = |_| Error::Broken("signing key generation failed");
    let mut kid = [0; 8];
    aws_lc_rs::rand::fill(&mut kid).map_err(broken)?;
    let pkcs8 = Ed25519KeyPair::generate().and_then(|pair| pair.to_pkcs8()).map_err(broken)?;
    let kid = kid.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok(SigningKey { kid, pkcs8: pkcs8.as_ref().to_vec(), created_at: now, retired_at: None })
}
