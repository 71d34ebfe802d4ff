//! Starts key distribution for end-to-end encrypted rooms.

use std::sync::Arc;

use features::e2ee::KeyServer;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>) {
    let keys = KeyServer::start(cx.host.clone(), &mut cx.tasks);
    let listener = keys.clone();
    cx.auth.on_signed_out(Box::new(move |user| {
        let keys = listener.clone();
        Box::pin(async move { keys.signed_out(user).await })
    }));
    cx.personal_data.push(Arc::new(keys.clone()));
    cx.provide(keys);
}
