//! Sidebar sections: a user's private grouping of rooms. Listing a room grants and reveals nothing, so membership is not checked.

use std::collections::HashSet;

use schema::error::RequestError;
use schema::limits::NAME_CHARS_MAX;
use schema::record::{Record, SectionsRow};
use schema::rest::{SetSidebarSections, SidebarSection, SidebarSections};
use schema::{ErrorCode, UserId};
use serde_json::{Value, json};

use crate::Host;
use crate::integrations::validate::require;
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::rows;

const SECTIONS_MAX: usize = 100;
const ROOMS_MAX: usize = 1_000;

#[derive(Clone)]
pub struct Sections {
    host: Host,
}

/// The row also holds the user's hidden rooms.
pub(crate) fn empty(user: UserId) -> SectionsRow {
    SectionsRow { user, ..SectionsRow::default() }
}

impl Sections {
    pub fn new(host: Host) -> Self {
        Self { host }
    }

    pub async fn get(&self, user: UserId) -> Result<SidebarSections, RequestError> {
        let row = rows::load(&self.host, empty(user)).await?;
        Ok(SidebarSections { version: row.version, sections: row.sections })
    }

    /// A request that changes nothing succeeds with any version, so it can be retried.
    pub async fn set(&self, user: UserId, request: SetSidebarSections) -> Result<SidebarSections, RequestError> {
        validate(&request.sections)?;
        let replace = |row: &mut SectionsRow| {
            if row.sections != request.sections {
                if row.version != request.version {
                    return Err(RequestError::new(ErrorCode::IdConflict, "field `version`: the sections have changed; read them again"));
                }
                row.version += 1;
                row.sections.clone_from(&request.sections);
            }
            Ok(row.version)
        };
        let version = rows::modify(&self.host, empty(user), replace).await?;
        self.host.signal_user(user, "sections", "");
        Ok(SidebarSections { version, sections: request.sections })
    }
}

fn validate(sections: &[SidebarSection]) -> Result<(), RequestError> {
    require(sections.len() <= SECTIONS_MAX, "field `sections`: at most 100 sections")?;
    let mut ids = HashSet::new();
    let mut rooms = HashSet::new();
    for section in sections {
        let name = &section.name;
        require(ids.insert(section.id), "field `id`: must be unique")?;
        require(!name.trim().is_empty() && name.chars().count() <= NAME_CHARS_MAX, "field `name`: must have 1 to 80 characters")?;
        require(!name.contains(char::is_control), "field `name`: must not contain control characters")?;
        let are_new = section.rooms.iter().all(|room| rooms.insert((section.workspace, *room)));
        require(are_new, "field `rooms`: a room can be listed only once per workspace")?;
    }
    require(rooms.len() <= ROOMS_MAX, "field `rooms`: at most 1,000 rooms in all sections")
}

impl PersonalData for Sections {
    fn name(&self) -> &'static str {
        "sidebar_sections"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let sections = self.get(user).await?.sections;
            Ok(if sections.is_empty() { Value::Null } else { json!(sections) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.host.records().delete(empty(user).key()).await?) })
    }
}
