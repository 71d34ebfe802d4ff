//! Browser behaviour: cookies, origins, security headers and cross-site requests.

use serde_json::json;
use uuid::Uuid;

use crate::support::api::TestApi;
use crate::support::auth::PASSWORD;

/// Signs up as the web client does, and returns the cookie and the access token.
async fn browser_sign_up(server: &TestApi, name: &str) -> (String, String) {
    let body = json!({ "name": name, "password": PASSWORD, "device": Uuid::now_v7() });
    let response = server.request("POST", "/v1/auth/signup", &[("origin", &server.origin())], Some(&body)).await;
    assert_eq!(response.status, 200, "{response:?}");
    assert!(response.json().get("refresh").is_none(), "a script must not see it");
    let cookie = response.header("set-cookie").unwrap();
    assert!(cookie.contains("; httponly; samesite=strict") && cookie.contains("path=/") && !cookie.contains("secure"), "{cookie}");
    (response.cookie.clone().unwrap(), response.json()["access"].as_str().unwrap().to_owned())
}

#[tokio::test]
async fn the_refresh_cookie_is_unusable_by_scripts_and_other_sites() {
    let server = TestApi::new().await;
    let (cookie, _) = browser_sign_up(&server, "ada").await;
    for origin in [None, Some("null"), Some("https://evil.example"), Some("http://127.0.0.1"), Some("https://pages.example")] {
        let mut headers = vec![("cookie", cookie.as_str())];
        headers.extend(origin.map(|origin| ("origin", origin)));
        for path in ["/v1/auth/refresh", "/v1/auth/logout"] {
            let response = server.request("POST", path, &headers, None).await;
            // The configured origin may use the API, but a browser does not send this cookie from it.
            match origin {
                Some("https://pages.example") => assert!(response.json().get("refresh").is_none()),
                _ => assert_eq!(response.code(), "forbidden", "{origin:?}"),
            }
        }
    }
}

#[tokio::test]
async fn a_wildcard_origin_can_use_tokens_but_not_the_cookie() {
    for wildcard in ["https://*.shop.example", "*"] {
        let server = TestApi::with(|_, http| http.origins = vec![wildcard.to_owned()]).await;
        let (cookie, access) = browser_sign_up(&server, "ada").await;
        let page = ("origin", "https://acorn.shop.example");
        let me = server.request("GET", "/v1/me", &[page, ("authorization", &format!("Bearer {access}"))], None).await;
        assert_eq!((me.status, me.header("access-control-allow-origin")), (200, Some(page.1)));
        assert!(me.header("access-control-allow-credentials").is_none());

        for path in ["/v1/auth/refresh", "/v1/auth/logout"] {
            let response = server.request("POST", path, &[page, ("cookie", &cookie)], None).await;
            assert_eq!(response.code(), "forbidden", "{path} with {wildcard}");
        }
        let body = json!({ "name": "ada", "password": PASSWORD, "device": Uuid::now_v7() });
        let signed_in = server.request("POST", "/v1/auth/login", &[page], Some(&body)).await;
        assert_eq!((signed_in.status, signed_in.header("set-cookie")), (200, None));
        let body = json!({ "refresh": signed_in.json()["refresh"] });
        let signed_out = server.request("POST", "/v1/auth/logout", &[page, ("cookie", &cookie)], Some(&body)).await;
        assert_eq!((signed_out.status, signed_out.header("set-cookie")), (204, None));

        let own = server.request("POST", "/v1/auth/refresh", &[("origin", &server.origin()), ("cookie", &cookie)], None).await;
        assert_eq!(own.status, 200, "{own:?}");
    }
}

#[tokio::test]
async fn a_cookie_refresh_returns_a_cookie_even_to_a_native_client() {
    let server = TestApi::new().await;
    let (cookie, _) = browser_sign_up(&server, "ada").await;
    let origin = server.origin();
    let headers = [("cookie", cookie.as_str()), ("origin", origin.as_str()), ("hubbub-client", "native")];
    let response = server.request("POST", "/v1/auth/refresh", &headers, Some(&json!({}))).await;
    assert_eq!(response.status, 200, "{response:?}");
    assert!(response.json().get("refresh").is_none());
    assert_ne!(response.cookie, Some(cookie.clone()));

    let again = server.request("POST", "/v1/auth/refresh", &headers, Some(&json!({}))).await;
    assert_eq!(again.code(), "login_revoked");
    assert_eq!(again.header("set-cookie"), None, "the browser must be able to learn of a later removal");
}

