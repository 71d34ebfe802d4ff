//! Unicode passwords, and the lifetime of reset codes and invitation links.

use hubbub_auth::Error;
use schema::RoomId;
use schema::rest::UpdateUser;

use crate::support::auth::{PASSWORD, TestAuth};

const DAY_MS: u64 = 24 * 3600 * 1000;

#[tokio::test]
async fn a_password_works_in_either_normal_form_whichever_was_set() {
    let node = TestAuth::new().await;
    node.sign_up("ada").await.unwrap();
    let (nfc, nfd, mixed) = ("ma\u{f1}ana caf\u{e9}", "man\u{303}ana cafe\u{301}", "ma\u{f1}ana cafe\u{301}");
    let (long_nfc, long_nfd) = ("\u{e9}".repeat(128), "e\u{301}".repeat(128));
    for (set, typed) in [(nfc, nfd), (nfd, nfc), (mixed, mixed), (mixed, nfd), (&long_nfc, &long_nfd)] {
        node.auth.sign_in.set_password("ada", set).await.unwrap();
        assert!(node.log_in("ada", typed).await.is_ok(), "{set:?} {typed:?}");
        assert_eq!(node.log_in("ada", "manana cafe").await.err(), Some(Error::WrongPassword));
    }
}

#[tokio::test]
async fn use_expiry_password_change_or_issuer_demotion_invalidates_a_reset_code() {
    let node = TestAuth::new().await;
    let (ada, bob) = (node.sign_up("ada").await.unwrap().identity.user, node.auth.accounts.ensure_imported_user("bob").await.unwrap());
    for cause in ["used", "expired", "changed", "demoted"] {
        let code = node.auth.sign_in.create_password_reset(ada, bob).await.unwrap().code;
        match cause {
            "used" => drop(node.auth.sign_in.reset_password(&code, PASSWORD).await.unwrap()),
            "expired" => node.advance_ms(DAY_MS + 1),
            "changed" => node.auth.sign_in.set_password("bob", PASSWORD).await.unwrap(),
            _ => drop(node.auth.sign_in.update_account(bob, ada, UpdateUser { admin: Some(false), disabled: None }).await.unwrap()),
        }
        assert_eq!(node.auth.sign_in.reset_password(&code, "a new password").await, Err(Error::NotFound), "{cause}");
    }
}

#[tokio::test]
async fn an_invitation_link_expires() {
    let node = TestAuth::new().await;
    let (ada, workspace) = (node.auth.accounts.ensure_imported_user("ada").await.unwrap(), RoomId::from_bytes([7; 16]));
    let (_, code) = node
        .auth
        .invitations
        .create_link(schema::record::Ceiling::Full, ada, workspace, serde_json::from_str(r#"{"days":2}"#).unwrap())
        .await
        .unwrap();
    node.advance_ms(DAY_MS);
    assert!(node.auth.invitations.link_by_code(&code).await.is_ok());
    node.advance_ms(DAY_MS + 1);
    assert_eq!(node.auth.invitations.link_by_code(&code).await.err(), Some(Error::NotFound));
    assert!(node.auth.invitations.links(workspace).await.unwrap().is_empty());
}
