//! Sign-in, profiles and devices over REST, and what unauthenticated clients can learn.

use serde_json::json;
use uuid::Uuid;

use crate::support::api::TestApi;
use crate::support::auth::PASSWORD;

#[tokio::test]
async fn a_user_signs_in_on_a_second_device_and_signs_it_out() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let body = json!({ "name": "ADA", "password": PASSWORD, "device": Uuid::now_v7(), "label": "phone" });
    let phone = server.request("POST", "/v1/auth/login", &[("hubbub-client", "native")], Some(&body)).await.json();
    let devices = server.request_as(&ada, "GET", "/v1/devices", None).await.json();
    assert_eq!(devices["devices"].as_array().unwrap().len(), 2);

    let login = phone["login"].as_str().unwrap();
    assert_eq!(server.request_as(&ada, "DELETE", &format!("/v1/devices/{login}"), None).await.status, 204);
    let token = format!("Bearer {}", phone["access"].as_str().unwrap());
    assert_eq!(server.request("GET", "/v1/me", &[("authorization", &token)], None).await.code(), "login_revoked");
    assert_eq!(server.request_as(&ada, "GET", "/v1/me", None).await.json()["name"], "ada");
}

#[tokio::test]
async fn a_native_client_refreshes_by_the_body_and_reuse_signs_it_out() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let body = json!({ "refresh": ada.refresh });
    let next = server.request("POST", "/v1/auth/refresh", &[], Some(&body)).await;
    assert_eq!(next.status, 200);
    assert!(next.json()["refresh"].is_string() && next.header("set-cookie").is_none());
    assert_eq!(server.request("POST", "/v1/auth/refresh", &[], Some(&body)).await.code(), "login_revoked");
    assert_eq!(server.request_as(&ada, "GET", "/v1/me", None).await.code(), "login_revoked");
}

#[tokio::test]
async fn logging_out_ends_the_login_with_either_token() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    assert_eq!(server.request_as(&ada, "POST", "/v1/auth/logout", Some(&json!({}))).await.status, 204);
    let by_refresh = json!({ "refresh": bob.refresh });
    assert_eq!(server.request("POST", "/v1/auth/logout", &[], Some(&by_refresh)).await.status, 204);
    for user in [&ada, &bob] {
        assert_eq!(server.request_as(user, "GET", "/v1/me", None).await.code(), "login_revoked");
    }
    assert_eq!(server.request("POST", "/v1/auth/logout", &[], None).await.code(), "unauthenticated");
}

#[tokio::test]
async fn an_unknown_name_and_a_wrong_password_get_identical_responses() {
    let server = TestApi::new().await;
    server.sign_up("ada").await;
    let mut responses = Vec::new();
    for name in ["ada", "nobody"] {
        let body = json!({ "name": name, "password": "not the one", "device": Uuid::now_v7() });
        let response = server.request("POST", "/v1/auth/login", &[], Some(&body)).await;
        let mut problem = response.json();
        problem["request"] = json!(null);
        let mut headers: Vec<_> = response
            .head
            .lines()
            .filter(|line| !line.starts_with("x-request-id") && !line.starts_with("date"))
            .map(str::to_owned)
            .collect();
        headers.sort();
        responses.push((response.status, problem, headers));
    }
    assert_eq!(responses[0], responses[1]);
}

#[tokio::test]
async fn rate_limited_sign_ins_get_a_retry_delay() {
    let server = TestApi::with(|auth, _| auth.account_burst = 1).await;
    let body = json!({ "name": "ada", "password": "not the one", "device": Uuid::now_v7() });
    assert_eq!(server.request("POST", "/v1/auth/login", &[], Some(&body)).await.code(), "wrong_password");
    let response = server.request("POST", "/v1/auth/login", &[], Some(&body)).await;
    assert_eq!((response.status, response.code().as_str()), (429, "rate_limited"));
    let seconds: u32 = response.header("retry-after").unwrap().parse().unwrap();
    assert!((1..=20).contains(&seconds));
    assert!(response.header("ratelimit").unwrap().contains("r=0"));
}

#[tokio::test]
async fn user_profiles_contain_no_secrets() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let found = server.request_as(&ada, "GET", "/v1/users?q=bo", None).await;
    assert_eq!(found.json()["users"][0]["id"], bob.id.to_string());
    for word in ["password", "hash", "token", "address", "argon"] {
        assert!(!found.body.contains(word), "{}", found.body);
    }
    let by_id = server.request_as(&ada, "GET", &format!("/v1/users?ids={},{}", bob.id, Uuid::nil()), None).await;
    assert_eq!(by_id.json()["users"].as_array().unwrap().len(), 1);
    for query in ["", "?q=a&ids=b", "?ids=x", "?who=a", "?q=a&q=b"] {
        assert_eq!(server.request_as(&ada, "GET", &format!("/v1/users{query}"), None).await.code(), "bad_request", "{query}");
    }
    assert_eq!(server.request("GET", "/v1/users?q=bo", &[], None).await.code(), "unauthenticated");
}

