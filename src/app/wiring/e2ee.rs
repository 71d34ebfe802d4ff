//! Starts key distribution for end-to-end encrypted rooms.

use std::sync::Arc;

use features::e2ee::KeyServer;
use features::notify::Notifier;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, notifier: &Arc<Notifier>) -> KeyServer {
    let keys = KeyServer::start(cx.host.clone(), &mut cx.tasks);
    // `Auth` takes one hook, so this one also serves notifications, which start earlier.
    let listeners = (keys.clone(), notifier.clone());
    cx.auth.on_signed_out(Box::new(move |user| {
        let (keys, notifier) = listeners.clone();
        Box::pin(async move {
            notifier.signed_out(user).await;
            keys.signed_out(user).await;
        })
    }));
    cx.personal_data.push(Arc::new(keys.clone()));
    keys
}
