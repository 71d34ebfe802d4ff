//! The OpenSearch backend. It needs no plugin or module, and stores no source text.
//!
//! Writes go through an alias and require it, so that they cannot recreate a deleted index with the wrong mapping.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use reqwest::{Client, Method, RequestBuilder};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::document::{Change, Lookup, Position, document_id};

const FORMAT: u32 = 1;
const BULK_CHANGES_MAX: usize = 5_000;
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);

pub struct OpenSearchConfig {
    pub url: String,
    /// The alias. The index has this name with a format suffix.
    pub index: String,
    /// Empty: no authentication.
    pub username: String,
    pub password: String,
}

pub struct OpenSearch {
    client: Client,
    config: OpenSearchConfig,
}

impl OpenSearch {
    pub fn new(client: Client, config: OpenSearchConfig) -> Self {
        Self { client, config }
    }

    /// `suffix` follows the alias in the URL.
    fn request(&self, method: Method, suffix: &str) -> RequestBuilder {
        let OpenSearchConfig { url, index, username, password } = &self.config;
        let request = self.client.request(method, format!("{}/{index}{suffix}", url.trim_end_matches('/'))).timeout(WRITE_TIMEOUT);
        if username.is_empty() { request } else { request.basic_auth(username, Some(password)) }
    }

    pub(crate) async fn generation(&self) -> Result<String> {
        if let Some(uuid) = self.index_uuid().await? {
            return Ok(uuid);
        }
        let tag = json!({ "type": "keyword", "doc_values": false });
        let definition = json!({
            "aliases": { self.config.index.as_str(): {} },
            "settings": {
                "refresh_interval": "500ms",
                "auto_expand_replicas": "0-1",
                "merge.policy.expunge_deletes_allowed": 0,
                "sort.field": ["at", "room", "seq"],
                "sort.order": ["desc", "desc", "desc"],
            },
            "mappings": {
                "_source": { "enabled": false },
                "properties": {
                    "tokens": { "type": "text", "analyzer": "whitespace", "norms": false },
                    "at": { "type": "long" },
                    "room": { "type": "keyword" },
                    "seq": { "type": "long", "index": false },
                    "author": tag,
                    "has": tag,
                },
            },
        });
        send(self.request(Method::PUT, &format!("-v{FORMAT}")).json(&definition), &["resource_already_exists_exception"]).await?;
        self.index_uuid().await?.context("the OpenSearch index has no alias; delete the index to rebuild it")
    }

    async fn index_uuid(&self) -> Result<Option<String>> {
        let settings = send(self.request(Method::GET, "/_settings/index.uuid"), &["index_not_found_exception"]).await?;
        Ok(settings[format!("{}-v{FORMAT}", self.config.index)]["settings"]["index"]["uuid"].as_str().map(str::to_owned))
    }

    pub(crate) async fn clear(&self) -> Result<()> {
        send(self.request(Method::DELETE, &format!("-v{FORMAT}")), &["index_not_found_exception"]).await.map(drop)
    }

    pub(crate) async fn apply(&self, changes: &[&Change]) -> Result<()> {
        for chunk in changes.chunks(BULK_CHANGES_MAX) {
            let body: String = chunk.iter().copied().map(bulk_lines).collect();
            self.bulk(body).await?;
        }
        Ok(())
    }

    async fn bulk(&self, body: String) -> Result<()> {
        let request = self.request(Method::POST, "/_bulk?require_alias=true&filter_path=items.*.error.type");
        let response = send(request.header("content-type", "application/x-ndjson").body(body), &[]).await?;
        for item in response["items"].as_array().into_iter().flatten() {
            let error = item["index"]["error"]["type"].as_str().or(item["delete"]["error"]["type"].as_str()).unwrap_or("unknown");
            // A conflict means that a newer version is already there.
            ensure!(error == "version_conflict_engine_exception", "OpenSearch rejected a document: {error}");
        }
        Ok(())
    }

    pub(crate) async fn find(&self, lookup: &Lookup) -> Result<Vec<Position>> {
        let mut filters = vec![json!({ "terms": { "room": lookup.rooms } }), json!({ "range": { "at": { "gte": lookup.since } } })];
        if !lookup.authors.is_empty() {
            filters.push(json!({ "terms": { "author": lookup.authors } }));
        }
        filters.extend(lookup.has.iter().map(|has| json!({ "term": { "has": has.name() } })));
        for phrase in &lookup.phrases {
            if !phrase.tokens.is_empty() {
                filters.push(json!({ "match_phrase": { "tokens": phrase.tokens.join(" ") } }));
            }
            filters.extend(phrase.prefix.iter().map(|prefix| json!({ "prefix": { "tokens": prefix } })));
        }
        let Position { at, room, seq } = lookup.before;
        self.search(json!({ "query": { "bool": { "filter": filters } }, "size": lookup.limit, "search_after": [at, room, seq] })).await
    }

    async fn search(&self, mut body: Value) -> Result<Vec<Position>> {
        body["sort"] = json!([{ "at": "desc" }, { "room": "desc" }, { "seq": "desc" }]);
        let path = "/_search?track_total_hits=false&allow_partial_search_results=false&filter_path=hits.hits.sort";
        let response = send(self.request(Method::POST, path).timeout(READ_TIMEOUT).json(&body), &[]).await?;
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
                break;
            }
            let body: String = found.iter().map(|hit| bulk_lines(&Change::Delete { room: hit.room, seq: hit.seq })).collect();
            self.bulk(body).await?;
        }
        send(self.request(Method::POST, "/_forcemerge?only_expunge_deletes=true"), &[]).await.map(drop)
    }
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

/// Reports only an error's type, because its reason can quote message text.
async fn send(request: RequestBuilder, tolerated: &[&str]) -> Result<Value> {
    let response = request.send().await.context("cannot reach OpenSearch")?;
    let (status, body) = (response.status(), response.json::<Value>().await);
    if status.is_success() {
        return body.context("invalid response from OpenSearch");
    }
    let body = body.unwrap_or_default();
    let error = body["error"]["type"].as_str().unwrap_or("no details");
    if !tolerated.contains(&error) {
        bail!("OpenSearch returned {status}: {error}");
    }
    Ok(Value::Null)
}
