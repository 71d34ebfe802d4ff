//! Lists rooms with filters. Candidates come from the narrowest index that the filter allows.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::join_all;
use schema::error::RequestError;
use schema::id::is_canary_id;
use schema::rest::ServerRoomList;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use uuid::Uuid;

use super::ServerRooms;
use crate::room_list;
use crate::tenants::Tenants;

const READS_IN_FLIGHT: usize = 32;

/// A room must match every field that is set.
#[derive(Clone, Debug, Default)]
pub struct RoomFilter {
    /// Part of the name, in lower case.
    pub name: String,
    pub kind: Option<RoomKind>,
    pub archived: Option<bool>,
    /// Matches the channels of this workspace.
    pub workspace: Option<RoomId>,
    pub member: Option<UserId>,
    /// The workspace to which the caller is limited.
    pub tenant: Option<RoomId>,
}

impl RoomFilter {
    fn matches(&self, kind: RoomKind, settings: &RoomSettings) -> bool {
        self.kind.is_none_or(|wanted| wanted == kind)
            && self.archived.is_none_or(|archived| archived == settings.archived)
            && (self.workspace.is_none() || self.workspace == settings.workspace)
            && settings.name.to_lowercase().contains(&self.name)
    }
}

impl ServerRooms {
    /// Examines up to `limit` rooms, and leaves out deleted ones and the canaries'. Errors: `bad_request` for an invalid cursor.
    pub async fn list(
        &self,
        tenants: &Tenants,
        filter: &RoomFilter,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<ServerRoomList, RequestError> {
        let (candidates, cursor) = self.candidates(tenants, filter, cursor, limit).await?;
        let mut rooms = Vec::new();
        for batch in candidates.chunks(READS_IN_FLIGHT) {
            let reads: Vec<_> = batch.iter().map(|room| self.get(*room)).collect();
            for result in join_all(reads).await {
                match result {
                    Ok(room) if filter.matches(room.kind, &room.settings) => rooms.push(room),
                    Err(error) if error.code != ErrorCode::NotFound => return Err(error),
                    _ => {}
                }
            }
        }
        Ok(ServerRoomList { rooms, cursor })
    }

    /// The id alone would let a client hide its room from the list.
    async fn is_canary(&self, room: RoomId) -> Result<bool, RequestError> {
        Ok(is_canary_id(room.0) && matches!(self.host.members_unchecked(room, None, 2).await?[..], [(user, _)] if is_canary_id(user.0)))
    }

    async fn candidates(
        &self,
        tenants: &Tenants,
        filter: &RoomFilter,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<(Vec<RoomId>, Option<String>), RequestError> {
        let mut ids = match (filter.member, filter.workspace, filter.tenant) {
            (Some(member), ..) => match self.host.routed_rooms_of(member).await? {
                Some(rooms) => rooms,
                None => self.host.all_rooms_of(member).await?,
            },
            (None, Some(workspace), _) if self.host.room(workspace).await?.is_none_or(|view| view.kind != RoomKind::Workspace) => {
                Vec::new()
            }
            (None, Some(workspace), _) => self.host.channel_page(workspace, parse(cursor)?, limit).await?,
            (None, None, Some(tenant)) => {
                // The tenant's index lacks the workspace, and channels that other keys created.
                let mut ids = tenants.rooms(tenant, parse(cursor)?, limit).await?;
                if !self.host.is_deleted(tenant).await? {
                    ids.extend(self.host.channel_page(tenant, parse(cursor)?, limit).await?);
                    ids.push(tenant);
                }
                ids
            }
            (None, None, None) => {
                let page = room_list::page(&self.host, cursor, limit).await?;
                let mut matching = Vec::new();
                for room in page.rooms {
                    if filter.matches(room.row.kind, &room.settings) && !self.is_canary(room.row.room).await? {
                        matching.push(room.row.room);
                    }
                }
                return Ok((matching, page.next));
            }
        };
        let after = parse(cursor)?;
        let is_own = filter.member.is_none() && filter.workspace.is_none();
        ids.retain(|room| Some(*room) > after);
        ids.sort_unstable();
        ids.dedup();
        let mut page = Vec::new();
        // Filtered before the page is cut, so that a cursor never names another tenant's room.
        for room in ids {
            if is_own || filter.tenant.is_none() || tenants.of_room(room).await? == filter.tenant {
                page.push(room);
            }
            if page.len() == limit {
                return Ok((page, Some(URL_SAFE_NO_PAD.encode(room.as_bytes()))));
            }
        }
        Ok((page, None))
    }
}

/// Returns the last room of the previous page.
fn parse(cursor: Option<&str>) -> Result<Option<RoomId>, RequestError> {
    let id = |cursor: &str| Uuid::from_slice(&URL_SAFE_NO_PAD.decode(cursor).ok()?).ok().map(RoomId);
    let invalid = || RequestError::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page");
    cursor.map(|cursor| id(cursor).ok_or_else(invalid)).transpose()
}
