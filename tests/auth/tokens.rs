//! Access tokens and tickets, and the rejection of forged ones.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hubbub_auth::Identity;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use schema::ErrorCode;
use schema::record::SigningKey;
use serde_json::{Value, json};
use store::{Range, RecordsExt};

use crate::support::auth::{TestAuth, access_of, now_ms};

const REFUSED: Result<(), ErrorCode> = Err(ErrorCode::Unauthenticated);

/// Builds arbitrary tokens with the installation's real signing key.
struct TokenForger {
    node: TestAuth,
    key: SigningKey,
    claims: Value,
}

impl TokenForger {
    async fn new() -> Self {
        let node = TestAuth::new().await;
        let ada = node.sign_up("ada").await.unwrap();
        let keys = node.records.list::<SigningKey>(Range::all(SigningKey::partition(), 10)).await.unwrap();
        let payload = ada.access.split('.').nth(1).unwrap();
        let claims = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(payload).unwrap()).unwrap();
        Self { node, key: keys[0].0.clone(), claims }
    }
    fn header(&self) -> Header {
        Header { typ: Some("at+jwt".into()), kid: Some(self.key.kid.clone()), ..Header::new(Algorithm::EdDSA) }
    }
    fn sign(&self, header: &Header, claims: &Value) -> String {
        jsonwebtoken::encode(header, claims, &EncodingKey::from_ed_der(&self.key.pkcs8)).unwrap()
    }
    fn with(&self, claim: &str, value: Value) -> String {
        let mut claims = self.claims.clone();
        claims[claim] = value;
        self.sign(&self.header(), &claims)
    }
    fn check(&self, token: &str) -> Result<(), ErrorCode> {
        self.node.auth.tokens.check(token).map(drop)
    }
}

#[tokio::test]
async fn a_token_names_its_user_login_and_device_and_lives_ten_minutes() {
    let forger = TokenForger::new().await;
    assert_eq!(forger.check(&forger.sign(&forger.header(), &forger.claims)), Ok(()), "an unmodified token is accepted");
    let (iat, exp) = (forger.claims["iat"].as_u64().unwrap(), forger.claims["exp"].as_u64().unwrap());
    assert_eq!(exp - iat, 600);
    for claim in ["sub", "login", "device", "iss", "aud", "nbf"] {
        assert!(!forger.claims[claim].is_null(), "{claim}");
    }
}

#[tokio::test]
async fn an_unsigned_token_is_refused() {
    let forger = TokenForger::new().await;
    let claims = URL_SAFE_NO_PAD.encode(forger.claims.to_string());
    for alg in ["none", "None", "NONE", ""] {
        let header = json!({ "alg": alg, "typ": "at+jwt", "kid": forger.key.kid });
        let header = URL_SAFE_NO_PAD.encode(header.to_string());
        assert_eq!(forger.check(&format!("{header}.{claims}.")), REFUSED);
        assert_eq!(forger.check(&format!("{header}.{claims}")), REFUSED);
    }
    let token = forger.sign(&forger.header(), &forger.claims);
    let (signed, _) = token.rsplit_once('.').unwrap();
    assert_eq!(forger.check(&format!("{signed}.")), REFUSED);
}

#[tokio::test]
async fn a_token_signed_by_hmac_with_the_public_key_is_refused() {
    let forger = TokenForger::new().await;
    let pair = Ed25519KeyPair::from_pkcs8(&forger.key.pkcs8).unwrap();
    let public = pair.public_key().as_ref().to_vec();
    let pem = format!("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n", URL_SAFE_NO_PAD.encode(&public));
    for secret in [public, pem.into_bytes()] {
        let header = Header { alg: Algorithm::HS256, ..forger.header() };
        let token = jsonwebtoken::encode(&header, &forger.claims, &EncodingKey::from_secret(&secret).unwrap()).unwrap();
        assert_eq!(forger.check(&token), REFUSED);
    }
}

