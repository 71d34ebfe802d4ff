//! Username claims. A claim names a user only while that user's row carries the same name.
//!
//! Claims are never deleted. One left by a rename or an interrupted sign-up is taken over by the next user who wants the name.

use schema::UserId;
use schema::future::boxed;
use schema::record::{User, Username};
use store::{Expect, Put, RecordsExt};

use super::Accounts;
use crate::Error;

/// How long a claim without a user is protected, in milliseconds.
const ORPHAN_MS: u64 = 60_000;
/// The claim of the first administrator. It is not a valid username.
pub(crate) const FIRST_USER: &str = "!first";

impl Accounts {
    /// Returns the version of the new claim, or `None` if the name is taken.
    pub(crate) async fn claim(&self, name: &str, user: UserId) -> Result<Option<u64>, Error> {
        boxed(async move {
            let claim = Username { name: name.to_owned(), user };
            // Read first: every `user add` asks for `FIRST_USER`, and refused conditional writes to one row would queue behind each other.
            let mut stored = self.env.records().fetch::<Username>(Username::key_of(name)).await?;
            if stored.is_none() {
                if let Put::Done { version } = self.env.put(&claim, Expect::Absent).await? {
                    return Ok(Some(version));
                }
                stored = self.env.records().fetch::<Username>(Username::key_of(name)).await?;
            }
            let (held, version) = stored.ok_or(Error::Retry)?;
            if held.user != user && !self.is_abandoned(&held).await? {
                return Ok(None);
            }
            match self.env.put(&claim, Expect::Version(version)).await? {
                Put::Done { version } => Ok(Some(version)),
                Put::Conflict { .. } if held.user == user => Err(Error::Retry),
                Put::Conflict { .. } => Ok(None),
            }
        })
        .await
    }

    /// A holder with a different name may be in the middle of renaming to this one. Rewriting the holder's row raises its
    /// version, which makes that rename fail its conditional write and claim the name again.
    async fn is_abandoned(&self, claim: &Username) -> Result<bool, Error> {
        let Some((holder, version)) = self.env.records().fetch::<User>(User::key_of(claim.user)).await? else {
            return Ok(self.env.now() >= created_at_ms(claim.user) + ORPHAN_MS);
        };
        if claim.name == FIRST_USER || holder.name.eq_ignore_ascii_case(&claim.name) {
            return Ok(false);
        }
        Ok(matches!(self.env.put(&holder, Expect::Version(version)).await?, Put::Done { .. }))
    }

    /// Whether the claim was still at `version`.
    pub(crate) async fn confirm(&self, name: &str, user: UserId, version: u64) -> Result<bool, Error> {
        let claim = Username { name: name.to_owned(), user };
        Ok(matches!(self.env.put(&claim, Expect::Version(version)).await?, Put::Done { .. }))
    }
}

/// Returns the timestamp of a UUIDv7, in milliseconds.
fn created_at_ms(id: UserId) -> u64 {
    id.0.get_timestamp().map_or(0, |at| {
        let (seconds, nanos) = at.to_unix();
        seconds * 1000 + u64::from(nanos) / 1_000_000
    })
}
