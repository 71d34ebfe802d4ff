//! The indices behind the alias: their creation, rollover and scheduled merges.
//!
//! The first index is `ALIAS-v1`, and its UUID is the generation. Each rollover adds `ALIAS-v1-NNNNNN`, which then takes all writes.

use std::time::Duration;

use anyhow::{Context, Result};
use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use super::{OpenSearch, READ_TIMEOUT, Refused, send};

const FORMAT: u32 = 1;
const NOT_FOUND: &[&str] = &["index_not_found_exception"];
const EXISTS: &[&str] = &["resource_already_exists_exception"];
/// Values of `auto_expand_replicas`, in the order in which they are tried. A cluster that balances zones refuses an index whose copies are
/// no multiple of its zones. `None` leaves the choice to the operator's template or default, and the last value suits three zones.
const REPLICAS: [Option<&str>; 3] = [Some("0-1"), None, Some("0-2")];

/// How the indices are sized and cleaned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexPolicy {
    /// The primary shards of each new index. At 0, an index template or OpenSearch's default decides.
    pub shards: u32,
    /// A new index is started when the newest has this many documents.
    pub rollover_documents: u64,
    /// How often each index is rewritten without its deleted documents. Zero disables that.
    pub purge_interval: Duration,
}

impl Default for IndexPolicy {
    fn default() -> Self {
        Self { shards: 4, rollover_documents: 200_000_000, purge_interval: Duration::from_secs(7 * 24 * 3600) }
    }
}

impl OpenSearch {
    fn first_index(&self) -> String {
        format!("{}-v{FORMAT}", self.config.index)
    }

    fn definition(&self) -> Value {
        let tag = json!({ "type": "keyword", "doc_values": false });
        let mut definition = json!({
            "settings": {
                "refresh_interval": "500ms",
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
        if self.policy.shards > 0 {
            definition["settings"]["number_of_shards"] = self.policy.shards.into();
        }
        definition
    }

    pub(crate) async fn generation(&self) -> Result<String> {
        if let Some(uuid) = self.first_uuid().await? {
            return Ok(uuid);
        }
        self.create_first().await?;
        self.first_uuid().await?.context("the OpenSearch index has no alias; delete the index to rebuild it")
    }

    pub(super) async fn create_first(&self) -> Result<()> {
        let mut definition = self.definition();
        definition["aliases"] = json!({ self.config.index.as_str(): {} });
        self.create(Method::PUT, &self.first_index(), &definition).await
    }

    /// Sends a request that creates an index, with each of `REPLICAS` until one is valid. An existing index is no error.
    async fn create(&self, method: Method, path: &str, definition: &Value) -> Result<()> {
        let mut result = Ok(());
        for replicas in REPLICAS {
            let mut definition = definition.clone();
            if let Some(replicas) = replicas {
                definition["settings"]["auto_expand_replicas"] = replicas.into();
            }
            result = send(self.request_to(method.clone(), path).json(&definition), EXISTS).await.map(drop);
            let refused = result.as_ref().err().and_then(|error| error.downcast_ref::<Refused>());
            if refused.is_none_or(|refused| refused.status != StatusCode::BAD_REQUEST) {
                break;
            }
        }
        result
    }

    async fn uuids(&self) -> Result<Value> {
        send(self.request(Method::GET, "/_settings/index.uuid"), NOT_FOUND).await
    }

    async fn first_uuid(&self) -> Result<Option<String>> {
        Ok(self.uuids().await?[self.first_index()]["settings"]["index"]["uuid"].as_str().map(str::to_owned))
    }

    /// Oldest first, so the last one takes the writes.
    pub(super) async fn indices(&self) -> Result<Vec<String>> {
        let uuids = self.uuids().await?;
        let first = self.first_index();
        let mut names: Vec<String> =
            uuids.as_object().into_iter().flat_map(|all| all.keys()).filter(|name| name.starts_with(&first)).cloned().collect();
        names.sort_unstable();
        Ok(names)
    }

    /// The first index goes last, because its loss makes the nodes start again.
    pub(crate) async fn clear(&self) -> Result<()> {
        let first = self.first_index();
        let later = self.indices().await?;
        for index in later.iter().rev().filter(|index| **index != first).chain([&first]).collect::<Vec<_>>() {
            send(self.request_to(Method::DELETE, index), NOT_FOUND).await?;
        }
        Ok(())
    }

    pub(crate) async fn maintain(&self, now_ms: u64) -> Result<()> {
        let indices = self.indices().await?;
        let Some(newest) = indices.last() else { return Ok(()) };
        self.roll_over_if_full(newest).await?;
        self.purge_one(&indices, now_ms).await
    }

    async fn roll_over_if_full(&self, newest: &str) -> Result<()> {
        let count = send(self.request_to(Method::GET, &format!("{newest}/_count")).timeout(READ_TIMEOUT), &[]).await?;
        if count["count"].as_u64().unwrap_or(0) < self.policy.rollover_documents {
            return Ok(());
        }
        // Without this mark, a rollover would take the alias away from the full index.
        let mark = self.request_to(Method::PUT, &format!("{newest}/_alias/{}", self.config.index));
        send(mark.json(&json!({ "is_write_index": true })), &[]).await?;
        // Two nodes choose the same name, so only one of them rolls over.
        let next = next_index(&self.first_index(), newest);
        self.create(Method::POST, &format!("{}/_rollover/{next}", self.config.index), &self.definition()).await?;
        tracing::info!(index = next, "started a new OpenSearch index");
        Ok(())
    }

    /// Merges away the deleted documents of one index that is due. Each index keeps the time of its last purge in its mapping.
    async fn purge_one(&self, indices: &[String], now_ms: u64) -> Result<()> {
        if self.policy.purge_interval.is_zero() {
            return Ok(());
        }
        let mappings = send(self.request(Method::GET, "/_mapping?filter_path=*.mappings._meta"), &[]).await?;
        let purged_at = |index: &String| mappings[index]["mappings"]["_meta"]["purged_at"].as_u64().unwrap_or(0);
        let oldest = indices.iter().map(|index| (purged_at(index), index)).min();
        let is_due = |at: u64| Duration::from_millis(now_ms.saturating_sub(at)) >= self.policy.purge_interval;
        let Some((_, index)) = oldest.filter(|(at, _)| is_due(*at)) else { return Ok(()) };
        let merged = send(self.request_to(Method::POST, &format!("{index}/_forcemerge?only_expunge_deletes=true")), &[]).await;
        // OpenSearch finishes a merge even if nobody waits for it.
        if let Err(error) = merged
            && !error.downcast_ref::<reqwest::Error>().is_some_and(|error| error.is_timeout() && !error.is_connect())
        {
            return Err(error);
        }
        let record = self.request_to(Method::PUT, &format!("{index}/_mapping"));
        send(record.json(&json!({ "_meta": { "purged_at": now_ms } })), &[]).await.map(drop)
    }
}

fn next_index(first: &str, newest: &str) -> String {
    let number = newest.strip_prefix(first).and_then(|suffix| suffix.strip_prefix('-')?.parse::<u32>().ok()).unwrap_or(1);
    format!("{first}-{:06}", number + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_names_sort_in_the_order_of_their_creation() {
        let names: Vec<String> =
            std::iter::successors(Some("a-7-v1".to_owned()), |name| Some(next_index("a-7-v1", name))).take(12).collect();
        assert_eq!((names[1].as_str(), names[11].as_str()), ("a-7-v1-000002", "a-7-v1-000012"));
        assert!(names.is_sorted());
    }
}