#[tokio::test]
async fn unknown_key_ids_and_embedded_keys_are_rejected() {
    let forger = TokenForger::new().await;
    let invalid = ["../../../dev/null", "/etc/passwd", "' OR 1=1 --", "http://127.0.0.1/key", "", "\0", &"k".repeat(1500)];
    for kid in invalid.into_iter().map(Some).chain([None]) {
        let header = Header { kid: kid.map(str::to_owned), ..forger.header() };
        assert_eq!(forger.check(&forger.sign(&header, &forger.claims)), REFUSED, "{kid:?}");
    }
    let jwk = json!({ "kty": "OKP", "crv": "Ed25519", "x": "AAAA" });
    let header = json!({ "alg": "EdDSA", "typ": "at+jwt", "jwk": jwk, "jku": "http://127.0.0.1/", "x5u": "http://127.0.0.1/" });
    let token = [header.to_string(), forger.claims.to_string(), "x".into()].map(|part| URL_SAFE_NO_PAD.encode(part)).join(".");
    assert_eq!(forger.check(&token), REFUSED);
}

#[tokio::test]
async fn times_that_are_not_numbers_are_refused() {
    let forger = TokenForger::new().await;
    let later = now_ms() / 1000 + 500;
    for claim in ["exp", "nbf", "iat"] {
        for value in [json!(later.to_string()), json!(null), json!([later]), json!(-1), json!({ "a": 1 }), json!(true)] {
            assert_eq!(forger.check(&forger.with(claim, value.clone())), REFUSED, "{claim}: {value}");
        }
    }
}

#[tokio::test]
async fn every_claim_is_required_and_validated() {
    let forger = TokenForger::new().await;
    for claim in ["exp", "nbf", "iat", "sub", "iss", "aud", "login", "device"] {
        let mut claims = forger.claims.clone();
        claims.as_object_mut().unwrap().remove(claim);
        assert_eq!(forger.check(&forger.sign(&forger.header(), &claims)), REFUSED, "without {claim}");
    }
    for (claim, value) in
        [("aud", json!("another")), ("aud", json!([])), ("iss", json!("another")), ("sub", json!("ada")), ("sub", json!("../x"))]
    {
        assert_eq!(forger.check(&forger.with(claim, value.clone())), REFUSED, "{claim}: {value}");
    }
}

#[tokio::test]
async fn a_token_outside_its_validity_period_is_reported_as_expired() {
    let forger = TokenForger::new().await;
    assert_eq!(forger.check(&forger.with("nbf", json!(now_ms() / 1000 + 60))), Err(ErrorCode::TokenExpired));
    assert_eq!(forger.check(&forger.with("exp", json!(now_ms() / 1000 - 10))), Err(ErrorCode::TokenExpired));
}

#[tokio::test]
async fn other_credentials_are_not_accepted_as_access_tokens() {
    let forger = TokenForger::new().await;
    let bob = forger.node.sign_up("bob").await.unwrap();
    let ticket = forger.node.auth.tokens.ticket(access_of(bob.identity)).await.unwrap();
    let other_type = Header { typ: Some("JWT".into()), ..forger.header() };
    let no_type = Header { typ: None, ..forger.header() };
    let invalid = [bob.refresh, ticket, forger.sign(&other_type, &forger.claims), forger.sign(&no_type, &forger.claims)];
    for token in invalid.iter().map(String::as_str).chain(["", ".", "..", "a.b.c", &"a".repeat(1 << 20)]) {
        assert_eq!(forger.check(token), REFUSED);
    }
    assert_eq!(forger.node.auth.tokens.check_ticket(&bob.access).await.err(), Some(ErrorCode::Unauthenticated));
}

#[tokio::test]
async fn a_changed_byte_anywhere_is_refused() {
    let forger = TokenForger::new().await;
    let token = forger.sign(&forger.header(), &forger.claims);
    for at in (0..token.len()).step_by(7) {
        let mut bytes = token.clone().into_bytes();
        bytes[at] = if bytes[at] == b'A' { b'B' } else { b'A' };
        assert_eq!(forger.check(std::str::from_utf8(&bytes).unwrap()), REFUSED, "byte {at}");
    }
}

#[tokio::test]
async fn a_token_of_another_installation_is_refused() {
    let (forger, other) = (TokenForger::new().await, TokenForger::new().await);
    assert_eq!(forger.check(&other.sign(&other.header(), &other.claims)), REFUSED);
    let stolen_kid = Header { kid: forger.header().kid, ..other.header() };
    assert_eq!(forger.check(&other.sign(&stolen_kid, &forger.claims)), REFUSED);
}

