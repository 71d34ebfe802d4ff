//! A backend's choice of how long an unused login keeps its pushes.

use hubbub_auth::{Delegation, PushDays};
use schema::record::Login;
use store::RecordsExt;

use crate::support::auth::{TestAuth, origin};

#[tokio::test]
async fn the_latest_token_request_sets_the_logins_life() {
    let node = TestAuth::new().await;
    let user = node.sign_up("ada").await.unwrap().identity.user;
    let phone = origin();
    for (days, expected) in [(365, 365), (0, 30), (7, 30), (730, 730), (731, 30)] {
        node.advance_ms(61_000);
        let tokens = node.auth.tokens.issue_access(Delegation::NONE, user, phone.clone()).await.unwrap();
        node.auth.tokens.keep_pushes(&tokens, PushDays::new(days)).await.unwrap();
        let (login, _) = node.records.fetch::<Login>(Login::key_of(user, tokens.login)).await.unwrap().unwrap();
        assert_eq!(login.expires_at - login.last_used, expected * 86_400_000, "{days} days");
        node.auth.tokens.session(node.auth.tokens.check(&tokens.access).unwrap()).await.unwrap();
    }
}
