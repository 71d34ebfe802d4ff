//! Starts search, threads and saved messages.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use features::feed;
use features::search::{OpenSearchConfig, Search, index_dir};
use features::threads::Threads;
use futures_util::FutureExt;
use schema::rest::SearchBackend;

use super::context::Wiring;

pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<(Search, Threads)> {
    let search = configured(cx);
    let directory = index_dir(&cx.config.node.data_dir);
    // An index that nothing maintains would keep the words of erased messages.
    if search.backend() != SearchBackend::Embedded && directory.exists() {
        tokio::fs::remove_dir_all(directory).await.context("cannot remove the unused search index")?;
    }
    if search.backend() == SearchBackend::Scan {
        let remedy = if cx.config.search.index { "set search.opensearch_url" } else { "search.index is false" };
        cx.health.add_limitation("search", &format!("without an index, only recent messages are found; {remedy}"));
    }
    cx.health.note_while("search", search.health_check());
    cx.tasks.spawn(search.clone().run().boxed());
    cx.personal_data.push(Arc::new(search.clone()));

    let threads = Threads::new(cx.host.clone());
    cx.tasks.spawn(feed::run(cx.host.clone(), threads.clone(), feed::Limits::default()).boxed());
    cx.personal_data.push(Arc::new(threads.clone()));
    Ok((search, threads))
}

fn configured(cx: &Wiring<'_>) -> Search {
    let config = cx.config.search.clone();
    let host = cx.host.clone();
    if !config.index || (!cx.config.cluster.listen.is_empty() && config.opensearch_url.is_empty()) {
        return Search::without_index(host);
    }
    if config.opensearch_url.is_empty() {
        return Search::embedded(host, &cx.config.node.data_dir, cx.data_key("search"), Duration::from_millis(config.commit_ms.into()));
    }
    Search::opensearch_with_policy(host, cx.outbound.trusted().clone(), opensearch_config(&config), config.index_policy())
}

pub(crate) fn opensearch_config(config: &hubbub_config::Search) -> OpenSearchConfig {
    OpenSearchConfig {
        url: config.opensearch_url.clone(),
        index: config.opensearch_index.clone(),
        username: config.opensearch_username.clone(),
        password: config.opensearch_password.clone(),
    }
}
