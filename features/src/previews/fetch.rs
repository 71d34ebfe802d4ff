//! Fetches a page and its image within time and size limits.

use std::io::Read;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use flate2::read::{GzDecoder, ZlibDecoder};
use media::html::{self, Referrals, Summary};
use media::picture::{self, Fit};
use reqwest::{Response, header};
use schema::ErrorCode;
use schema::error::RequestError;
use schema::rest::LinkPreview;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use url::Url;

use crate::outbound::{Outbound, read_limited};

/// For the page, and again for its image.
const TIMEOUT: Duration = Duration::from_secs(5);
const PAGE_BYTES_MAX: usize = 1 << 20;
const IMAGE_BYTES_MAX: usize = 5 << 20;
const REFRESHES_MAX: usize = 2;
const PAGE_TYPES: &str = "text/html, application/xhtml+xml, */*;q=0.8";
const THUMBNAIL_PIXELS: u32 = 160;

/// One image is decoded at a time, which bounds memory.
static DECODER: Semaphore = Semaphore::const_new(1);

/// Also returns whether the preview is final: its image has not failed for a temporary reason.
pub async fn preview(outbound: &Outbound, url: &str) -> Result<(LinkPreview, bool), RequestError> {
    let mut preview = timeout(TIMEOUT, page(outbound, url)).await.map_err(|_| no_preview("the site did not answer within 5 s"))??;
    let mut is_final = true;
    if let Some(image_url) = preview.image.take() {
        match timeout(TIMEOUT, thumbnail(outbound, &image_url)).await {
            Ok(Ok(image)) => preview.image = image,
            Ok(Err(error)) => is_final = !error.code.is_temporary(),
            Err(_) => is_final = false,
        }
    }
    if preview.title.is_empty() && preview.image.is_none() {
        return Err(no_preview("the link has no title or image"));
    }
    Ok((preview, is_final))
}

/// In the result, `image` is still the remote URL.
async fn page(outbound: &Outbound, url: &str) -> Result<LinkPreview, RequestError> {
    if let Some(endpoint) = known_oembed_endpoint(&outbound.parse(url)?)
        && let Some(preview) = oembed(outbound, &endpoint).await
    {
        return Ok(preview);
    }
    let (mut base, mut summary, mut referrals) = load(outbound, url).await?;
    for _ in 0..REFRESHES_MAX {
        let Some(next) = referrals.refresh.take().and_then(|target| base.join(&target).ok()) else { break };
        let Ok(loaded) = load(outbound, next.as_str()).await else { break };
        (base, summary, referrals) = loaded;
    }
    if let Some(endpoint) = referrals.oembed.and_then(|endpoint| base.join(&endpoint).ok())
        && let Some(preview) = oembed(outbound, &endpoint).await
    {
        return Ok(preview);
    }
    Ok(resolved(summary, &base))
}

async fn load(outbound: &Outbound, url: &str) -> Result<(Url, Summary, Referrals), RequestError> {
    let (url, response) = outbound.follow(url, PAGE_TYPES, TIMEOUT).await?;
    if !response.status().is_success() {
        return Err(no_preview(format!("the site answered {}", response.status())));
    }
    let content_type = lowercase_header(&response, header::CONTENT_TYPE);
    if !content_type.contains("html") {
        let summary = Summary::new(None, None, content_type.starts_with("image/").then_some(url.as_str()));
        return Ok((url, summary, Referrals::default()));
    }
    let (summary, referrals) = parse_start(response, move |page| html::inspect(page, &content_type)).await?;
    Ok((url, summary, referrals))
}

/// YouTube gives servers a consent page or a bot check in place of the video's page.
fn known_oembed_endpoint(url: &Url) -> Option<Url> {
    url.domain().filter(|host| matches!(*host, "youtu.be" | "youtube.com") || host.ends_with(".youtube.com"))?;
    Url::parse_with_params("https://www.youtube.com/oembed", [("format", "json"), ("url", url.as_str())]).ok()
}

/// Uses the texts and the thumbnail, and never the provider's HTML.
async fn oembed(outbound: &Outbound, endpoint: &Url) -> Option<LinkPreview> {
    let (base, response) = outbound.follow(endpoint.as_str(), "application/json", TIMEOUT / 2).await.ok()?;
    let json = parse_start(response.error_for_status().ok()?, |body| serde_json::from_slice::<serde_json::Value>(body)).await.ok()?.ok()?;
    let summary = Summary::new(json["title"].as_str(), json["author_name"].as_str(), json["thumbnail_url"].as_str());
    (!summary.title.is_empty()).then(|| resolved(summary, &base))
}