#[tokio::test]
async fn a_signed_in_user_gets_a_ticket() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let ticket = server.request_as(&ada, "POST", "/v1/auth/ticket", None).await.json();
    assert_eq!(server.auth.tokens.check_ticket(ticket["ticket"].as_str().unwrap()).await.unwrap().identity.user, ada.id);
    assert_eq!(ticket["expires_in_s"], 30);
}

#[tokio::test]
async fn a_new_password_needs_the_old_one() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let change = |old: &str| json!({ "old": old, "new": "another password" });
    assert_eq!(server.request_as(&ada, "PUT", "/v1/auth/password", Some(&change("not the one"))).await.code(), "wrong_password");
    assert_eq!(server.request_as(&ada, "PUT", "/v1/auth/password", Some(&change(PASSWORD))).await.status, 204);
    assert_eq!(server.request_as(&ada, "GET", "/v1/me", None).await.status, 200);
}

#[tokio::test]
async fn a_device_can_retry_a_refresh_whose_response_was_lost() {
    let server = TestApi::new().await;
    let (ada, device) = (server.sign_up("ada").await, Uuid::now_v7());
    let body = json!({ "name": "ada", "password": PASSWORD, "device": device });
    let first = server.request("POST", "/v1/auth/login", &[("hubbub-client", "native")], Some(&body)).await.json();
    let refresh = |token: &serde_json::Value| json!({ "refresh": token, "device": device });
    let lost = server.request("POST", "/v1/auth/refresh", &[], Some(&refresh(&first["refresh"]))).await.json();
    let again = server.request("POST", "/v1/auth/refresh", &[], Some(&refresh(&first["refresh"]))).await.json();
    assert!(lost["refresh"].is_string() && lost["refresh"] == again["refresh"], "{lost} {again}");
    let next = server.request("POST", "/v1/auth/refresh", &[], Some(&refresh(&again["refresh"]))).await;
    assert_eq!(next.status, 200);
    for token in [&first["refresh"], &next.json()["refresh"]] {
        let reused = server.request("POST", "/v1/auth/refresh", &[], Some(&refresh(token))).await;
        assert_eq!(reused.code(), "login_revoked", "its successor was used");
    }
    assert_eq!(server.request_as(&ada, "GET", "/v1/me", None).await.status, 200, "the other device stays signed in");
}

#[tokio::test]
async fn only_administrators_manage_invitations() {
    let server = TestApi::with(|auth, _| auth.signup = hubbub_auth::SignUpPolicy::Invite).await;
    let add = |name: &str| hubbub_auth::NewUser { name: name.into(), display: String::new(), password: PASSWORD.into(), admin: false };
    for name in ["ada", "bob"] {
        server.auth.sign_in.add_user(add(name)).await.unwrap();
    }
    let mut users = Vec::new();
    for name in ["ada", "bob"] {
        let body = json!({ "name": name, "password": PASSWORD, "device": Uuid::now_v7() });
        let tokens = server.request("POST", "/v1/auth/login", &[("hubbub-client", "native")], Some(&body)).await;
        let tokens: schema::rest::Tokens = serde_json::from_str(&tokens.body).unwrap();
        users.push(crate::support::api::User { id: tokens.user, access: tokens.access, refresh: tokens.refresh.unwrap() });
    }
    let (ada, bob) = (&users[0], &users[1]);
    for (method, path) in [("GET", "/v1/invites"), ("POST", "/v1/invites"), ("DELETE", "/v1/invites/0192f0c1-0000-7000-8000-000000000000")]
    {
        assert_eq!(server.request_as(bob, method, path, None).await.code(), "forbidden", "{method}");
    }
    let created = server.request_as(ada, "POST", "/v1/invites", Some(&json!({ "uses": 1, "note": "Cyd" }))).await.json();
    let listed = server.request_as(ada, "GET", "/v1/invites", None).await;
    assert!(listed.json()["invites"][0] == created["invite"] && !listed.body.contains(created["code"].as_str().unwrap()));
    let sign_up = |invite: &str| json!({ "name": "cyd", "password": PASSWORD, "device": Uuid::now_v7(), "invite": invite });
    assert_eq!(server.request("POST", "/v1/auth/signup", &[], Some(&sign_up("hi_guessed"))).await.code(), "forbidden");
    assert_eq!(server.request("POST", "/v1/auth/signup", &[], Some(&sign_up(created["code"].as_str().unwrap()))).await.status, 200);
    let other = server.request_as(ada, "POST", "/v1/invites", None).await.json();
    let path = format!("/v1/invites/{}", other["invite"]["id"].as_str().unwrap());
    assert_eq!(server.request_as(ada, "DELETE", &path, None).await.status, 204);
    assert_eq!(server.request_as(ada, "DELETE", &path, None).await.code(), "not_found");
}
