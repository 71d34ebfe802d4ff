//! Message search settings.

use std::time::Duration;

use features::search::IndexPolicy;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Message search. A single node has a built-in index; a cluster needs OpenSearch to search more than recent history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Search {
    /// Whether to keep an index. Without one, searches scan recent history.
    pub index: bool,
    /// How long the built-in index holds new messages in memory before writing them. They are searchable meanwhile.
    pub commit_ms: u32,
    /// OpenSearch URL, such as `https://search.internal:9200`. For a private CA, set `outbound.ca_file`.
    pub opensearch_url: String,
    /// OpenSearch index alias. Each Hubbub installation needs its own.
    pub opensearch_index: String,
    /// OpenSearch username for basic authentication.
    pub opensearch_username: String,
    /// OpenSearch password. Prefer `HUBBUB_SEARCH_OPENSEARCH_PASSWORD_FILE`.
    pub opensearch_password: String,
    /// Primary shards of each new OpenSearch index. 0 leaves the number to an index template.
    pub opensearch_shards: u32,
    /// A new OpenSearch index is started when the newest holds this many messages.
    pub opensearch_rollover_documents: u64,
    /// How often each OpenSearch index is merged to remove the words of deleted messages from its files. 0: never.
    pub opensearch_purge_interval_s: u64,
}

impl Default for Search {
    fn default() -> Self {
        let policy = IndexPolicy::default();
        Self {
            index: true,
            commit_ms: 15_000,
            opensearch_url: String::new(),
            opensearch_index: "hubbub".into(),
            opensearch_username: String::new(),
            opensearch_password: String::new(),
            opensearch_shards: policy.shards,
            opensearch_rollover_documents: policy.rollover_documents,
            opensearch_purge_interval_s: policy.purge_interval.as_secs(),
        }
    }
}

impl Search {
    pub fn index_policy(&self) -> IndexPolicy {
        let purge_interval = Duration::from_secs(self.opensearch_purge_interval_s);
        IndexPolicy { shards: self.opensearch_shards, rollover_documents: self.opensearch_rollover_documents, purge_interval }
    }

    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        if self.opensearch_url.is_empty() {
            return Ok(());
        }
        let url = url::Url::parse(&self.opensearch_url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or(("search.opensearch_url", "expected a URL such as \"https://search.internal:9200\""))?;
        if url.password().is_some() {
            return Err(("search.opensearch_url", "the URL must not contain a password; use search.opensearch_password"));
        }
        if self.opensearch_shards > 1_024 {
            return Err(("search.opensearch_shards", "must be at most 1024"));
        }
        if self.opensearch_rollover_documents == 0 {
            return Err(("search.opensearch_rollover_documents", "must be at least 1"));
        }
        let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
        if !self.opensearch_index.starts_with(is_plain) || !self.opensearch_index.chars().all(|c| is_plain(c) || "-_.".contains(c)) {
            return Err(("search.opensearch_index", "must start with a–z or a digit, and may also contain '-', '_' and '.'"));
        }
        Ok(())
    }
}
