//! Starts link previews.

use features::previews::Previews;

use super::context::Wiring;

pub fn start(cx: &Wiring<'_>) -> anyhow::Result<Previews> {
    let settings = &cx.config.previews;
    let outbound = settings.enabled.then(|| cx.config.outbound.client(&settings.allow)).transpose()?;
    Ok(Previews::new(outbound, cx.ephemeral.clone()))
}
