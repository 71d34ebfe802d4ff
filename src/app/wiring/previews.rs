//! Starts link previews.

use super::context::Wiring;

pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    let settings = &cx.config.previews;
    let outbound = settings.enabled.then(|| cx.config.outbound.client(&settings.allow)).transpose()?;
    cx.provide(features::previews::Previews::new(outbound, cx.ephemeral.clone()));
    Ok(())
}
