//! Filters and completes inbox pages and transcripts: labels, hidden rooms, finished messages, users' names and an application's room data.

mod finish;
mod hidden;
mod selection;

use std::collections::{BTreeSet, HashMap};

use schema::record::{ManagedAccount, RoomAppData, User};
use schema::rest::Participant;
use schema::{RoomId, UserId};

pub use finish::finish;
pub use hidden::HiddenRooms;
pub use selection::Selection;

use crate::Host;
use crate::tenants::split_issuer;

const ROWS_PER_CALL: usize = 256;

/// Whose external IDs a caller may see. They can be email addresses or customer numbers, so users do not see each other's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExternalIds {
    All,
    Only(UserId),
}

/// Who reads a list of users.
#[derive(Clone, Copy)]
pub enum Viewer {
    User(UserId),
    /// An API key, and the tenant to which it is limited.
    Key(Option<RoomId>),
}

/// Describes those of `users` that have an account. A user with several identities gets the subject of `issuer`, if there is one.
pub async fn participants(
    host: &Host,
    users: BTreeSet<UserId>,
    visible: ExternalIds,
    issuer: &str,
) -> Result<HashMap<UserId, Participant>, store::Error> {
    let viewer = if let ExternalIds::Only(user) = visible { Viewer::User(user) } else { Viewer::Key(None) };
    participants_for(host, viewer, users, issuer).await
}

/// Like [`participants`]. A user sees only their own external ID, and a limited key only those of its tenant's namespace.
pub async fn participants_for(
    host: &Host,
    viewer: Viewer,
    users: BTreeSet<UserId>,
    issuer: &str,
) -> Result<HashMap<UserId, Participant>, store::Error> {
    let users = Vec::from_iter(users);
    let mut found = HashMap::new();
    for batch in users.chunks(ROWS_PER_CALL) {
        let keys = batch.iter().map(|user| User::key_of(*user)).collect();
        let accounts = host.labels::<User>(keys).await?;
        for User { id, name, display, .. } in accounts.into_iter().flatten() {
            found.insert(id, Participant { user: id, name, display, external_id: None });
        }
        let disclosed = batch.iter().filter(|user| !matches!(viewer, Viewer::User(own) if own != **user));
        let keys = disclosed.map(|user| ManagedAccount::key_of(*user)).collect();
        let accounts = host.labels::<ManagedAccount>(keys).await?;
        for mut account in accounts.into_iter().flatten() {
            if let Viewer::Key(Some(tenant)) = viewer {
                account.identities.retain(|identity| split_issuer(&identity.issuer).0 == Some(tenant));
            }
            if let Some(participant) = found.get_mut(&account.user) {
                let identity = account.identities.into_iter().max_by_key(|identity| split_issuer(&identity.issuer).1 == issuer);
                participant.external_id = identity.map(|identity| identity.subject);
            }
        }
    }
    Ok(found)
}

/// The external ID, custom data and labels of each room, in the same order.
pub async fn stored_room_data(host: &Host, rooms: &[RoomId]) -> Result<Vec<RoomAppData>, store::Error> {
    let keys = rooms.iter().map(|room| RoomAppData::key_of(*room)).collect();
    let rows = host.labels::<RoomAppData>(keys).await?;
    Ok(rows.into_iter().map(Option::unwrap_or_default).collect())
}
