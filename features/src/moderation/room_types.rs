//! Room types: named limits on what each role may do in a room.
//!
//! A scope's types are stored with its workspace's application data, and cached with its other settings. A room stores only a name, which
//! means its tenant's type if there is one, and otherwise the server's. A name without a type denies nothing.
//!
//! Invariant: a room's name is neither read nor cached unless its tenant or the server has a type.

use std::collections::HashMap;
use std::sync::Arc;

use schema::authz::Denials;
use schema::error::RequestError;
use schema::record::RoomAppData;
use schema::rest::{PutRoomType, RoomType};
use schema::{ErrorCode, RoomId};
use uuid::Uuid;

use super::SERVER;
use super::enforce::{Scopes, load};
use super::settings::{SIGNAL, Settings};
use crate::Host;
use crate::integrations::validate;
use crate::platform::cache::{Cache, Source};
use crate::platform::host::access::Load;
use crate::platform::rows;
use crate::tenants::Tenants;

const TYPES_PER_SCOPE_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 64;

#[derive(Clone)]
pub struct RoomTypes {
    host: Host,
    settings: Settings,
    names: Arc<Cache<Names>>,
}

/// The name of each room's type.
struct Names;

impl Source for Names {
    type Value = Option<String>;
    const TOPIC: &'static str = "moderation.room_types";
    const RELOAD_AFTER_MS: u64 = 60_000;

    fn heap_bytes(name: &Option<String>) -> usize {
        name.as_ref().map_or(0, String::len)
    }

    async fn load(&self, host: &Host, room: Uuid) -> Result<Option<String>, RequestError> {
        Ok(stored(host, RoomId(room)).await?.room_type)
    }
}

impl RoomTypes {
    pub(super) fn new(host: Host, settings: Settings) -> Self {
        Self { names: Cache::new(host.clone(), Names), host, settings }
    }

    /// The tenant's own types, or without a tenant the server's.
    pub async fn list(&self, tenant: Option<RoomId>) -> Result<Vec<RoomType>, RequestError> {
        Ok(stored(&self.host, tenant.unwrap_or(SERVER)).await?.room_types)
    }

    /// Creates or replaces a type. It applies to every room that has this name.
    pub async fn put(&self, tenant: Option<RoomId>, name: String, request: PutRoomType) -> Result<RoomType, RequestError> {
        validate_name(&name)?;
        let new = RoomType::new(name, request);
        let save = |types: &mut Vec<RoomType>| -> Result<(), RequestError> {
            types.retain(|other| other.name != new.name);
            let full = format!("a tenant or the server can have at most {TYPES_PER_SCOPE_MAX} room types; delete one first");
            validate::require(types.len() < TYPES_PER_SCOPE_MAX, full)?;
            types.push(new.clone());
            types.sort_by(|one, other| one.name.cmp(&other.name));
            Ok(())
        };
        self.change(tenant.unwrap_or(SERVER), save).await?;
        Ok(new)
    }

    /// Rooms keep the name. Errors: `NotFound`.
    pub async fn delete(&self, tenant: Option<RoomId>, name: &str) -> Result<(), RequestError> {
        let remove = |types: &mut Vec<RoomType>| -> Result<(), RequestError> {
            let missing = || RequestError::new(ErrorCode::NotFound, "no room type has this name");
            let index = types.iter().position(|each| each.name == name).ok_or_else(missing)?;
            types.remove(index);
            Ok(())
        };
        self.change(tenant.unwrap_or(SERVER), remove).await
    }

    async fn change(&self, scope: RoomId, change: impl Fn(&mut Vec<RoomType>) -> Result<(), RequestError>) -> Result<(), RequestError> {
        let apply = |row: &mut RoomAppData| change(&mut row.room_types);
        let changed = rows::modify(&self.host, RoomAppData::empty(scope), apply).await;
        // A write whose outcome is unknown may have happened.
        if !changed.as_ref().is_err_and(|error| matches!(error.code, ErrorCode::BadRequest | ErrorCode::NotFound)) {
            self.settings.cache.invalidate(scope.0);
        }
        changed
    }