fn resolved(Summary { title, description, image }: Summary, base: &Url) -> LinkPreview {
    LinkPreview { title, description, image: image.and_then(|image| base.join(&image).ok()).map(String::from) }
}

fn lowercase_header(response: &Response, name: header::HeaderName) -> String {
    response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_ascii_lowercase()
}

/// Compression is not requested, but some sites store their pages compressed. The size limit also applies after inflating.
async fn parse_start<T: Send + 'static>(mut response: Response, parse: impl FnOnce(&[u8]) -> T + Send + 'static) -> Result<T, ErrorCode> {
    let encoding = lowercase_header(&response, header::CONTENT_ENCODING);
    let mut start = Vec::new();
    while start.len() < PAGE_BYTES_MAX
        && let Ok(Some(chunk)) = response.chunk().await
    {
        start.extend_from_slice(&chunk);
    }
    let parse = move || {
        let decoder: Box<dyn Read> = match encoding.as_str() {
            "gzip" | "x-gzip" => Box::new(GzDecoder::new(&start[..])),
            "deflate" => Box::new(ZlibDecoder::new(&start[..])),
            _ => return parse(&start),
        };
        let mut inflated = Vec::new();
        // The input may be cut off, and what precedes the error is still usable.
        let _ = decoder.take(PAGE_BYTES_MAX as u64).read_to_end(&mut inflated);
        parse(&inflated)
    };
    spawn_blocking(parse).await.map_err(|_| ErrorCode::Internal)
}

async fn thumbnail(outbound: &Outbound, url: &str) -> Result<Option<String>, RequestError> {
    let response = outbound.get_following(url).await?;
    match response.status().as_u16() {
        200..=299 => Ok(encode_thumbnail(read_limited(response, IMAGE_BYTES_MAX).await?).await),
        408 | 429 | 500.. => Err(ErrorCode::Unavailable.into()),
        _ => Ok(None),
    }
}

async fn encode_thumbnail(bytes: Bytes) -> Option<String> {
    let permit = DECODER.acquire().await.ok()?;
    let decode = move || {
        let _permit = permit;
        picture::process(bytes.into(), Fit::Square(THUMBNAIL_PIXELS)).ok()??.preview
    };
    let thumbnail = spawn_blocking(decode).await.ok()??;
    Some(format!("data:{};base64,{}", thumbnail.content_type, STANDARD.encode(thumbnail.bytes)))
}

fn no_preview(reason: impl Into<String>) -> RequestError {
    RequestError::new(ErrorCode::NotFound, reason)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;
    use crate::outbound::Policy;

    /// The URL of a page whose image has this response.
    fn site(image: &'static str) -> String {
        const PAGE: &str = concat!(
            "HTTP/1.1 200 OK\r\ncontent-type: text/html\r\nconnection: close\r\n\r\n",
            r#"<title>Notes</title><meta property="og:image" content="/cover.png">"#
        );
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for response in [PAGE, image] {
                let (mut socket, _) = listener.accept().unwrap();
                BufReader::new(&socket).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
                socket.write_all(response.as_bytes()).unwrap();
            }
        });
        url
    }

    #[tokio::test]
    async fn a_preview_is_final_unless_its_image_failed_for_a_temporary_reason() {
        let outbound = Outbound::new(Policy { public: false, networks: vec!["127.0.0.1/32".parse().unwrap()] }, &[]).unwrap();
        for (image, expected) in [
            ("HTTP/1.1 404 Not Found\r\n\r\n", true),
            ("HTTP/1.1 200 OK\r\n\r\nnot an image", true),
            ("HTTP/1.1 429 Too Many Requests\r\n\r\n", false),
            ("HTTP/1.1 503 Service Unavailable\r\n\r\n", false),
            ("HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\ncut off", false),
            ("", false),
        ] {
            let (card, is_final) = preview(&outbound, &site(image)).await.unwrap();
            assert_eq!((&*card.title, card.image, is_final), ("Notes", None, expected), "{image}");
        }
    }
}
