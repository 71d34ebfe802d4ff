//! Record samples for shared documents.

use schema::DocumentId;
use schema::record::*;
use schema::rest::DocumentVersion;

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let (id, revision) = (DocumentId::from_bytes([7; 16]), 12);
    let entry = DocumentEntry { id, title: "Agenda".into(), titled_by: bob(), created_by: ann(), created_at: AT };
    check("document_catalog", &DocumentCatalog { room: room(), entries: vec![entry] });
    let (updates, authors) = (vec![vec![0u8, 0].into()], vec![(41, bob())]);
    check("document_log", &DocumentLog { id, revision, updated_at: AT, updates, authors, editors: vec![bob()], edited_since: AT });
    check("document_snapshot", &DocumentSnapshot { id, state: vec![0x63u8, 0x60, 0, 0].into(), authors: vec![(40, ann())] });
    let version = DocumentVersion { revision, at: AT, editors: vec![ann()], manual: true };
    check("document_history", &DocumentHistory { id, versions: vec![version] });
    check("document_version", &DocumentVersionRow { id, revision, runs: vec![0x9bu8, 0, 0].into() });
}
