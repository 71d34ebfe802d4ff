//! The OpenSearch backend. It needs no plugin or module, and stores no source text.
//!
//! Writes go through an alias and require it, so that they cannot recreate a deleted index with the wrong mapping. They land in the
//! newest index. A deletion does not say where its message is, so it goes to every index, as does the removal of an edited text.

mod check;
mod indices;
mod query;
mod request;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::{Client, Method, RequestBuilder};
use serde_json::{Value, json};
use uuid::Uuid;

pub use self::indices::IndexPolicy;
pub use self::request::Refused;
use self::request::{send, send_text};
use crate::condition::Condition;
use crate::document::{Change, Lookup, Position, document_id};

const BULK_CHANGES_MAX: usize = 5_000;
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);

pub struct OpenSearchConfig {
    pub url: String,
    /// The alias. The indices have this name with a suffix.
    pub index: String,
    /// Empty: no authentication.
    pub username: String,
    pub password: String,
}

pub struct OpenSearch {
    client: Client,
    config: OpenSearchConfig,
    policy: IndexPolicy,
}

impl OpenSearch {
    pub fn new(client: Client, config: OpenSearchConfig) -> Self {
        Self { client, config, policy: IndexPolicy::default() }
    }

    pub fn with_policy(self, policy: IndexPolicy) -> Self {
        Self { policy, ..self }
    }

    /// `suffix` follows the alias in the URL.
    fn request(&self, method: Method, suffix: &str) -> RequestBuilder {
        self.request_to(method, &format!("{}{suffix}", self.config.index))
    }

    fn request_to(&self, method: Method, path: &str) -> RequestBuilder {
        let OpenSearchConfig { url, username, password, .. } = &self.config;
        let request = self.client.request(method, format!("{}/{path}", url.trim_end_matches('/'))).timeout(WRITE_TIMEOUT);
        if username.is_empty() { request } else { request.basic_auth(username, Some(password)) }
    }

    pub(crate) async fn apply(&self, changes: &[&Change]) -> Result<()> {
        if changes.iter().all(|change| replaced_id(change).is_none()) {
            return self.write(changes, &[]).await;
        }
        let mut indices = self.indices().await?;
        loop {
            self.write(changes, &indices[..indices.len().saturating_sub(1)]).await?;
            // After a rollover in between, one older index was missed.
            let current = self.indices().await?;
            if current == indices {
                return Ok(());
            }
            indices = current;
        }
    }

    async fn write(&self, changes: &[&Change], older_indices: &[String]) -> Result<()> {
        let mut body = String::new();
        let mut actions = 0;
        for change in changes {
            for lines in bulk_actions(change, older_indices) {
                body += &lines;
                actions += 1;
            }
            if actions >= BULK_CHANGES_MAX {
                self.bulk(std::mem::take(&mut body)).await?;
                actions = 0;
            }
        }
        if body.is_empty() { Ok(()) } else { self.bulk(body).await }
    }

    async fn bulk(&self, body: String) -> Result<()> {
        let request = self.request(Method::POST, "/_bulk?require_alias=true&filter_path=items.*.error.type");
        let response = send_text(request.header("content-type", "application/x-ndjson").body(body)).await?;
        for item in response["items"].as_array().into_iter().flatten() {
            let error = item["index"]["error"]["type"].as_str().or(item["delete"]["error"]["type"].as_str()).unwrap_or("unknown");
            // A conflict means that a newer version is already there.
            ensure!(error == "version_conflict_engine_exception", "OpenSearch rejected a document: {error}");
        }
        Ok(())
    }

    pub(crate) async fn find(&self, lookup: &Lookup, extra: &Condition) -> Result<Vec<Position>> {
        let parts = [Condition::Rooms(lookup.rooms.clone()), Condition::Time(lookup.since..u64::MAX), lookup.condition(extra)];
        let filter = query::translate(&Condition::all(parts));
        // A message that was indexed again after a rollover is in two indices.
        let mut found: Vec<Position> = Vec::new();
        loop {
            let Position { at, room, seq } = found.last().copied().unwrap_or(lookup.before);
            let size = lookup.limit - found.len();
            let query = json!({ "query": filter, "size": size, "search_after": [at, room, seq] });
            let page = self.search(query).await?;
            found.extend(page.iter().copied().take(size));
            found.dedup();
            if page.len() < size || found.len() == lookup.limit {
                return Ok(found);
            }
        }
    }

    async fn search(&self, mut body: Value) -> Result<Vec<Position>> {
        body["sort"] = json!([{ "at": "desc" }, { "room": "desc" }, { "seq": "desc" }]);
        let path = "/_search?track_total_hits=false&allow_partial_search_results=false&filter_path=hits.hits.sort";
        let response = send_text(self.request(Method::POST, path).timeout(READ_TIMEOUT).json(&body)).await?;
        let mut positions = Vec::new();
        for hit in response["hits"]["hits"].as_array().into_iter().flatten() {
            let (at, room, seq) = serde_json::from_value(hit["sort"].clone())?;
            positions.push(Position { at, room, seq });
        }
        Ok(positions)
    }

    pub(crate) async fn documents(&self) -> Result<u64> {
        let response = send(self.request(Method::GET, "/_count").timeout(READ_TIMEOUT), &[]).await?;
        response["count"].as_u64().context("OpenSearch returned no count")
    }

    pub(crate) async fn erase_author(&self, author: Uuid) -> Result<()> {
        loop {
            send(self.request(Method::POST, "/_refresh"), &[]).await?;
            let found = self.search(json!({ "query": { "term": { "author": author } }, "size": BULK_CHANGES_MAX })).await?;
            if found.is_empty() {
                return Ok(());
            }
            let deletions: Vec<Change> = found.iter().map(|hit| Change::Delete { room: hit.room, seq: hit.seq }).collect();
            let deletions: Vec<&Change> = deletions.iter().collect();
            self.apply(&deletions).await?;
        }
    }
}

/// The document that the change deletes or replaces, which may be in any index.
fn replaced_id(change: &Change) -> Option<String> {
    match change {
        Change::Delete { room, seq } => Some(document_id(*room, *seq)),
        Change::Put(document) => {
            let Position { room, seq, .. } = document.position;
            (document.version > seq).then(|| document_id(room, seq))
        }
    }
}

fn bulk_actions(change: &Change, older_indices: &[String]) -> Vec<String> {
    let mut actions = vec![bulk_lines(change)];
    if let Some(id) = replaced_id(change) {
        actions.extend(older_indices.iter().map(|index| format!("{}\n", json!({ "delete": { "_index": index, "_id": id } }))));
    }
    actions
}

/// The version keeps a slot's former owner from overwriting a newer edit.
fn bulk_lines(change: &Change) -> String {
    match change {
        Change::Delete { room, seq } => format!("{}\n", json!({ "delete": { "_id": document_id(*room, *seq) } })),
        Change::Put(document) => {
            let Position { at, room, seq } = document.position;
            let has: Vec<&str> = document.has.iter().map(|has| has.name()).collect();
            let action = json!({ "index": { "_id": document_id(room, seq), "version": document.version, "version_type": "external_gte" } });
            let fields = json!({ "tokens": document.tokens, "at": at, "room": room, "seq": seq, "author": document.author, "has": has });
            format!("{action}\n{fields}\n")
        }
    }
}
