//! Viewer tokens: JWTs that let their holder subscribe to one open room without an account. Nothing is stored for them.
//!
//! They share the signing keys with access tokens, but have their own type and audience, so neither is accepted as the other. A key
//! rotation ends them when the old key is deleted, about eleven minutes later.

use jsonwebtoken::{Algorithm, Validation};
use schema::rest::ViewerToken;
use schema::{ErrorCode, RoomId};
use serde::{Deserialize, Serialize};

use super::metrics::metrics;
use super::{Auth, Error};

const TYPE: &str = "viewer+jwt";
const AUDIENCE: &str = "hubbub-viewer";

#[derive(Serialize, Deserialize)]
struct Claims {
    room: RoomId,
    iss: String,
    aud: String,
    exp: u64,
}

impl Auth {
    /// Signs a token that is valid for at least `seconds`. Errors: `Broken`.
    pub fn issue_viewer_token(&self, room: RoomId, seconds: u32) -> Result<ViewerToken, Error> {
        let exp = self.now().div_ceil(1000) + u64::from(seconds);
        let claims = Claims { room, iss: self.0.config.issuer.clone(), aud: AUDIENCE.to_owned(), exp };
        Ok(ViewerToken { token: self.0.keys.load().encode_as(TYPE, &claims)?, expires_at: exp * 1000 })
    }

    /// Returns the room that the token names. The caller must check that the room is open. Errors: `Unauthenticated`, `TokenExpired`.
    pub fn check_viewer_token(&self, token: &str) -> Result<RoomId, ErrorCode> {
        let keys = self.0.keys.load();
        let key = keys.verifying_key(token, TYPE)?;
        // A whole audience may share one token.
        let claims: Claims = if self.0.verified.contains(token) {
            jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| ErrorCode::Unauthenticated)?
        } else {
            metrics().signatures_verified.increment(1);
            let decoded = jsonwebtoken::decode(token, key, &validation(&self.0.config.issuer)).map_err(|_| ErrorCode::Unauthenticated)?;
            self.0.verified.add(token);
            decoded.claims
        };
        if self.now() / 1000 < claims.exp { Ok(claims.room) } else { Err(ErrorCode::TokenExpired) }
    }
}

/// Leaves the expiry to the caller, which must also check it for cached tokens.
fn validation(issuer: &str) -> Validation {
    let mut validation = Validation::new(Algorithm::EdDSA);
    validation.set_required_spec_claims(&["exp", "iss", "aud"]);
    validation.set_issuer(&[issuer]);
    validation.set_audience(&[AUDIENCE]);
    validation.validate_exp = false;
    validation
}
