//! Names the ids in audit entries when they are read, so that the log stores no name that erasure would have to find.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use schema::authz::Action;
use schema::error::RequestError;
use schema::rest::{AuditActor, AuditEntry};
use schema::{IntegrationId, RoomId, RoomKind, UserId};

use super::Settings;
use crate::integrations::Registry;
use crate::platform::SERVER;
use crate::tenants::Tenants;

#[derive(Clone)]
pub struct AuditNames {
    registry: Registry,
    settings: Settings,
}

impl AuditNames {
    pub fn new(registry: Registry, settings: Settings) -> Self {
        Self { registry, settings }
    }

    /// `reader` must be allowed to read the log of `scope`. It is the system user for an API key.
    pub async fn of(&self, reader: UserId, scope: RoomId, entries: &[AuditEntry]) -> Result<BTreeMap<String, String>, RequestError> {
        let mut names = if reader == UserId::SYSTEM { BTreeMap::new() } else { self.integrations(scope, entries) };
        for room in targets::<RoomId>(entries, &["room", "scope", "workspace"]) {
            names.extend(self.room(reader, scope, room).await?.map(|name| (room.to_string(), name)));
        }
        let wanted = targets::<String>(entries, &["rule"]);
        if wanted.is_empty() {
            return Ok(names);
        }
        let mut owners = targets::<RoomId>(entries, &["scope"]);
        owners.insert(scope);
        for owner in owners {
            if owner == scope || self.may(reader, owner, Action::ReviewModeration).await? {
                let rules = self.settings.rules(owner).await?;
                names.extend(
                    rules.into_iter().filter_map(|rule| Some((rule.id?.to_string(), rule.name))).filter(|(id, _)| wanted.contains(id)),
                );
            }
        }
        Ok(names)
    }

    /// A webhook is named after its host, because the rest of its URL may be a secret.
    fn integrations(&self, scope: RoomId, entries: &[AuditEntry]) -> BTreeMap<String, String> {
        let snapshot = self.registry.current();
        let keys = entries.iter().filter_map(|entry| if let AuditActor::ApiKey(key) = &entry.actor { key.parse().ok() } else { None });
        let name_of = |id: IntegrationId| match snapshot.webhooks.get(&id).filter(|_| scope == SERVER) {
            Some(stored) => url::Url::parse(&stored.webhook.url).ok()?.host_str().map(str::to_owned),
            None => snapshot.keys.get(&id).map(|key| key.name.clone()),
        };
        let ids = targets::<IntegrationId>(entries, &["key", "webhook"]).into_iter().chain(keys);
        ids.filter_map(|id| Some((id.to_string(), name_of(id)?))).collect()
    }

    /// A private room is named only to its members and its workspace's moderators.
    async fn room(&self, reader: UserId, scope: RoomId, room: RoomId) -> Result<Option<String>, RequestError> {
        let host = &self.registry.host;
        let Some(view) = host.room(room).await?.filter(|view| !view.settings.name.is_empty()) else { return Ok(None) };
        let is_public = view.kind == RoomKind::Channel && view.settings.public;
        let is_listed = match Tenants::new(host.clone()).of_room(room).await?.filter(|workspace| *workspace != room) {
            Some(workspace) if workspace == scope || (scope == SERVER && is_public) => true,
            Some(workspace) => self.may(reader, workspace, Action::ReviewModeration).await?,
            None => view.kind == RoomKind::Workspace && (scope == SERVER || scope == room),
        };
        let is_visible = (is_listed || self.may(reader, room, Action::Read).await?) && !host.is_deleted(room).await?;
        let prefix = if view.kind == RoomKind::Channel { "#" } else { "" };
        Ok(is_visible.then(|| format!("{prefix}{}", view.settings.name)))
    }

    /// An API key has no rights beyond the log's scope here, because it may be limited to a workspace.
    async fn may(&self, reader: UserId, room: RoomId, action: Action) -> Result<bool, RequestError> {
        Ok(reader != UserId::SYSTEM && self.registry.host.may(reader, room, action).await?)
    }
}

fn targets<T: FromStr + Ord>(entries: &[AuditEntry], names: &[&str]) -> BTreeSet<T> {
    let values = entries.iter().flat_map(|entry| names.iter().filter_map(|name| entry.targets.get(*name)));
    values.flat_map(|ids| ids.split(',')).filter_map(|id| id.parse().ok()).collect()
}