#[tokio::test]
async fn a_rotation_past_the_limit_of_keys_is_refused_with_its_reason() {
    let node = TestAuth::new().await;
    for _ in 0..62 {
        node.auth.tokens.rotate_keys().await.unwrap();
    }
    let error = node.auth.tokens.rotate_keys().await.unwrap_err();
    assert!(error.code() == ErrorCode::Busy && error.to_string().contains("too many signing keys"), "{error}");

    node.advance_ms(11 * 60 * 1000 + 6_000);
    node.auth.tokens.rotate_keys().await.expect("the retired keys have expired");
}

#[tokio::test]
async fn tokens_signed_before_a_key_rotation_stay_valid_until_they_expire() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let old = node.auth.tokens.kid();
    let new = node.auth.tokens.rotate_keys().await.unwrap();
    assert_ne!(old, new);
    assert_eq!(node.auth.tokens.kid(), new);
    assert_eq!(node.auth.tokens.check(&ada.access), Ok(ada.identity));
    let next = node.refresh(&ada.refresh).await.unwrap();
    assert_eq!(jsonwebtoken::decode_header(&next.access).unwrap().kid, Some(new.clone()));
    assert_eq!(node.restarted().await.tokens.kid(), new, "a restart creates no new key");

    node.advance_ms(11 * 60 * 1000 + 6_000);
    node.auth.tokens.maintain().await.unwrap();
    assert_eq!(node.auth.tokens.check(&ada.access), Err(ErrorCode::Unauthenticated));
    let keys = node.records.list::<SigningKey>(Range::all(SigningKey::partition(), 10)).await.unwrap();
    assert_eq!(keys.into_iter().map(|(key, _)| key.kid).collect::<Vec<_>>(), [new]);
}

#[tokio::test]
async fn a_ticket_works_once_and_expires() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let ticket = node.auth.tokens.ticket(access_of(ada.identity)).await.unwrap();
    assert_eq!(node.auth.tokens.check_ticket(&ticket).await, Ok(access_of(ada.identity)));
    assert_eq!(node.auth.tokens.check_ticket(&ticket).await, Err(ErrorCode::Unauthenticated));
    let late = node.auth.tokens.ticket(access_of(ada.identity)).await.unwrap();
    node.advance_ms(30_001);
    assert_eq!(node.auth.tokens.check_ticket(&late).await, Err(ErrorCode::Unauthenticated));
}

/// The cache skips only the signature check. Everything else is checked on each use.
#[tokio::test]
async fn a_cached_token_is_rejected_after_revocation_expiry_or_key_removal() {
    let forger = TokenForger::new().await;
    let bea = forger.node.sign_up("bea").await.unwrap();
    let claims = bea.access.split('.').nth(1).unwrap();
    let (_, signature) = bea.access.rsplit_once('.').unwrap();
    let mut other: Value = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(claims).unwrap()).unwrap();
    other["sub"] = forger.claims["sub"].clone();
    let header = bea.access.split('.').next().unwrap();
    let swapped = format!("{header}.{}.{signature}", URL_SAFE_NO_PAD.encode(other.to_string()));
    assert_eq!(forger.check(&bea.access), Ok(()));
    assert_eq!(forger.check(&swapped), REFUSED, "the same signature under other claims");

    let Identity { user, login, .. } = bea.identity;
    forger.node.auth.tokens.revoke(user, login).await.unwrap();
    assert_eq!(forger.check(&bea.access), Err(ErrorCode::LoginRevoked));

    let token = forger.sign(&forger.header(), &forger.claims);
    assert_eq!(forger.check(&token), Ok(()));
    forger.node.advance_ms(604_000);
    assert_eq!(forger.check(&token), Ok(()), "within the leeway");
    forger.node.advance_ms(3_000);
    assert_eq!(forger.check(&token), Err(ErrorCode::TokenExpired));
    forger.node.auth.tokens.rotate_keys().await.unwrap();
    forger.node.advance_ms(70_000 + 604_000);
    forger.node.auth.tokens.maintain().await.unwrap();
    assert_eq!(forger.check(&token), REFUSED, "its key was deleted");
}
