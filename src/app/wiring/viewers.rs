//! Starts the services for the viewers of open rooms.

use std::sync::Arc;

use features::files::Files;
use features::moderation::Moderation;
use features::server_api::ApiKeys;
use features::viewers::{ReactionRelay, Viewers};

use super::context::Wiring;

pub fn start(cx: &Wiring<'_>, moderation: &Moderation, keys: &ApiKeys, files: &Files) -> (Arc<Viewers>, Arc<ReactionRelay>) {
    let viewers = Viewers::start(cx.host.clone(), keys.clone(), files.clone());
    let reactions = ReactionRelay::start(viewers.clone(), moderation.clone());
    (viewers, reactions)
}
