//! Starts shared documents.

use std::sync::Arc;

use features::documents::Documents;
use features::moderation::Moderation;
use features::privacy::DocumentData;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, moderation: &Moderation) -> Arc<Documents> {
    let documents = Documents::start(&cx.host, moderation.clone(), cx.config.files.user_bytes_max);
    cx.personal_data.push(Arc::new(DocumentData { host: cx.host.clone(), documents: documents.clone() }));
    cx.room_data.push(documents.clone());
    documents
}
