//! Starts key distribution for end-to-end encrypted rooms.

use std::sync::Arc;

use features::e2ee::KeyServer;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>) -> KeyServer {
    let keys = KeyServer::start(cx.host.clone(), &mut cx.tasks);
    cx.personal_data.push(Arc::new(keys.clone()));
    keys
}
