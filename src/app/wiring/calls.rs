//! Starts calls.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use features::calls::{Calls, Config, Ice, LiveKit};
use features::moderation::Moderation;
use features::notify::Notifier;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    let settings = cx.config.calls.clone();
    let livekit = (!settings.livekit_url.is_empty()).then(|| {
        let api_url = if settings.livekit_api_url.is_empty() { &settings.livekit_url } else { &settings.livekit_api_url };
        LiveKit::new(cx.outbound.trusted().clone(), &settings.livekit_url, api_url, &settings.livekit_key, &settings.livekit_secret)
    });
    let crate::config::Calls { stun_urls, turn_urls, turn_secret, relay_only, ring_s, participant_timeout_s, .. } = settings;
    let config = Config {
        ice: Ice { stun_urls, turn_urls, turn_secret, relay_only },
        livekit,
        ring_time: Duration::from_secs(ring_s.into()),
        participant_timeout: Duration::from_secs(participant_timeout_s.into()),
    };
    let moderation = cx.get::<Moderation>().context("moderation must start before calls")?;
    let notifier = cx.get::<Arc<Notifier>>().context("notifications must start before calls")?;
    let calls = Calls::start(cx.host.clone(), moderation, notifier, config, &mut cx.tasks);
    cx.provide(calls);
    Ok(())
}
