//! Fetches a page and its image within time and size limits. Compressed responses are neither requested nor inflated.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use media::picture::{self, Fit};
use reqwest::{Response, header};
use schema::ErrorCode;
use schema::rest::LinkPreview;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::Error;
use crate::outbound::{Outbound, read_limited};

/// For the page, and again for its image.
const TIMEOUT: Duration = Duration::from_secs(5);
const PAGE_BYTES_MAX: usize = 1 << 20;
const IMAGE_BYTES_MAX: usize = 5 << 20;
const THUMBNAIL_PIXELS: u32 = 160;

/// One image is decoded at a time, which bounds memory.
static DECODER: Semaphore = Semaphore::const_new(1);

pub async fn preview(outbound: &Outbound, url: &str) -> Result<LinkPreview, Error> {
    let mut preview = timeout(TIMEOUT, page(outbound, url)).await.map_err(|_| no_preview("the site did not answer within 5 s"))??;
    if let Some(image_url) = preview.image.take() {
        preview.image = timeout(TIMEOUT, thumbnail(outbound, &image_url)).await.ok().flatten();
    }
    if preview.title.is_empty() && preview.image.is_none() {
        return Err(no_preview("the link has no title or image"));
    }
    Ok(preview)
}

/// In the result, `image` is still the remote URL.
async fn page(outbound: &Outbound, url: &str) -> Result<LinkPreview, Error> {
    let response = outbound.get_following(url).await?;
    if !response.status().is_success() {
        return Err(no_preview(format!("the site answered {}", response.status())));
    }
    let content_type = response.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let (content_type, base) = (content_type.unwrap_or_default().to_ascii_lowercase(), response.url().clone());
    if !content_type.contains("html") {
        let image = content_type.starts_with("image/").then(|| base.into());
        return Ok(LinkPreview { title: String::new(), description: String::new(), image });
    }
    let html = read_start(response).await;
    let summary = spawn_blocking(move || media::html::summarize(&html, &content_type)).await.map_err(|_| ErrorCode::Internal)?;
    let image = summary.image.and_then(|image| base.join(&image).ok()).map(String::from);
    Ok(LinkPreview { title: summary.title, description: summary.description, image })
}

async fn read_start(mut response: Response) -> Vec<u8> {
    let mut start = Vec::new();
    while start.len() < PAGE_BYTES_MAX
        && let Ok(Some(chunk)) = response.chunk().await
    {
        start.extend_from_slice(&chunk);
    }
    start
}

async fn thumbnail(outbound: &Outbound, url: &str) -> Option<String> {
    let response = outbound.get_following(url).await.ok()?.error_for_status().ok()?;
    let bytes = read_limited(response, IMAGE_BYTES_MAX).await.ok()?;
    let permit = DECODER.acquire().await.ok()?;
    let decode = move || {
        let _permit = permit;
        picture::process(bytes.into(), Fit::Square(THUMBNAIL_PIXELS)).ok()??.preview
    };
    let thumbnail = spawn_blocking(decode).await.ok()??;
    Some(format!("data:{};base64,{}", thumbnail.content_type, STANDARD.encode(thumbnail.bytes)))
}

fn no_preview(reason: impl Into<String>) -> Error {
    Error::new(ErrorCode::NotFound, reason)
}
