//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::sync::Arc;
use schema::{InviteId, LoginId, UserId};
use schema::level::FeatureLevel;
use schema::rest::{MadeInvite, MakeInvite};
use store::{Ephemeral, Records};
use crate::{Auth, Config, Identity};

pub mod auth {
    #[deprecated(note = "use `is_deceptive_char`")] pub fn is_treacherous(c: char) -> bool { crate::is_deceptive_char(c) }
}

impl Auth {
    #[deprecated(note = "use `set_feature_level_source`")]
    pub fn follow_feature_level(&self, level: impl Fn() -> FeatureLevel + Send + Sync + 'static) { self.set_feature_level_source(level) }
    #[deprecated(note = "use `ensure_imported_user`")]
    pub async fn imported(&self, name: &str) -> Result<UserId, crate::Error> { self.ensure_imported_user(name).await }
    #[deprecated(note = "use `create_invite`")]
    pub async fn make_invite(&self, by: Option<UserId>, request: MakeInvite) -> Result<MadeInvite, crate::Error> {
        self.create_invite(by, request).await
    }
    #[deprecated(note = "use `open_with_ephemeral`")]
    pub async fn open_among(records: Arc<dyn Records>, ephemeral: Arc<dyn Ephemeral>, config: Config) -> Result<Self, crate::Error> {
        Self::open_with_ephemeral(records, ephemeral, config).await
    }
    #[deprecated(note = "use `internal_token`")]
    pub fn own_token(&self, identity: Identity) -> Result<String, crate::Error> { self.internal_token(identity) }
    #[deprecated(note = "use `apply_remote_revocation`")]
    pub fn revoked_elsewhere(&self, login: LoginId) { self.apply_remote_revocation(login) }
    #[deprecated(note = "use `revoke_invite`")]
    pub async fn take_back_invite(&self, id: InviteId) -> Result<(), crate::Error> { self.revoke_invite(id).await }
    #[deprecated(note = "use `maintain`")] pub async fn tidy(&self) -> Result<(), crate::Error> { self.maintain().await }
    #[deprecated(note = "use `run_maintenance`")] pub async fn upkeep(self) { self.run_maintenance().await }
}
