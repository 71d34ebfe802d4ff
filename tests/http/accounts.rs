//! First-run state, profiles, the directory scope and account administration.

use schema::rest::DirectoryScope;
use serde_json::{Value, json};

use crate::support::api::TestApi;
use crate::support::auth::PASSWORD;
use crate::support::auth::origin;

fn names(page: &Value) -> Vec<&str> {
    page["users"].as_array().unwrap().iter().map(|user| user["name"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn setup_is_required_until_the_first_administrator_exists() {
    let server = TestApi::new().await;
    server.auth.accounts.ensure_imported_user("archive").await.unwrap();
    let info = async || server.request("GET", "/v1/server", &[], None).await.json();
    assert_eq!(info().await, json!({ "setup_required": true, "signup": "open", "directory": "all" }));
    server.sign_up("ada").await;
    assert_eq!(info().await["setup_required"], false);
}

#[tokio::test]
async fn a_profile_update_changes_only_its_fields_and_nothing_on_error() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    server.ok(&ada, "PATCH", "/v1/me", json!({ "display": "Ada L.", "status_text": " At lunch 🥪 " })).await;
    let own = server.ok(&ada, "PATCH", "/v1/me", json!({ "name": "countess", "hide_last_seen": true, "display": null })).await;
    assert_eq!(json!([own["name"], own["display"], own["hide_last_seen"]]), json!(["countess", "Ada L.", true]));
    for (body, error) in [
        (json!({ "name": "BOB", "display": "x", "status_text": "x" }), "name_taken"),
        (json!({ "name": "a b", "display": "x" }), "bad_request"),
        (json!({ "name": "free", "status_text": "two\nlines" }), "bad_request"),
        (json!({ "status_text": "x".repeat(141) }), "bad_request"),
    ] {
        assert_eq!(server.request_as(&ada, "PATCH", "/v1/me", Some(&body)).await.code(), error);
        assert_eq!(server.get(&ada, "/v1/me").await, own);
    }
    let public = server.get(&bob, &format!("/v1/users?ids={}", ada.id)).await["users"][0].take();
    assert_eq!(json!([public["status_text"], public["hide_last_seen"]]), json!(["At lunch 🥪", null]));
    assert_eq!(server.ok(&ada, "PATCH", "/v1/me", json!({ "status_text": "" })).await.get("status_text"), None);
}

#[tokio::test]
async fn the_directory_can_be_limited_to_shared_workspaces() {
    let server = TestApi::with_directory(DirectoryScope::Workspace, |_, _| ()).await;
    let (admin, outsider) = (server.sign_up("u.admin").await, server.sign_up("u.ann").await);
    let (bob, cat) = (server.sign_up("u.bob").await, server.sign_up("u.cat").await);
    let workspace = server.create_room(&bob, "workspace", json!({ "name": "Acme" }), &[&cat]).await;
    server.create_room(&bob, "group", json!({}), &[&outsider]).await;
    let in_workspace = format!("/v1/users?q=&workspace={workspace}");
    assert_eq!(names(&server.get(&bob, "/v1/users?q=u&limit=2").await), ["u.bob", "u.cat"]);
    assert_eq!(names(&server.get(&cat, &in_workspace).await), ["u.bob", "u.cat"]);
    assert_eq!(names(&server.get(&outsider, "/v1/users?q=u").await), ["u.ann"]);
    assert_eq!(server.request_as(&outsider, "GET", &in_workspace, None).await.code(), "not_found");
    assert_eq!(names(&server.get(&admin, "/v1/users?q=u").await).len(), 4);
    server.ok(&cat, "POST", &format!("/v1/rooms/{workspace}/leave"), json!({})).await;
    assert_eq!(names(&server.get(&cat, "/v1/users?q=u").await), ["u.cat"]);
    assert_eq!(names(&server.get(&bob, "/v1/users?q=u").await), ["u.bob"]);
}

#[tokio::test]
async fn an_administrator_pages_through_accounts() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    for name in ["dan", "Bob", "cat"] {
        server.auth.accounts.ensure_imported_user(name).await.unwrap();
    }
    let first = server.get(&ada, "/v1/admin/users?limit=2").await;
    assert_eq!(names(&first), ["ada", "Bob"]);
    assert_eq!(json!([first["users"][0]["has_password"], first["users"][1]["has_password"]]), json!([true, false]));
    let second = server.get(&ada, &format!("/v1/admin/users?limit=2&cursor={}", first["cursor"].as_str().unwrap())).await;
    assert_eq!((names(&second), second.get("cursor")), (vec!["cat", "dan"], None));
    assert_eq!(names(&server.get(&ada, "/v1/admin/users?q=DA").await), ["ada", "dan"]);
}

#[tokio::test]
async fn an_administrator_promotes_and_disables_others_but_cannot_lock_themselves_out() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let [own, bobs] = [ada.id, bob.id].map(|id| format!("/v1/admin/users/{id}"));
    for (user, path, body) in
        [(&bob, &bobs, json!({ "admin": true })), (&ada, &own, json!({ "admin": false })), (&ada, &own, json!({ "disabled": true }))]
    {
        assert_eq!(server.request_as(user, "PATCH", path, Some(&body)).await.code(), "forbidden");
    }
    for (admin, status) in [(true, 200), (false, 403)] {
        assert_eq!(server.ok(&ada, "PATCH", &bobs, json!({ "admin": admin })).await["admin"], admin);
        assert_eq!(server.request_as(&bob, "GET", "/v1/admin/users", None).await.status, status);
    }
    for disabled in [true, false] {
        assert_eq!(server.ok(&ada, "PATCH", &bobs, json!({ "disabled": disabled })).await["disabled"], disabled);
        assert_eq!(server.request_as(&bob, "GET", "/v1/me", None).await.code(), "login_revoked");
        assert_eq!(server.auth.sign_in.log_in("bob", PASSWORD, origin()).await.is_err(), disabled);
    }
}

#[tokio::test]
async fn a_reset_code_works_once_and_signs_out_every_device() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let issue = async || server.ok(&ada, "POST", &format!("/v1/admin/users/{}/password-reset", bob.id), Value::Null).await["code"].take();
    let reset = async |code: &Value, password: &str| {
        server.request("POST", "/v1/auth/password/reset", &[], Some(&json!({ "code": code, "password": password }))).await
    };
    let (replaced, code) = (issue().await, issue().await);
    assert_eq!(reset(&replaced, "a new password").await.code(), "not_found");
    assert_eq!(reset(&code, "short").await.code(), "bad_request");
    server.get(&bob, "/v1/me").await;
    assert_eq!(reset(&code, "a new password").await.json(), json!({ "name": "bob" }));
    assert_eq!(reset(&code, "another password").await.code(), "not_found");
    assert_eq!(server.request_as(&bob, "GET", "/v1/me", None).await.code(), "login_revoked");
    assert!(server.auth.sign_in.log_in("bob", PASSWORD, origin()).await.is_err());
    assert!(server.auth.sign_in.log_in("bob", "a new password", origin()).await.is_ok());
}