    /// Sets or removes the room's type. The caller must have checked the name with `require_usable`.
    pub(crate) async fn assign(&self, room: RoomId, name: Option<String>) -> Result<(), RequestError> {
        let set = |row: &mut RoomAppData| row.room_type.clone_from(&name);
        let written = rows::edit(&self.host, RoomAppData::empty(room), set).await;
        self.names.invalidate(room.0);
        if !written.as_ref().is_ok_and(|(before, after)| before == after) {
            self.host.signal_room(room, SIGNAL, "");
        }
        Ok(written.map(drop)?)
    }

    /// The room's type, if it has one that exists. The name is read from the store, because a signal can overtake the cache's notice.
    pub async fn of_room(&self, room: RoomId) -> Result<Option<(String, Denials)>, RequestError> {
        let tenant = Tenants::new(self.host.clone()).of_room(room).await?;
        let mut scopes = Vec::new();
        for id in tenant.into_iter().chain([SERVER]) {
            scopes.push(self.settings.cache.get(id.0).await?);
        }
        if scopes.iter().all(|scope| scope.room_types.is_empty()) {
            return Ok(None);
        }
        let Some(name) = self.names.read(room.0).await? else { return Ok(None) };
        let denials = scopes.iter().find_map(|scope| scope.room_types.get(&name).copied());
        Ok(denials.map(|denials| (name, denials)))
    }

    /// What the room's type denies, from memory. `scopes` are the room's.
    pub(super) fn denials(&self, room: RoomId, scopes: &Scopes, now: u64) -> Result<Denials, Load> {
        if scopes.iter().flatten().all(|(_, scope)| scope.room_types.is_empty()) {
            return Ok(Denials::default());
        }
        let Some(cached) = self.names.peek(room.0, now) else {
            let names = self.names.clone();
            return Err(load(async move { names.get(room.0).await.map(drop) }));
        };
        let Some(name) = &*cached else { return Ok(Denials::default()) };
        Ok(scopes.iter().flatten().find_map(|(_, scope)| scope.room_types.get(name).copied()).unwrap_or_default())
    }
}

/// The scope's types by name, in the form that enforcement needs.
pub(super) async fn load_scope(host: &Host, scope: RoomId) -> Result<HashMap<String, Denials>, RequestError> {
    Ok(stored(host, scope).await?.room_types.iter().map(|each| (each.name.clone(), each.denials())).collect())
}

/// Checks that a room of this tenant can be given the type.
pub(crate) async fn require_usable(host: &Host, tenant: Option<RoomId>, name: &str) -> Result<(), RequestError> {
    validate_name(name)?;
    let unknown = format!("field `room_type`: neither the room's tenant nor the server has the type `{name}`; create it first");
    validate::require(find(host, tenant, name).await?.is_some(), unknown)
}

/// The definition of the room's type, from the store.
pub(crate) async fn definition(host: &Host, room: RoomId) -> Result<Option<RoomType>, RequestError> {
    let Some(name) = stored(host, room).await?.room_type else { return Ok(None) };
    let tenant = Tenants::new(host.clone()).of_room(room).await?;
    find(host, tenant, &name).await
}

async fn find(host: &Host, tenant: Option<RoomId>, name: &str) -> Result<Option<RoomType>, RequestError> {
    for scope in tenant.into_iter().chain([SERVER]) {
        let found = stored(host, scope).await?.room_types.into_iter().find(|each| each.name == name);
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

async fn stored(host: &Host, room: RoomId) -> Result<RoomAppData, RequestError> {
    Ok(rows::load(host, RoomAppData::empty(room)).await?)
}

fn validate_name(name: &str) -> Result<(), RequestError> {
    let is_valid =
        (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    validate::require(is_valid, format!("the name of a room type must have 1 to {NAME_BYTES_MAX} ASCII letters, digits, `-` or `_`"))
}
