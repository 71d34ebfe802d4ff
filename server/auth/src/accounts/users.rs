//! User look-up by id, username or username prefix. Profiles from this module carry no presence.

use std::collections::HashSet;

use bytes::Bytes;
use schema::client::Status;
use schema::record::{User, Username};
use schema::{UserId, rest};
use store::records::decode;
use store::{Range, RecordsExt};

use super::Accounts;
use crate::{Error, name};

pub(crate) const PROFILES_MAX: usize = 200;
const PARTITIONS_AT_ONCE: usize = 32;
const USERS_AT_ONCE: usize = 256;

impl Accounts {
    /// Errors: `NotFound`.
    pub async fn profile(&self, user: UserId) -> Result<rest::Profile, Error> {
        self.user(user).await?.map(profile).ok_or(Error::NotFound)
    }

    /// Returns the profiles that exist among the first `PROFILES_MAX` ids, in request order.
    pub async fn profiles(&self, users: &[UserId]) -> Result<Vec<rest::Profile>, Error> {
        let mut seen = HashSet::new();
        let mut found = Vec::new();
        for user in users.iter().take(PROFILES_MAX).filter(|user| seen.insert(**user)) {
            found.extend(self.user(*user).await?.map(profile));
        }
        Ok(found)
    }

    /// Returns the users whose username starts with `prefix`, sorted by name.
    pub async fn find(&self, prefix: &str, limit: usize) -> Result<Vec<rest::Profile>, Error> {
        let prefix = prefix.to_ascii_lowercase();
        if prefix.is_empty() || !prefix.bytes().all(|byte| name::ALLOWED_CHARS.contains(&byte)) {
            return Ok(Vec::new());
        }
        let users = self.scan_names(prefix.as_bytes(), b"", limit.min(PROFILES_MAX)).await?;
        Ok(users.into_iter().map(profile).collect())
    }

    /// Lists users by name, starting after `after`. It scans every username partition, so it is meant for operators.
    pub async fn users(&self, after: &str, limit: usize) -> Result<Vec<User>, Error> {
        self.scan_names(b"", after.to_lowercase().as_bytes(), limit).await
    }

    pub async fn user(&self, user: UserId) -> Result<Option<User>, Error> {
        Ok(self.env.records().fetch::<User>(User::key_of(user)).await?.map(|(user, _)| user))
    }

    /// Ignores case. Returns `None` until the user's sign-up is complete.
    pub async fn user_named(&self, name: &str) -> Result<Option<User>, Error> {
        match self.env.records().fetch::<Username>(Username::key_of(name)).await? {
            Some((claim, _)) => Ok(self.user(claim.user).await?.filter(|user| user.name.eq_ignore_ascii_case(&claim.name))),
            None => Ok(None),
        }
    }

    /// Errors: `Invalid`, `NotFound`, `Retry`.
    pub async fn change_display(&self, user: UserId, display: &str) -> Result<rest::Profile, Error> {
        self.change_profile(user, rest::ChangeProfile { display: Some(display.to_owned()), ..Default::default() }).await?;
        self.profile(user).await
    }

    pub(super) async fn scan_names(&self, prefix: &[u8], after: &[u8], limit: usize) -> Result<Vec<User>, Error> {
        Ok(self.scan_versioned_names(prefix, after, limit).await?.into_iter().map(|(user, _)| user).collect())
    }

    /// Returns users with the versions of their rows.
    pub(super) async fn scan_versioned_names(&self, prefix: &[u8], after: &[u8], limit: usize) -> Result<Vec<(User, u64)>, Error> {
        let mut users = Vec::new();
        let mut after = after.to_vec();
        while users.len() < limit {
            let wanted = limit - users.len();
            let claims = self.scan_claims(prefix, &after, wanted).await?;
            let holders = self.versioned_users(&claims.iter().map(|claim| claim.user).collect::<Vec<_>>()).await?;
            for (claim, holder) in claims.iter().zip(holders) {
                // The claim of an unfinished sign-up has no user yet, and a stale claim points to a user with another name.
                users.extend(holder.filter(|(user, _)| user.name.eq_ignore_ascii_case(&claim.name)));
            }
            let Some(last) = claims.get(wanted - 1) else { break };
            after = last.name.to_lowercase().into_bytes();
        }
        Ok(users)
    }

    /// Usernames are partitioned by their first two bytes. This scans only the partitions that `prefix` and `after` can match, and more of
    /// them at once while they turn out to be small.
    async fn scan_claims(&self, prefix: &[u8], after: &[u8], limit: usize) -> Result<Vec<Username>, Error> {
        let can_match = |head: &[u8; 2]| head.starts_with(&prefix[..prefix.len().min(2)]) && head[..] >= after[..after.len().min(2)];
        let mut heads = partition_prefixes().filter(can_match).collect::<Vec<_>>().into_iter();
        let from = Bytes::from(prefix.max(&successor(after)).to_vec());
        let to = Bytes::from(prefix_end(prefix));
        let mut claims = Vec::new();
        let mut width = 1;
        while claims.len() < limit && !heads.as_slice().is_empty() {
            let wanted = limit - claims.len();
            let range =
                |head: [u8; 2]| Range::all(Username::key_of(&String::from_utf8_lossy(&head)), wanted).from(from.clone()).to(to.clone());
            let ranges: Vec<Range> = heads.by_ref().take(width).map(range).collect();
            for row in self.env.records().scan_all(ranges).await?.into_iter().flatten().take(wanted) {
                claims.push(decode::<Username>(&row)?);
            }
            width = (2 * width).min(PARTITIONS_AT_ONCE);
        }
        Ok(claims)
    }

    /// Each user with the version of the row, in the order of `ids`.
    pub(super) async fn versioned_users(&self, ids: &[UserId]) -> Result<Vec<Option<(User, u64)>>, Error> {
        let mut users = Vec::with_capacity(ids.len());
        for batch in ids.chunks(USERS_AT_ONCE) {
            let ranges: Vec<Range> = batch.iter().map(|id| Range::one(User::key_of(*id))).collect();
            for rows in self.env.records().scan_all(ranges).await? {
                users.push(rows.first().map(|row| decode::<User>(row).map(|user| (user, row.stamp))).transpose()?);
            }
        }
        Ok(users)
    }
}

fn partition_prefixes() -> impl Iterator<Item = [u8; 2]> {
    name::FIRST_CHARS.iter().flat_map(|first| name::ALLOWED_CHARS.iter().map(move |second| [*first, *second]))
}

/// Returns the smallest key above `key`.
fn successor(key: &[u8]) -> Vec<u8> {
    if key.is_empty() { Vec::new() } else { [key, &[0]].concat() }
}

/// Returns the smallest key above all keys with this prefix; empty means unbounded. Names are ASCII, so the last byte cannot overflow.
fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    end
}

pub fn profile(user: User) -> rest::Profile {
    let User { id, name, display, admin, created_at: _, last_seen } = user;
    rest::Profile {
        id,
        name,
        display,
        admin,
        status: Status::Offline,
        last_seen,
        status_text: String::new(),
        hide_last_seen: false,
        status_until: None,
        disabled: false,
        bot: false,
    }
}
