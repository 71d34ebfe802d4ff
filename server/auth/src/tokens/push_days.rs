//! Lets a backend keep a device's pushes on for longer than `auth.refresh_days`.
//!
//! A push subscription ends with its login. A login without a refresh token yields no access by itself, so it can safely last longer.

use std::future::ready;

use features::platform::rows;
use schema::record::{Granted, Login};
use schema::rest;

use super::Tokens;
use super::issued::NO_REFRESH_TOKEN;
use crate::Error;

const DAY_MS: u64 = 24 * 3600 * 1000;

/// How long an unused login keeps its pushes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PushDays(u64);

impl PushDays {
    pub const RULE: &str = "must be a whole number from 1 to 730";

    pub fn new(days: u64) -> Option<Self> {
        (1..=730).contains(&days).then_some(Self(days))
    }
}

impl Tokens {
    /// Extends the login for which `tokens` were just issued. A later request without `days` restores the usual period.
    pub async fn keep_pushes(&self, tokens: &rest::Tokens, days: Option<PushDays>) -> Result<(), Error> {
        let Some(PushDays(days)) = days else { return Ok(()) };
        let extend = move |session: Option<Granted<Login>>| {
            let extended = session.and_then(|mut session| {
                let login = &mut session.record;
                let until = login.last_used + days * DAY_MS;
                let is_extended = login.token_hash == NO_REFRESH_TOKEN && !login.revoked && login.expires_at < until;
                login.expires_at = until;
                is_extended.then_some(session)
            });
            ready(Ok::<_, Error>((extended, ())))
        };
        rows::transact(self.env.records(), Login::key_of(tokens.user, tokens.login), extend).await
    }
}