#[tokio::test]
async fn behind_tls_the_cookie_is_bound_to_the_host() {
    let server = TestApi::with(|_, http| http.trusted_proxies.networks = vec!["127.0.0.1/32".parse().unwrap()]).await;
    let body = json!({ "name": "ada", "password": PASSWORD, "device": Uuid::now_v7() });
    let headers = [("x-forwarded-proto", "https"), ("x-forwarded-for", "203.0.113.9")];
    let response = server.request("POST", "/v1/auth/signup", &headers, Some(&body)).await;
    let cookie = response.header("set-cookie").unwrap();
    assert!(cookie.starts_with("__host-hubbub_refresh=hr_") && cookie.ends_with("; secure"), "{cookie}");
    assert!(response.header("strict-transport-security").is_some());

    let access = response.json()["access"].as_str().unwrap().to_owned();
    let devices = server.request("GET", "/v1/devices", &[("authorization", &format!("Bearer {access}"))], None).await;
    assert_eq!(devices.json()["devices"][0]["address"], "203.0.113.9");
}

#[tokio::test]
async fn cors_and_connect_src_allow_only_the_configured_nodes() {
    let nodes = ["https://a.example", "http://127.0.0.1:8081"].map(String::from);
    let server = TestApi::with(|_, http| http.nodes = nodes.to_vec()).await;
    let response = server.request("GET", "/", &[], None).await;
    let policy = response.header("content-security-policy").unwrap();
    let connect_src = policy.split(';').find_map(|part| part.trim().strip_prefix("connect-src ")).unwrap();
    assert_eq!(connect_src, "'self' https://a.example wss://a.example http://127.0.0.1:8081 ws://127.0.0.1:8081");
    for (origin, status) in [("https://a.example", 204), ("http://127.0.0.1:8081", 204), ("https://evil.example", 403)] {
        let response = server.request("OPTIONS", "/v1/me", &[("origin", origin), ("access-control-request-method", "GET")], None).await;
        assert_eq!(response.status, status, "{origin}");
    }
    let alone = TestApi::with(|_, _| ()).await.request("GET", "/", &[], None).await;
    assert!(alone.header("content-security-policy").unwrap().contains("connect-src 'self';"));
}

#[tokio::test]
async fn a_page_of_another_origin_cannot_use_the_api() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let token = format!("Bearer {}", ada.access);
    let own = server.origin();
    for origin in [
        "null",
        "https://evil.example",
        "http://127.0.0.1",
        "https://xpages.example",
        "https://pages.example.evil.com",
        &format!("{own}.evil.com"),
    ] {
        let response = server.request("GET", "/v1/me", &[("authorization", &token), ("origin", origin)], None).await;
        assert_eq!(response.code(), "forbidden", "{origin}");
        assert!(response.header("access-control-allow-origin").is_none());
    }
    for origin in [own.as_str(), "https://pages.example"] {
        let response = server.request("GET", "/v1/me", &[("authorization", &token), ("origin", origin)], None).await;
        assert_eq!(response.status, 200, "{origin}");
    }
    let preflight =
        server.request("OPTIONS", "/v1/me", &[("origin", "https://pages.example"), ("access-control-request-method", "PATCH")], None).await;
    assert_eq!((preflight.status, preflight.header("access-control-allow-origin")), (204, Some("https://pages.example")));
    assert!(preflight.header("access-control-allow-credentials").is_none());
}

#[tokio::test]
async fn every_response_has_the_security_headers() {
    let server = TestApi::new().await;
    for path in ["/", "/v1/me", "/docs", "/assets/app-1a2b.js", "/missing.png"] {
        let response = server.request("GET", path, &[], None).await;
        let policy = response.header("content-security-policy").unwrap();
        assert!(policy.contains("default-src 'self'") && policy.contains("frame-ancestors 'none'"), "{policy}");
        assert!(policy.contains("script-src 'self' 'wasm-unsafe-eval';"), "{policy}");
        assert_eq!(response.header("x-content-type-options"), Some("nosniff"));
        assert!(response.header("x-request-id").is_some(), "{path}");
    }
    assert_eq!(server.request("GET", "/v1/me", &[], None).await.header("cache-control"), Some("private, no-store"));
}

#[tokio::test]
async fn a_token_is_accepted_only_as_a_bearer_header() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    assert_eq!(server.request("GET", &format!("/v1/me?access_token={}", ada.access), &[], None).await.code(), "unauthenticated");
    for (header, value) in [
        ("authorization", ada.access.clone()),
        ("authorization", format!("Basic {}", ada.access)),
        ("authorization", format!("Bearer {}", ada.refresh)),
        ("cookie", format!("hubbub_refresh={}", ada.refresh)),
    ] {
        let response = server.request("GET", "/v1/me", &[(header, &value)], None).await;
        assert_eq!(response.code(), "unauthenticated", "{header}: {value}");
        assert_eq!(response.header("www-authenticate"), Some("bearer"));
    }
}
