//! Starts shared documents.

use std::sync::Arc;

use anyhow::Context;
use features::documents::Documents;
use features::moderation::Moderation;
use features::privacy::DocumentData;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    let documents = Documents::start(&cx.host, cx.get::<Moderation>().context("moderation is not running")?);
    cx.personal_data.push(Arc::new(DocumentData { host: cx.host.clone(), documents: documents.clone() }));
    cx.room_data.push(documents.clone());
    cx.provide(documents);
    Ok(())
}
