//! Serving the web client's files and the API documents.

use crate::support::api::TestApi;

#[tokio::test]
async fn hashed_files_are_immutable_and_others_are_revalidated() {
    let server = TestApi::new().await;
    let index = server.request("GET", "/", &[], None).await;
    assert_eq!((index.status, index.header("cache-control")), (200, Some("no-cache")));
    let tag = index.head.lines().find_map(|line| line.strip_prefix("etag: ")).unwrap().to_owned();
    assert_eq!(server.request("GET", "/", &[("if-none-match", &tag)], None).await.status, 304);
    let script = server.request("GET", "/assets/app-1a2b.js", &[], None).await;
    assert_eq!(script.header("content-type"), Some("text/javascript; charset=utf-8"));
    assert!(script.header("cache-control").unwrap().contains("immutable"));
}

#[tokio::test]
async fn a_client_route_gets_the_index_and_a_missing_file_does_not() {
    let server = TestApi::new().await;
    assert!(server.request("GET", "/room/42", &[], None).await.body.contains("<title>Hubbub</title>"));
    assert_eq!(server.request("GET", "/assets/gone.js", &[], None).await.code(), "not_found");
    assert_eq!(server.request("POST", "/room/42", &[], None).await.code(), "not_found");
}

#[tokio::test]
async fn no_path_leads_out_of_the_clients_directory() {
    let server = TestApi::new().await;
    for path in
        ["/../Cargo.toml", "/..%2f..%2fetc%2fpasswd", "/%2e%2e/%2e%2e/etc/passwd", "/.env", "/assets/..%5c..%5cx", "//etc/passwd", "/%00"]
    {
        let response = server.request("GET", path, &[], None).await;
        assert_eq!(response.code(), "not_found", "{path}: {response:?}");
    }
}

#[tokio::test]
async fn the_node_serves_its_api_documents() {
    let server = TestApi::new().await;
    assert_eq!(server.request("GET", "/openapi.json", &[], None).await.json()["openapi"].as_str().map(|v| &v[..3]), Some("3.1"));
    assert_eq!(server.request("GET", "/asyncapi.json", &[], None).await.json()["asyncapi"].as_str().map(|v| &v[..1]), Some("3"));
    let page = server.request("GET", "/docs", &[], None).await;
    let links: Vec<&str> = page.body.split(['"', '\'']).filter(|link| link.ends_with(".js") || link.ends_with(".css")).collect();
    assert!(links.len() >= 2, "{page:?}");
    for link in links {
        let response = server.request("GET", &format!("/{link}"), &[], None).await;
        assert_eq!(response.status, 200, "{link}");
    }
}

/// Keeps the OpenAPI document and the router in step.
#[tokio::test]
async fn every_documented_route_exists() {
    let server = TestApi::new().await;
    let document = server.request("GET", "/openapi.json", &[], None).await.json();
    let id = uuid::Uuid::now_v7().to_string();
    for (path, methods) in document["paths"].as_object().unwrap() {
        let url = path.split('/').map(|part| if part.starts_with('{') { id.as_str() } else { part }).collect::<Vec<_>>().join("/");
        for (method, _) in methods.as_object().unwrap().iter().filter(|(_, route)| route.get("responses").is_some()) {
            let response = server.request(&method.to_uppercase(), &url, &[], None).await;
            assert!(response.status != 405 && !response.body.contains("no such route"), "{method} {path}: {response:?}");
        }
    }
}
