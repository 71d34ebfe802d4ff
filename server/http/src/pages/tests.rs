//! Tests of client serving, with a small embedded bundle in place of the real one.

use std::io::Read;

use axum::body::{Body, to_bytes};
use axum::http::response::Parts;

use super::embedded::Asset;
use super::*;

const BUNDLE: Embedded = Embedded(&[
    Asset { path: "index.html", bytes: b"<base href=\"/\" />", modified_s: 1 },
    Asset { path: "sw.js", bytes: b"worker", modified_s: 1 },
    Asset { path: "assets/app.js", bytes: b"plain", modified_s: 1 },
    Asset { path: "assets/app.js.br", bytes: b"br", modified_s: 1 },
    Asset { path: "assets/app.js.gz", bytes: b"gzip", modified_s: 1 },
]);
const EMBEDDED: Pages = Pages::Embedded(BUNDLE);

async fn get(pages: &Pages, path: &str, headers: &[(&str, &str)]) -> (Parts, String) {
    let request = headers.iter().fold(Request::builder().uri(path), |request, (name, value)| request.header(*name, *value));
    let (parts, body) = pages.respond(request.body(Body::empty()).unwrap()).await.into_parts();
    (parts, String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().to_vec()).unwrap())
}

#[tokio::test]
async fn embedded_files_use_the_encoding_that_the_browser_accepts() {
    for (accepted, expected) in [("gzip, br", "br"), ("gzip, br;q=0", "gzip"), ("identity", "plain")] {
        let (parts, body) = get(&EMBEDDED, "/assets/app.js", &[("accept-encoding", accepted)]).await;
        assert_eq!(body, expected);
        assert_eq!(parts.headers.get("content-encoding").map_or("plain", |value| value.to_str().unwrap()), expected);
        assert_eq!(parts.headers["cache-control"], "public, max-age=31536000, immutable");
    }
    assert_eq!(get(&EMBEDDED, "/assets/missing.js", &[]).await.0.status, 404);
}

#[tokio::test]
async fn a_file_embedded_only_as_gzip_is_served_to_clients_that_accept_no_compression() {
    let mut gzip = Vec::new();
    flate2::read::GzEncoder::new(&b"the original"[..], flate2::Compression::best()).read_to_end(&mut gzip).unwrap();
    let pages = Pages::Embedded(Embedded(vec![Asset { path: "app.js.gz", bytes: gzip.leak(), modified_s: 1 }].leak()));
    assert_eq!(get(&pages, "/app.js", &[]).await.1, "the original");
    assert_eq!(get(&pages, "/app.js", &[("range", "bytes=4-")]).await.1, "original");
    let head = pages.respond(Request::head("/app.js").body(Body::empty()).unwrap()).await;
    assert_eq!(head.headers()["content-length"], "12");
}

#[tokio::test]
async fn unhashed_files_are_revalidated() {
    for path in ["/", "/sw.js"] {
        let (parts, _) = get(&EMBEDDED, path, &[]).await;
        assert_eq!(parts.headers["cache-control"], "no-cache");
        assert_eq!(get(&EMBEDDED, path, &[("if-none-match", parts.headers["etag"].to_str().unwrap())]).await.0.status, 304);
    }
}

#[tokio::test]
async fn the_forwarded_prefix_becomes_a_same_origin_base_url() {
    for (prefix, base) in [("", "/"), ("/chat", "/chat/"), ("team/chat/", "/team/chat/"), ("//example.org", "/example.org/")] {
        for path in ["/", "/index.html", "/room/42"] {
            assert_eq!(get(&EMBEDDED, path, &[("x-forwarded-prefix", prefix)]).await.1, format!("<base href=\"{base}\" />"));
        }
    }
    for prefix in ["/\"><b>", "https://example.org", "/\\example.org", "/a b"] {
        assert_eq!(get(&EMBEDDED, "/", &[("x-forwarded-prefix", prefix)]).await.0.status, 400, "{prefix}");
    }
}

#[tokio::test]
async fn web_dir_overrides_the_embedded_client_if_it_holds_one() {
    let directory = tempfile::tempdir().unwrap();
    let select = || Pages::select(Some(directory.path().to_owned()), BUNDLE);
    assert_eq!(get(&select(), "/sw.js", &[]).await.1, "worker");
    std::fs::write(directory.path().join(INDEX), "custom").unwrap();
    assert_eq!(get(&select(), "/", &[]).await.1, "custom");
    assert_eq!(get(&select(), "/sw.js", &[]).await.0.status, 404);
}

#[test]
fn a_path_cannot_lead_out_of_the_directory_or_to_a_hidden_file() {
    for path in [
        "/../secret",
        "/a/../../b",
        "/%2e%2e/secret",
        "/..%2fsecret",
        "//etc/passwd",
        "/%2fetc/passwd",
        "/.env",
        "/a/.git/config",
        "/a\\..\\b",
        "/%00",
        "/%",
        "/%zz",
        "/%ff",
        "nothing",
    ] {
        assert_eq!(safe_relative_path(path), None, "{path}");
    }
    assert_eq!(safe_relative_path("/"), Some(PathBuf::new()));
    assert_eq!(safe_relative_path("/assets/a%20b.js"), Some("assets/a b.js".into()));
}
