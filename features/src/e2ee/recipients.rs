//! Whom a user encrypts for, and whose devices a user may reach.

use std::collections::BTreeSet;

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::{DeviceAddress, RoomRecipients};
use schema::{DeviceId, RoomId, UserId};

use super::{CALLS_AT_ONCE, KeyServer};
use crate::integrations::validate;
use crate::platform::batches::in_batches;

impl KeyServer {
    /// The head is read first, so any change that the list misses has a later seq.
    pub async fn recipients(&self, caller: UserId, room: RoomId) -> Result<RoomRecipients, RequestError> {
        let room = self.host.room_for(caller, room).await?;
        let view = room.view().await?;
        validate::require(view.encrypted_since.is_some(), "this room is not end-to-end encrypted")?;
        let users = room.members().await?.into_iter().map(|(user, _)| user).collect();
        Ok(RoomRecipients { recipients_at: view.head, users })
    }

    /// Those of the addresses that exist and belong to the caller or to a user who shares a room with the caller.
    pub(super) async fn reachable(
        &self,
        caller: UserId,
        room: Option<RoomId>,
        addresses: &[DeviceAddress],
    ) -> Result<BTreeSet<(UserId, DeviceId)>, RequestError> {
        let wanted: BTreeSet<(UserId, DeviceId)> = addresses.iter().map(|address| (address.user, address.device)).collect();
        validate::require(wanted.len() == addresses.len(), "a request must name each device once")?;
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
        let accounts = in_batches(CALLS_AT_ONCE, calls).await?;
        let devices = accounts.iter().flat_map(|account| account.devices.iter().map(move |device| (account.user, device.id)));
        Ok(devices.filter(|device| wanted.contains(device)).collect())
    }

    async fn share_room(&self, caller: UserId, room: Option<RoomId>, users: &[UserId]) -> Result<Vec<bool>, RequestError> {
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
        let mut shared = in_batches(CALLS_AT_ONCE, calls).await?;
        if shared.contains(&false) {
            // The session owners may not yet know of a room that was just created, so every node is asked before a refusal.
            let all = self.host.all_rooms_of(caller).await?;
            let own: BTreeSet<RoomId> = self.host.without_hidden(caller, all).await?.into_iter().collect();
            let calls: Vec<_> = users.iter().zip(shared).map(|(user, is_known)| self.confirm_in_any(*user, &own, is_known)).collect();
            shared = in_batches(CALLS_AT_ONCE, calls).await?;
        }
        Ok(shared)
    }

    async fn is_in_any(&self, user: UserId, rooms: &BTreeSet<RoomId>) -> Result<bool, RequestError> {
        Ok(!rooms.is_empty() && self.host.routed_rooms_of(user).await?.iter().flatten().any(|room| rooms.contains(room)))
    }

    async fn confirm_in_any(&self, user: UserId, rooms: &BTreeSet<RoomId>, is_known: bool) -> Result<bool, RequestError> {
        Ok(is_known || self.host.all_rooms_of(user).await?.iter().any(|room| rooms.contains(room)))
    }
}
