//! What an operator's reset suspends, and which of an account's identities may sign in.

use hubbub_auth::{ExternalUser, LinkingPolicy};
use schema::UserId;
use schema::record::{AccountRecovery, ManagedAccount};
use schema::rest::{CredentialChangeKind, LinkedIdentity};
use store::{Expect, RecordsExt};

use crate::support::auth::{PASSWORD, TestAuth};

const NEW_PASSWORD: &str = "another long password";

fn at(issuer: &str) -> LinkedIdentity {
    LinkedIdentity { issuer: issuer.into(), subject: "ada".into() }
}

async fn create_through(node: &TestAuth, issuer: &str) -> UserId {
    let external = ExternalUser { issuer: issuer.into(), subject: "ada".into(), name: Some("ada".into()), display: None };
    node.auth.sign_in.upsert_external(external).await.unwrap().0.id
}

async fn signs_in(node: &TestAuth, user: UserId, issuer: &str) -> bool {
    node.auth.sign_in.check_can_sign_in(user, &at(issuer)).await.is_ok()
}

/// Stores the list as release 0.3.0 does, without an origin or grants.
async fn store_older_list(node: &TestAuth, user: UserId, issuers: &[&str]) {
    let identities = issuers.iter().copied().map(at).collect();
    node.records.store(&ManagedAccount { user, identities, ..ManagedAccount::default() }, Expect::Any).await.unwrap();
}

async fn permitting(issuers: &[&str]) -> TestAuth {
    let permitted = issuers.iter().map(|issuer| (*issuer).to_owned()).collect();
    let linking = LinkingPolicy { providers: vec!["staff".into(), "partners".into()], permitted, ..LinkingPolicy::default() };
    TestAuth::new().await.with_dependencies(|dependencies| dependencies.linking = linking).await
}

#[tokio::test]
async fn only_an_operators_reset_or_a_disabling_suspends_until_the_user_confirms() {
    for (cause, suspends) in [("set", true), ("code", true), ("disabled", true), ("banned", true), ("changed", false), ("mailed", false)] {
        let node = TestAuth::new().await;
        let auth = &node.auth;
        let admin = node.sign_up("root").await.unwrap().identity.user;
        let who = node.sign_up("ada").await.unwrap().identity;
        let (user, earlier) = (who.user, auth.tokens.item_grant(who).await.unwrap());
        auth.sign_in.link_identity(earlier, user, &at("staff")).await.unwrap();
        auth.sign_in.grant_email(user, earlier).await.unwrap();
        auth.sign_in.grant_export(user, earlier).await.unwrap();
        match cause {
            "set" => auth.sign_in.set_password("ada", PASSWORD).await.unwrap(),
            "code" => drop(
                auth.sign_in.reset_password(&auth.sign_in.create_password_reset(admin, user).await.unwrap().code, PASSWORD).await.unwrap(),
            ),
            "mailed" => {
                drop(auth.sign_in.reset_password(&auth.sign_in.create_mailed_reset(user).await.unwrap().code, PASSWORD).await.unwrap())
            }
            "changed" => auth.sign_in.change_password(who, PASSWORD, NEW_PASSWORD).await.unwrap(),
            "banned" => {
                auth.sign_in.set_banned(user, true).await.unwrap();
                auth.sign_in.set_banned(user, false).await.unwrap();
            }
            _ => {
                auth.sign_in.set_disabled("ada", true).await.unwrap();
                auth.sign_in.set_disabled("ada", false).await.unwrap();
            }
        }
        assert_eq!(signs_in(&node, user, "staff").await, !suspends, "{cause}");
        assert_eq!(auth.sign_in.is_email_suspended(user).await.unwrap(), suspends, "{cause}");
        assert_eq!(auth.sign_in.is_export_suspended(user).await.unwrap(), suspends, "{cause}");
        if !suspends {
            continue;
        }

        auth.sign_in.link_identity(earlier, user, &at("partners")).await.unwrap();
        assert!(!signs_in(&node, user, "partners").await, "{cause}: a request that raced with the reset");
        let later = auth.tokens.item_grant(node.log_in("ada", PASSWORD).await.unwrap().identity).await.unwrap();
        auth.sign_in.grant_identity(user, &at("staff"), later).await.unwrap();
        assert!(signs_in(&node, user, "staff").await, "{cause}");
        assert!(auth.sign_in.is_email_suspended(user).await.unwrap(), "{cause}: each item is confirmed by itself");
    }
}

