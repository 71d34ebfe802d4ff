//! Decides which workspace an import writes to. Any user can create a workspace, so a name alone never selects an existing one.

use anyhow::{bail, ensure};
use schema::error::RequestError;
use schema::{RoomId, RoomKind};

use super::ids;
use super::run::Run;
use crate::Host;
use crate::room_list::{self, PAGE_MAX};
use crate::transfer::report::{ExistingWorkspace, Options};

/// The existing workspace whose ID the options give, or else the one that imports derive from `key`.
pub(super) async fn workspace_id(host: &Host, options: &Options, key: &str) -> anyhow::Result<RoomId> {
    let derived = ids::workspace(key);
    let Some(id) = options.workspace.as_deref().and_then(|option| option.parse::<RoomId>().ok()) else { return Ok(derived) };
    // An earlier release took the ID for a name, and a rerun must continue there.
    if options.new_workspace || host.room(derived).await?.is_some() {
        return Ok(derived);
    }
    let is_workspace = host.room(id).await?.is_some_and(|view| view.kind == RoomKind::Workspace);
    ensure!(
        is_workspace && !host.is_deleted(id).await?,
        "nothing was imported: no workspace has the ID {id}. To use it as a name, add --new-workspace"
    );
    Ok(id)
}

impl Run<'_> {
    /// Stops the import before it creates the workspace `id`, if other workspaces have its name.
    pub(super) async fn check_workspace_name(&mut self, id: RoomId, name: &str) -> anyhow::Result<()> {
        if self.options.new_workspace {
            return Ok(());
        }
        let mut found = workspaces_named(&self.cx.host, name).await.map_err(|error| anyhow::anyhow!(error.message))?;
        found.retain(|workspace| workspace.id != id);
        if found.is_empty() {
            return Ok(());
        }
        let choices: Vec<String> = found.iter().map(|found| format!("--workspace {} ({} members)", found.id, found.members)).collect();
        self.report.same_name = found;
        bail!(
            "a workspace named {name:?} already exists. To import into it, add {}; to create another, add --new-workspace",
            choices.join(" or ")
        )
    }
}

/// Reads the whole room list, because workspaces have no index by name.
async fn workspaces_named(host: &Host, name: &str) -> Result<Vec<ExistingWorkspace>, RequestError> {
    let name = name.to_lowercase();
    let mut found = Vec::new();
    let mut cursor: Option<String> = None;
    loop {
        let page = room_list::page(host, cursor.as_deref(), PAGE_MAX).await?;
        for room in page.rooms {
            let id = room.row.room;
            if room.row.kind == RoomKind::Workspace && room.settings.name.to_lowercase() == name && !host.is_deleted(id).await? {
                found.push(ExistingWorkspace { id, name: room.settings.name, members: room.members });
            }
        }
        cursor = page.next;
        if cursor.is_none() {
            return Ok(found);
        }
    }
}
