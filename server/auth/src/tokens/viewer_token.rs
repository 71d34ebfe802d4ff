//! Viewer tokens: JWTs that let their holder subscribe to one open room without an account. Nothing is stored for them.
//! Attachment tokens have the same form and another type, and only identify a user who downloads from the room.
//!
//! They share the signing keys with access tokens, but have their own type and audience, so neither is accepted as the other. A key
//! rotation ends them when the old key is deleted, about eleven minutes later.

use actors::worker_queue::Lease;
use jsonwebtoken::{Algorithm, Validation};
use schema::rest::ViewerToken;
use schema::{ErrorCode, IntegrationId, RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Tokens;
use crate::Error;
use crate::metrics::metrics;

const TYPE: &str = "viewer+jwt";
const ATTACHMENT_TYPE: &str = "attachment+jwt";
const ATTACHMENT_LIFE_S: u32 = 900;
const AUDIENCE: &str = "hubbub-viewer";

#[derive(Serialize, Deserialize)]
struct Claims {
    room: RoomId,
    iss: String,
    aud: String,
    exp: u64,
    /// The API key that issued a viewer token. Releases up to 0.3.0 neither write nor read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<IntegrationId>,
    /// The user of an attachment token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    user: Option<UserId>,
}

impl Tokens {
    /// The longest life that the API gives a viewer token.
    pub const VIEWER_TOKEN_MAX_S: u32 = 86_400;

    /// Signs a token that is valid for at least `seconds`, and must end when the key is revoked. Errors: `Internal`.
    pub fn issue_viewer_token_for_key(&self, room: RoomId, key: IntegrationId, seconds: u32) -> Result<ViewerToken, Error> {
        self.sign_room_token(TYPE, &Claims { key: Some(key), ..self.room_claims(room, seconds) })
    }

    /// Returns the room that the token names, and its lease. The caller must check that the room is open and the key is not revoked.
    /// Errors: `Unauthenticated`, `TokenExpired`.
    pub fn read_viewer_token(&self, token: &str) -> Result<(RoomId, Lease), ErrorCode> {
        self.verify_room_token(TYPE, token).map(|claims| (claims.room, Lease { key: claims.key, expires_at: Some(claims.exp * 1000) }))
    }

    /// Signs a token that identifies a signed-in viewer in the URL of a download.
    pub fn issue_attachment_token(&self, room: RoomId, user: UserId) -> Result<ViewerToken, Error> {
        self.sign_room_token(ATTACHMENT_TYPE, &Claims { user: Some(user), ..self.room_claims(room, ATTACHMENT_LIFE_S) })
    }

    /// The caller must check that the user may still view the room. Errors: `Unauthenticated`, `TokenExpired`.
    pub fn check_attachment_token(&self, token: &str, room: RoomId) -> Result<UserId, ErrorCode> {
        let claims = self.verify_room_token(ATTACHMENT_TYPE, token)?;
        claims.user.filter(|_| claims.room == room).ok_or(ErrorCode::Unauthenticated)
    }

    fn room_claims(&self, room: RoomId, seconds: u32) -> Claims {
        let exp = self.env.now().div_ceil(1000) + u64::from(seconds);
        Claims { room, iss: self.config.issuer.clone(), aud: AUDIENCE.to_owned(), exp, key: None, user: None }
    }

    fn sign_room_token(&self, kind: &str, claims: &Claims) -> Result<ViewerToken, Error> {
        Ok(ViewerToken { token: self.keys.load().encode_as(kind, claims)?, expires_at: claims.exp * 1000 })
    }

    fn verify_room_token(&self, kind: &str, token: &str) -> Result<Claims, ErrorCode> {
        let keys = self.keys.load();
        let key = keys.verifying_key(token, kind)?;
        // A whole audience may share one token.
        let claims: Claims = if self.verified.contains(token) {
            jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| ErrorCode::Unauthenticated)?
        } else {
            metrics().signatures_verified.increment(1);
            let decoded = jsonwebtoken::decode(token, key, &validation(&self.config.issuer)).map_err(|_| ErrorCode::Unauthenticated)?;
            self.verified.add(token);
            decoded.claims
        };
        if self.env.now() / 1000 < claims.exp { Ok(claims) } else { Err(ErrorCode::TokenExpired) }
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
