//! Single-use tickets, which a page that cannot hold a token sends in its `hello`.
//!
//! A ticket is valid for 30 s on its node, or on all nodes that share an `Ephemeral`. A restart may void it; clients then request another.

use std::time::Duration;

use schema::ErrorCode;
use store::ephemeral::Taken;

use super::{Tokens, token};
use crate::{Access, Error, secret};

pub const LIFE_S: u32 = 30;
const PREFIX: &str = "ht_";

impl Tokens {
    /// Issues a ticket for one `hello`. Errors: `Busy` if too many tickets are outstanding.
    pub async fn ticket(&self, access: Access) -> Result<String, Error> {
        let ticket = format!("{PREFIX}{}", secret::generate()?);
        let hash = secret::hash(&ticket);
        let until = self.env.now() + u64::from(LIFE_S) * 1000;
        let lease = self.supports_leases().then_some(access.lease);
        let sealed = self.keys.load().seals().seal(&hash, access.identity, lease, until);
        let stored = self.ephemeral.put_single_use(hash, sealed, Duration::from_secs(LIFE_S.into())).await;
        stored.map(|()| ticket).map_err(|_| Error::Busy)
    }

    /// Redeems a ticket, which works only once, and returns the access of the token that requested it.
    /// Errors: `Unauthenticated`, `LoginRevoked`.
    pub async fn check_ticket(&self, ticket: &str) -> Result<Access, ErrorCode> {
        if !ticket.starts_with(PREFIX) || ticket.len() > 64 {
            return Err(ErrorCode::Unauthenticated);
        }
        let hash = secret::hash(ticket);
        let Ok(Taken::Consumed(sealed)) = self.ephemeral.take(hash).await else { return Err(ErrorCode::Unauthenticated) };
        let now = self.env.now();
        let (identity, lease) = self.keys.load().seals().open(&hash, &sealed, now).ok_or(ErrorCode::Unauthenticated)?;
        self.check_not_revoked(identity.login, lease.and_then(|lease| lease.key))?;
        match lease {
            Some(lease) => Ok(Access { identity, lease }),
            None => Box::pin(self.read_access(identity, Some(now + token::LIFE_S * 1000))).await,
        }
    }
}
