//! Fetches the profile pictures of the accounts that imports created.

use futures_util::StreamExt;
use futures_util::future::join_all;
use schema::UserId;
use schema::error::RequestError;
use tokio_util::io::ReaderStream;

use super::download::{download, scratch_failed, unusable};
use super::run::Run;
use crate::transfer::context::Context;
use crate::transfer::model::File;
use crate::transfer::report::Options;

const AT_ONCE: usize = 4;

/// `pictures` are author keys and URLs. A failure is reported, and a rerun tries again.
pub(crate) async fn fetch_all(run: &mut Run<'_>, pictures: Vec<(String, String)>) {
    let mut wanted = Vec::new();
    for (key, url) in pictures {
        wanted.extend(run.authors.own_account(&key).map(|user| (user, key, url)));
    }
    for chunk in wanted.chunks(AT_ONCE) {
        let mut fetches = Vec::new();
        for (user, _, url) in chunk {
            fetches.push(fetch(run.cx, run.options, *user, url));
        }
        let results = join_all(fetches).await;
        for (result, (_, key, _)) in results.into_iter().zip(chunk) {
            match result {
                Ok(is_added) => run.report.files += u64::from(is_added),
                Err(error) => run.report.skip(&format!("profile picture: {error}"), run.authors.display(key)),
            }
        }
    }
}

/// Returns whether the picture was added.
async fn fetch(cx: &Context, options: &Options, user: UserId, url: &str) -> Result<bool, RequestError> {
    if cx.files.has_had_picture(user).await? {
        return Ok(false);
    }
    if !options.fetch_files {
        return Err(unusable("only linked, and fetching is off"));
    }
    cx.files.require_storage().await?;
    if options.dry_run {
        return Ok(true);
    }
    let content = download(cx, url, &File::default()).await?;
    let length = content.metadata().await.map_err(scratch_failed)?.len();
    cx.files.set_first_picture(user, length, ReaderStream::new(content).boxed()).await
}
