//! Carries sanctions from an erased account to the next account of the same external identity.
//!
//! The identity is kept only as a keyed hash, and only if a sanction is in force at the erasure. The sanctions stay with the erased
//! account, so a moderator can still lift them before the user returns.

use std::collections::BTreeSet;

use aws_lc_rs::hmac;
use schema::error::RequestError;
use schema::record::{CarryoverKey, FormerAccount, ModerationItem, ModerationRow, Record, SanctionedIn};
use schema::rest::{LinkedIdentity, Sanction, SanctionKind};
use schema::{RoomId, RoomKind, UserId};
use sha2::{Digest, Sha256};
use store::{Range, RecordsExt};
use uuid::Uuid;

use super::settings::active_sanction;
use super::{Moderation, SERVER};
use crate::platform::rows;

/// The most rooms of one scope whose sanctions are carried over for one user.
const ROOMS_MAX: usize = 10_000;

impl Moderation {
    /// Must run before an erasure removes the identities, and can be repeated. `rooms` are those that the user has ever been in.
    pub async fn hold_sanctions(&self, user: UserId, identities: &[LinkedIdentity], rooms: &[RoomId]) -> Result<(), RequestError> {
        let index = SanctionedIn { user, scope: SERVER }.key();
        let sanctioned = if identities.is_empty() { Vec::new() } else { self.sanctioned_scopes(user, rooms).await? };
        if !sanctioned.is_empty() {
            let fresh = CarryoverKey { secret: rand::random() };
            let key = rows::update(&self.host, CarryoverKey::key_of(), move |stored| Ok(stored.unwrap_or(fresh))).await?;
            for identity in identities {
                let empty = FormerAccount { identity: hash(&key, identity), sanctioned: Vec::new() };
                let add = |former: &mut FormerAccount| {
                    former.sanctioned.retain(|entry| !sanctioned.contains(entry));
                    former.sanctioned.extend(&sanctioned);
                };
                rows::edit(&self.host, empty, add).await?;
            }
        }
        Ok(rows::delete_where(self.host.records(), index, |_: &SanctionedIn| true).await?)
    }

    /// Gives a new account the sanctions that its identity's erased account still has. It can be repeated.
    ///
    /// Returns whether the account is now banned from the server, in which case the caller must disable it.
    pub async fn inherit_sanctions(&self, user: UserId, identity: &LinkedIdentity) -> Result<bool, RequestError> {
        let Some(key) = rows::get::<CarryoverKey>(&self.host, CarryoverKey::key_of()).await? else { return Ok(false) };
        let row = FormerAccount::key_of(&hash(&key, identity));
        if let Some(former) = rows::get::<FormerAccount>(&self.host, row.clone()).await? {
            for SanctionedIn { user: erased, scope } in former.sanctioned {
                for sanction in self.sanctions_of(erased, scope).await? {
                    self.settings.index_sanction(user, scope).await?;
                    self.settings.store(scope, ModerationItem::Sanction(Sanction { user, ..sanction })).await?;
                }
            }
            self.host.records().delete(row).await?;
        }
        Ok(self.settings.sanction(SERVER, None, user).await?.is_some_and(|sanction| sanction.kind == SanctionKind::Ban))
    }

    async fn sanctioned_scopes(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<SanctionedIn>, RequestError> {
        let indexed = rows::list::<SanctionedIn>(&self.host, SanctionedIn { user, scope: SERVER }.key()).await?;
        let mut scopes: BTreeSet<RoomId> = indexed.iter().map(|entry| entry.scope).chain([SERVER]).collect();
        // Sanctions from before feature level 2 are not indexed.
        for &room in rooms {
            let Some(view) = self.host.room(room).await? else { continue };
            scopes.extend(if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace });
        }
        let mut sanctioned = Vec::new();
        for scope in scopes {
            if !self.sanctions_of(user, scope).await?.is_empty() {
                sanctioned.push(SanctionedIn { user, scope });
            }
        }
        Ok(sanctioned)
    }

    /// The user's sanctions in force in the scope and its rooms.
    async fn sanctions_of(&self, user: UserId, scope: RoomId) -> Result<Vec<Sanction>, RequestError> {
        let first = ModerationRow::sanction_key(scope, user, None);
        let last = ModerationRow::sanction_key(scope, user, Some(RoomId(Uuid::max())));
        let range = Range::all(first.clone(), ROOMS_MAX).from(first.sort).to(last.sort);
        let stored = self.host.records().list::<ModerationRow>(range).await?;
        Ok(stored.into_iter().filter_map(|(row, _)| active_sanction(Some(row))).collect())
    }
}

fn hash(key: &CarryoverKey, identity: &LinkedIdentity) -> [u8; 32] {
    let parts = [Sha256::digest(&identity.issuer).to_vec(), Sha256::digest(&identity.subject).to_vec()].concat();
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key.secret), &parts);
    std::array::from_fn(|index| tag.as_ref()[index])
}
