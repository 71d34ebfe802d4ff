//! Single-use tickets, which a page that cannot hold a token sends in its `hello`.
//!
//! A ticket is valid for 30 s on its node, or on all nodes that share an `Ephemeral`. A restart may void it; clients then request another.

use std::time::Duration;

use schema::ErrorCode;
use store::ephemeral::Taken;

use super::{Auth, Error, Identity, secret};

pub const LIFE_S: u32 = 30;
const PREFIX: &str = "ht_";

impl Auth {
    /// Issues a ticket for one `hello`. Errors: `Busy` if too many tickets are outstanding.
    pub async fn ticket(&self, identity: Identity) -> Result<String, Error> {
        let ticket = format!("{PREFIX}{}", secret::generate()?);
        let hash = secret::hash(&ticket);
        let until = self.now() + u64::from(LIFE_S) * 1000;
        let sealed = self.0.keys.load().seals().seal(&hash, identity, until);
        let stored = self.0.ephemeral.leave(hash, sealed, Duration::from_secs(LIFE_S.into())).await;
        stored.map(|()| ticket).map_err(|_| Error::Busy)
    }

    /// Redeems a ticket, which works only once, and returns its identity. Errors: `Unauthenticated`, `LoginRevoked`.
    pub async fn check_ticket(&self, ticket: &str) -> Result<Identity, ErrorCode> {
        if !ticket.starts_with(PREFIX) || ticket.len() > 64 {
            return Err(ErrorCode::Unauthenticated);
        }
        let hash = secret::hash(ticket);
        let Ok(Taken::Yours(sealed)) = self.0.ephemeral.take(hash).await else { return Err(ErrorCode::Unauthenticated) };
        let now = self.now();
        let identity = self.0.keys.load().seals().open(&hash, &sealed, now).ok_or(ErrorCode::Unauthenticated)?;
        self.check_not_revoked(identity.login)?;
        Ok(identity)
    }
}
