//! Downloads a linked file and checks it against what the export declares.

use std::time::Duration;

use schema::ErrorCode;
use schema::error::RequestError;
use schema::timing::Backoff;
use tokio::io::{AsyncSeekExt, AsyncWriteExt};

use crate::transfer::context::Context;
use crate::transfer::model::File;

const TIMEOUT: Duration = Duration::from_secs(600);
const RETRIES: u32 = 2;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(1)).with_factor(4);
const RETRY_AFTER_MAX_S: u64 = 60;
const SNIFF_BYTES: usize = 1024;

pub async fn download(cx: &Context, url: &str, declared: &File) -> Result<tokio::fs::File, RequestError> {
    let mut response = request(cx, url).await?;
    let mut file = tokio::fs::File::from(tempfile::tempfile_in(&cx.scratch_dir).map_err(scratch_failed)?);
    let mut start = Vec::<u8>::new();
    let mut length = 0;
    while let Some(chunk) = response.chunk().await.map_err(|_| unusable("the download was interrupted"))? {
        length += chunk.len() as u64;
        if length > cx.files.file_bytes_max() {
            return Err(unusable("larger than files.file_bytes_max"));
        }
        start.extend(chunk.iter().take(SNIFF_BYTES - start.len()));
        file.write_all(&chunk).await.map_err(scratch_failed)?;
    }
    check(declared, &start, length).map_err(unusable)?;
    file.flush().await.map_err(scratch_failed)?;
    file.rewind().await.map_err(scratch_failed)?;
    Ok(file)
}

async fn request(cx: &Context, url: &str) -> Result<reqwest::Response, RequestError> {
    let mut delays = BACKOFF.delays(RETRIES);
    loop {
        let response = cx.outbound.get_with_timeout(url, TIMEOUT).await.map_err(|error| unusable(&error.message))?;
        let Some(delay) = delays.next().filter(|_| response.status().is_server_error() || response.status() == 429) else {
            return response.error_for_status().map_err(|error| unusable(&crate::outbound::describe(&error)));
        };
        let asked = response.headers().get("retry-after").and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        tokio::time::sleep(asked.map_or(delay, |seconds| Duration::from_secs(seconds.min(RETRY_AFTER_MAX_S)))).await;
    }
}

/// Judges by content, because file hosts often send a generic content type.
fn check(declared: &File, start: &[u8], length: u64) -> Result<(), &'static str> {
    let kind = declared.content_type.as_str();
    let text = encoding_rs::UTF_8.decode(start).0.to_ascii_lowercase();
    let is_page = ["<!doctype html", "<html"].iter().any(|tag| text.trim_start().starts_with(tag));
    let may_be_page = declared.size == Some(length) || kind.contains("html") || declared.name.to_ascii_lowercase().contains(".htm");
    let is_media = ["image/png", "image/jpeg", "image/gif", "image/webp", "video/mp4", "application/zip"].contains(&kind);
    let is_text = start.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace());
    if is_page && !may_be_page {
        Err("the host sent a web page, probably to ask for a sign-in")
    } else if declared.size.is_some_and(|size| size != length) {
        Err("the download's size differs from the export's")
    } else if is_media && is_text || kind == "application/pdf" && !text.contains("%pdf") {
        Err("the download's type differs from the export's")
    } else {
        Ok(())
    }
}

pub fn unusable(reason: &str) -> RequestError {
    RequestError::new(ErrorCode::BadRequest, reason)
}

pub(crate) fn scratch_failed(error: std::io::Error) -> RequestError {
    RequestError::new(ErrorCode::Unavailable, format!("cannot write a temporary file: {error}"))
}
