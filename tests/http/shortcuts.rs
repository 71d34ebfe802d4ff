//! Set-up steps and requests that must succeed.

use hubbub_auth::NewUser;
use serde_json::Value;

use crate::support::api::{TestApi, User};
use crate::support::auth::PASSWORD;
use crate::support::auth::origin;

impl TestApi {
    /// Creates a signed-in user under any sign-up policy.
    pub async fn add_user(&self, name: &str) -> User {
        let new = NewUser { name: name.into(), display: String::new(), password: PASSWORD.into(), admin: false };
        let id = self.auth.sign_in.add_user(new).await.unwrap().id;
        let signed_in = self.auth.tokens.start_login(id, origin()).await.unwrap();
        User { id, access: signed_in.access, refresh: signed_in.refresh }
    }

    pub async fn ok(&self, user: &User, method: &str, path: &str, body: Value) -> Value {
        let response = self.request_as(user, method, path, Some(&body).filter(|body| !body.is_null())).await;
        assert!(matches!(response.status, 200 | 204), "{method} {path}: {response:?}");
        response.json()
    }

    pub async fn get(&self, user: &User, path: &str) -> Value {
        self.ok(user, "GET", path, Value::Null).await
    }
}
