//! Whom a user encrypts for, and whose devices a user may reach.

use std::collections::BTreeSet;

use schema::authz::Action;
use schema::rest::{DeviceAddress, RoomRecipients};
use schema::{DeviceId, ErrorCode, RoomId, UserId};

use super::{KeyServer, batches};
use crate::Error;

const MEMBERS_PAGE: usize = 1_000;

impl KeyServer {
    /// The head is read first, so any change that the list misses has a later seq.
    pub async fn recipients(&self, caller: UserId, room: RoomId) -> Result<RoomRecipients, Error> {
        self.host.authorize(caller, room, Action::Read).await?;
        let view = self.host.room(room).await?.filter(|view| view.encrypted_since.is_some());
        let recipients_at = view.ok_or_else(|| Error::new(ErrorCode::BadRequest, "this room is not end-to-end encrypted"))?.head;
        let mut users: Vec<UserId> = Vec::new();
        loop {
            let page = self.host.members(room, users.last().copied(), MEMBERS_PAGE).await?;
            users.extend(page.iter().map(|(user, _)| *user));
            if page.len() < MEMBERS_PAGE {
                return Ok(RoomRecipients { recipients_at, users });
            }
        }
    }

    /// Those of the addresses that exist and belong to the caller or to a user who shares a room with the caller.
    pub(super) async fn reachable(
        &self,
        caller: UserId,
        room: Option<RoomId>,
        addresses: &[DeviceAddress],
    ) -> Result<BTreeSet<(UserId, DeviceId)>, Error> {
        let wanted: BTreeSet<(UserId, DeviceId)> = addresses.iter().map(|address| (address.user, address.device)).collect();
        if wanted.len() < addresses.len() {
            return Err(Error::new(ErrorCode::BadRequest, "a request must name each device once"));
        }
        let mut others: Vec<UserId> = wanted.iter().map(|(user, _)| *user).filter(|user| *user != caller).collect();
        others.dedup();
        let allowed = self.share_room(caller, room, &others).await?;
        let calls: Vec<_> = others
            .into_iter()
            .zip(allowed)
            .filter_map(|(user, is_allowed)| is_allowed.then_some(user))
            .chain([caller])
            .map(|user| self.account(user))
            .collect();
        let accounts = batches::in_batches(calls).await?;
        let devices = accounts.iter().flat_map(|account| account.devices.iter().map(move |device| (account.user, device.id)));
        Ok(devices.filter(|device| wanted.contains(device)).collect())
    }

    async fn share_room(&self, caller: UserId, room: Option<RoomId>, users: &[UserId]) -> Result<Vec<bool>, Error> {
        if users.is_empty() {
            return Ok(Vec::new());
        }
        if let Some(room) = room {
            self.host.authorize(caller, room, Action::Read).await?;
            return Ok(self.host.roles(room, users).await?.iter().map(Option::is_some).collect());
        }
        let routed = self.host.routed_rooms_of(caller).await?.unwrap_or_default();
        let own: BTreeSet<RoomId> = self.host.without_hidden(caller, routed).await?.into_iter().collect();
        let calls: Vec<_> = users.iter().map(|user| self.is_in_any(*user, &own)).collect();
        let mut shared = batches::in_batches(calls).await?;
        if shared.contains(&false) {
            // The session owners may not yet know of a room that was just created, so every node is asked before a refusal.
            let all = self.host.all_rooms_of(caller).await?;
            let own: BTreeSet<RoomId> = self.host.without_hidden(caller, all).await?.into_iter().collect();
            let calls: Vec<_> = users.iter().zip(shared).map(|(user, is_known)| self.confirm_in_any(*user, &own, is_known)).collect();
            shared = batches::in_batches(calls).await?;
        }
        Ok(shared)
    }

    async fn is_in_any(&self, user: UserId, rooms: &BTreeSet<RoomId>) -> Result<bool, Error> {
        Ok(!rooms.is_empty() && self.host.routed_rooms_of(user).await?.iter().flatten().any(|room| rooms.contains(room)))
    }

    async fn confirm_in_any(&self, user: UserId, rooms: &BTreeSet<RoomId>, is_known: bool) -> Result<bool, Error> {
        Ok(is_known || self.host.all_rooms_of(user).await?.iter().any(|room| rooms.contains(room)))
    }
}
