//! What the viewers of open rooms can do besides following the room's events.
//!
//! A whole audience asks the same questions at once, so a node reads each answer at most once a second.

mod attachments;
mod floating;
mod waiting;

use std::sync::Arc;

use schema::access::{RoomAccess, ViewerPolicy};
use schema::authz::Action;
use schema::error::RequestError;
use schema::record::FileRecord;
use schema::{ErrorCode, FileId, IntegrationId, RoomId, UserId};
use store::memory::{Bounds, Cache};

pub use floating::ReactionRelay;
pub use waiting::Refusals;

use crate::files::Files;
use crate::platform::host::View;
use crate::server_api::ApiKeys;
use crate::tenants::Tenants;
use crate::{Caller, Host, RoomService, now_ms};

/// Estimates a cached room or file record, with its name.
const ENTRY_BYTES: usize = 1_024;

/// The credentials of a caller who need not be a member.
#[derive(Clone, Copy, Debug, Default)]
pub struct Viewer {
    pub user: Option<UserId>,
    /// Whether the caller has verified a viewer token for the room.
    pub has_token: bool,
}

struct OpenRoom {
    view: View,
    access: RoomAccess,
    shows_attachments: bool,
}

/// Unix time in seconds. As part of a cache's key, it limits the age of the entries in use.
type Second = u64;

pub struct Viewers {
    pub refusals: Refusals,
    host: Host,
    keys: ApiKeys,
    tenants: Tenants,
    files: Files,
    rooms: Cache<(RoomId, Second), Option<Arc<OpenRoom>>>,
    /// By room, seq and file.
    attachments: Cache<(RoomId, u64, FileId, Second), Option<Arc<FileRecord>>>,
}

impl Viewers {
    pub fn start(host: Host, keys: ApiKeys, files: Files) -> Arc<Self> {
        let viewers = Arc::new(Self {
            refusals: Refusals::default(),
            tenants: Tenants::new(host.clone()),
            host,
            keys,
            files,
            rooms: Cache::new(Bounds::SMALL, |_, _| ENTRY_BYTES),
            attachments: Cache::new(Bounds::SMALL, |_, _| ENTRY_BYTES),
        });
        viewers.host.serve(&viewers);
        viewers
    }

    /// Errors: `NotFound` unless the room's current policy admits the viewer; `Forbidden` if they are banned.
    pub async fn admit(&self, viewer: Viewer, room: RoomId) -> Result<(), RequestError> {
        let open = self.read_open_room(room).await?.ok_or(ErrorCode::NotFound)?;
        self.permit(viewer, room, &open, Action::View).await
    }

    /// Checks the API key that issued a viewer token. Errors: `Unauthenticated`.
    pub async fn check_issuer(&self, issuer: Option<IntegrationId>) -> Result<(), RequestError> {
        let Some(key) = issuer else { return Ok(()) };
        if self.keys.is_active(key).await? {
            return Ok(());
        }
        Err(RequestError::new(ErrorCode::Unauthenticated, "the API key that issued the viewer token was revoked"))
    }

    /// The room's viewers on all nodes.
    pub async fn count(&self, room: RoomId) -> Result<u32, RequestError> {
        self.host.rpc::<Self>(UserId::SYSTEM, room, &()).await
    }

    async fn permit(&self, viewer: Viewer, room: RoomId, open: &OpenRoom, action: Action) -> Result<(), RequestError> {
        if open.access.viewers < ViewerPolicy::required(viewer.has_token, viewer.user.is_some()) {
            return Err(ErrorCode::NotFound.into());
        }
        let Some(user) = viewer.user else { return Ok(()) };
        if self.tenants.is_foreign(user, room).await? {
            return Err(ErrorCode::NotFound.into());
        }
        self.host.permit_viewer(user, room, &open.view, open.access, action).await
    }

    /// The result can be a second old. Errors: `NotFound` if the room is closed or missing.
    async fn open_room(&self, room: RoomId) -> Result<Arc<OpenRoom>, RequestError> {
        let key = (room, current_second());
        let open = self.rooms.get_or_insert_async(&key, Box::pin(self.read_open_room(room))).await?;
        open.ok_or_else(|| ErrorCode::NotFound.into())
    }

    async fn read_open_room(&self, room: RoomId) -> Result<Option<Arc<OpenRoom>>, RequestError> {
        let (access, settings) = self.host.access_settings(room).await?;
        if !access.is_open() {
            return Ok(None);
        }
        let shows_attachments = settings.is_some_and(|settings| settings.show_attachments);
        let view = self.host.cached_room(room).await?;
        Ok(view.map(|view| Arc::new(OpenRoom { view, access, shows_attachments })))
    }
}

impl RoomService for Viewers {
    const NAME: &'static str = "viewer_count";
    type Request = ();
    type Response = u32;

    async fn handle(self: Arc<Self>, caller: Caller, (): ()) -> Result<u32, RequestError> {
        if caller.from_client {
            return Err(ErrorCode::NotFound.into());
        }
        Ok(self.host.viewer_total(caller.room))
    }
}

fn current_second() -> Second {
    now_ms() / 1000
}
