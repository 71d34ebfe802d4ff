//! Starts calls.

use std::sync::Arc;
use std::time::Duration;

use features::calls::{Calls, Config, Ice, Relays};
use features::moderation::Moderation;
use features::notify::Notifier;
use schema::rest::IceServer;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, moderation: &Moderation, notifier: &Arc<Notifier>) -> Arc<Calls> {
    let settings = cx.config.calls.clone();
    let livekit = settings.livekit(&cx.outbound);
    if let Some(livekit) = &livekit {
        cx.health.note_while("calls", livekit.health_check());
    }
    let hubbub_config::Calls { stun_urls, mut turn_urls, turn_secret, relay_only, ring_s, participant_timeout_s, .. } = settings;
    let mut relays = Relays { fixed: Vec::new(), from_livekit: settings.livekit_ice_servers };
    if !settings.turn_username.is_empty() && !turn_urls.is_empty() {
        relays.fixed.push(IceServer {
            urls: std::mem::take(&mut turn_urls),
            username: settings.turn_username,
            credential: settings.turn_password,
        });
    }
    let config = Config {
        ice: Ice { stun_urls, turn_urls, turn_secret, relay_only },
        livekit,
        ring_time: Duration::from_secs(ring_s.into()),
        participant_timeout: Duration::from_secs(participant_timeout_s.into()),
    };
    Calls::start(cx.host.clone(), moderation.clone(), notifier.clone(), config, relays, &mut cx.tasks)
}
