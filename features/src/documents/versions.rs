//! Version history: copies of the text that record who wrote each part.

use std::cmp::Reverse;

use schema::error::RequestError;
use schema::record::{DocumentHistory, DocumentVersionRow};
use schema::rest::DocumentVersion;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{DocumentId, ErrorCode, UserId};
use store::{Expect, Range, RecordsExt};

use super::replica::{Runs, internal};
use super::storage::{VERSIONS_PAGE, blocking, deflate, inflate, write};
use super::usage::Usage;
use crate::Host;
use crate::platform::rows;

/// Of each kind, so that automatic versions never displace manual ones.
const VERSIONS_MAX: usize = 50;

pub async fn list(host: &Host, id: DocumentId) -> Result<Vec<DocumentVersion>, RequestError> {
    Ok(rows::get::<DocumentHistory>(host, DocumentHistory::key_of(id)).await?.unwrap_or_default().versions)
}

pub async fn read(host: &Host, id: DocumentId, revision: u64) -> Result<Runs, RequestError> {
    decode(rows::get::<DocumentVersionRow>(host, DocumentVersionRow::key_of(id, revision)).await?.ok_or(ErrorCode::NotFound)?).await
}

/// Saving a revision again can only mark it as manual.
pub async fn save(host: &Host, id: DocumentId, version: DocumentVersion, runs: Runs, usage: &mut Usage) -> Result<(), RequestError> {
    let (history, row_version) = host.records().fetch::<DocumentHistory>(DocumentHistory::key_of(id)).await?.unzip();
    let mut versions = history.unwrap_or_default().versions;
    let manual = version.manual;
    let mut added_bytes = None;
    if let Some(saved) = versions.iter_mut().find(|saved| saved.revision == version.revision) {
        saved.manual |= manual;
    } else {
        let row = encode(id, version.revision, runs).await?;
        write(host, &row, Expect::Any).await?;
        added_bytes = Some(row.runs.len());
        versions.push(version.clone());
        versions.sort_by_key(|saved| Reverse(saved.revision));
    }
    let oldest = versions.iter().filter(|saved| saved.manual == manual).nth(VERSIONS_MAX).map(|saved| saved.revision);
    if let Some(dropped) = versions.iter().find(|saved| Some(saved.revision) == oldest) {
        usage.release_version(dropped).await?;
    }
    versions.retain(|saved| Some(saved.revision) != oldest);
    write(host, &DocumentHistory { id, versions }, row_version.map_or(Expect::Absent, Expect::Version)).await?;
    if let Some(bytes) = added_bytes {
        usage.charge_version(&version, bytes).await;
    }
    if let Some(revision) = oldest {
        host.records().delete(DocumentVersionRow::key_of(id, revision)).await?;
    }
    Ok(())
}

/// Removes the user's text from every version, including one that a crash left unlisted.
pub async fn erase(host: &Host, id: DocumentId, user: UserId) -> Result<(), RequestError> {
    let mut next = 0u64;
    loop {
        let range = Range::all(DocumentVersionRow::key_of(id, 0), VERSIONS_PAGE).from(next.to_be_bytes().to_vec());
        let page = host.records().list::<DocumentVersionRow>(range).await?;
        if page.is_empty() {
            return Ok(());
        }
        for (row, row_version) in page {
            let revision = row.revision;
            let (erased, kept): (Runs, Runs) = decode(row).await?.into_iter().partition(|(author, _)| *author == user);
            if !erased.is_empty() {
                write(host, &encode(id, revision, kept).await?, Expect::Version(row_version)).await?;
            }
            next = revision + 1;
        }
    }
}

async fn encode(id: DocumentId, revision: u64, runs: Runs) -> Result<DocumentVersionRow, RequestError> {
    blocking(move || Ok(DocumentVersionRow { id, revision, runs: deflate(&to_msgpack(&runs))? })).await
}

async fn decode(row: DocumentVersionRow) -> Result<Runs, RequestError> {
    blocking(move || from_msgpack::<Runs>(&inflate(&row.runs)?).map_err(internal)).await
}