#[tokio::test]
async fn the_creating_identity_is_never_suspended() {
    for is_older in [false, true] {
        let node = permitting(&["staff"]).await;
        let user = create_through(&node, "staff").await;
        link(&node, user, &at("partners")).await.unwrap();
        if is_older {
            store_older_list(&node, user, &["staff", "partners"]).await;
        }
        assert!(signs_in(&node, user, "partners").await);
        for _ in 0..2 {
            node.auth.sign_in.set_password("ada", PASSWORD).await.unwrap();
            assert!(signs_in(&node, user, "staff").await);
            assert!(!signs_in(&node, user, "partners").await);
        }
    }
}

#[tokio::test]
async fn unlinking_the_creating_identity_does_not_promote_another() {
    let node = permitting(&["staff"]).await;
    let user = create_through(&node, "staff").await;
    store_older_list(&node, user, &["staff", "partners"]).await;
    node.auth.sign_in.unlink_identity(user, &at("staff")).await.unwrap();
    assert!(signs_in(&node, user, "partners").await);
    node.auth.sign_in.set_disabled("ada", true).await.unwrap();
    node.auth.sign_in.set_disabled("ada", false).await.unwrap();
    assert!(!signs_in(&node, user, "partners").await);
}

#[tokio::test]
async fn an_older_link_of_a_password_account_is_valid_until_a_reset() {
    let node = permitting(&[]).await;
    let user = node.sign_up("ada").await.unwrap().identity.user;
    store_older_list(&node, user, &["staff"]).await;
    assert!(signs_in(&node, user, "staff").await);
    node.auth.sign_in.set_password("ada", NEW_PASSWORD).await.unwrap();
    assert!(!signs_in(&node, user, "staff").await);
}

#[tokio::test]
async fn an_issuer_must_permit_new_and_older_links() {
    for (issuer, permitted, expected) in [("staff", "staff/", true), ("staff", "partners", false), ("shop", "staff", false)] {
        let node = permitting(&[permitted]).await;
        let user = create_through(&node, issuer).await;
        assert_eq!(link(&node, user, &at("partners")).await.is_ok(), expected, "{issuer}");
        store_older_list(&node, user, &[issuer, "partners"]).await;
        assert_eq!(signs_in(&node, user, "partners").await, expected, "{issuer}");
        assert!(signs_in(&node, user, issuer).await);
    }
}

#[tokio::test]
async fn a_reset_that_failed_halfway_does_not_prevent_confirming() {
    let node = TestAuth::new().await;
    let who = node.sign_up("ada").await.unwrap().identity;
    let row = AccountRecovery { user: who.user, epoch: u64::MAX, ..AccountRecovery::default() };
    node.records.store(&row, Expect::Any).await.unwrap();
    assert!(node.auth.sign_in.is_email_suspended(who.user).await.unwrap());
    node.auth.sign_in.grant_email(who.user, node.auth.tokens.item_grant(who).await.unwrap()).await.unwrap();
    assert!(!node.auth.sign_in.is_email_suspended(who.user).await.unwrap());
}

#[tokio::test]
async fn an_account_lists_its_last_twenty_changes() {
    let node = TestAuth::new().await;
    let who = node.sign_up("ada").await.unwrap().identity;
    for _ in 0..10 {
        link(&node, who.user, &at("staff")).await.unwrap();
        node.auth.sign_in.unlink_identity(who.user, &at("staff")).await.unwrap();
    }
    node.auth.sign_in.change_password(who, PASSWORD, NEW_PASSWORD).await.unwrap();
    let changes = node.auth.sign_in.recovery(who.user).await.unwrap().changes;
    assert_eq!(changes.len(), 20);
    assert_eq!([changes[0].kind, changes[1].kind], [CredentialChangeKind::PasswordChanged, CredentialChangeKind::IdentityUnlinked]);
}

async fn link(node: &TestAuth, user: UserId, identity: &LinkedIdentity) -> Result<(), hubbub_auth::Error> {
    let grant = features::platform::credentials::code_grant(Some(node.auth.accounts.basis(user).await?), schema::record::Issuer::Server);
    node.auth.sign_in.link_identity(grant, user, identity).await
}
