//! Claims of placeholder accounts by an external identity.

use hubbub_auth::{Auth, Config, ExternalUser, LinkingPolicy};
use schema::record::{ExternalIdentity, ImportedAuthor, PasswordReset, Record, Table};
use schema::rest::{CredentialChangeKind, LinkedIdentity};
use schema::{ErrorCode, UserId};
use sha2::{Digest, Sha256};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::support::auth::{PASSWORD, TestAuth, code};

const ADDRESS: &str = "Kim@corp.test";

fn staff(subject: &str) -> LinkedIdentity {
    LinkedIdentity { issuer: "staff".into(), subject: subject.into() }
}

async fn start() -> TestAuth {
    let linking = LinkingPolicy { claiming: vec!["staff".into()], ..LinkingPolicy::default() };
    TestAuth::new().await.with_dependencies(|dependencies| dependencies.linking = linking).await
}

/// Returns the account and its claim code.
async fn import(node: &TestAuth, name: &str) -> (UserId, String) {
    let user = node.auth.accounts.add_placeholder(UserId(Uuid::now_v7()), name, "").await.unwrap().id;
    node.records.store(&ImportedAuthor { user, email: Some(ADDRESS.into()), ..ImportedAuthor::default() }, Expect::Any).await.unwrap();
    (user, node.auth.sign_in.create_claim_code(UserId::SYSTEM, user).await.unwrap().code)
}

async fn owner(auth: &Auth, subject: &str) -> Option<UserId> {
    auth.sign_in.external_user("staff", subject).await.unwrap().map(|user| user.id)
}

async fn by_address(auth: &Auth, provider: &str, address: &str) -> Option<UserId> {
    auth.sign_in.claim_with_address(provider, address, &staff("kim")).await.unwrap().map(|user| user.id)
}

#[tokio::test]
async fn a_code_works_once_and_for_seven_days() {
    let node = start().await;
    let (user, link) = import(&node, "kim").await;
    let (_, late) = import(&node, "lee").await;
    assert_eq!(node.auth.sign_in.claim_with_code(&link, &staff("kim")).await.unwrap().id, user);
    assert_eq!(owner(&node.auth, "kim").await, Some(user));
    assert_eq!(node.auth.sign_in.recovery(user).await.unwrap().changes[0].kind, CredentialChangeKind::IdentityLinked);
    assert_eq!(code(node.auth.sign_in.claim_with_code(&link, &staff("eve")).await), Some(ErrorCode::NotFound));
    assert_eq!(code(node.auth.sign_in.reset_password(&link, PASSWORD).await), Some(ErrorCode::NotFound));

    node.auth.sign_in.account_to_claim(&late).await.unwrap();
    node.advance_ms(7 * 86_400_000 + 1);
    assert_eq!(code(node.auth.sign_in.claim_with_code(&late, &staff("lee")).await), Some(ErrorCode::NotFound));
}

#[tokio::test]
async fn one_of_several_concurrent_claims_wins() {
    let node = start().await;
    let other = node.restarted().await;
    let (kim, eve) = (staff("kim"), staff("eve"));
    let (user, link) = import(&node, "kim").await;
    let (password, first, second) = tokio::join!(
        node.auth.sign_in.reset_password(&link, PASSWORD),
        other.sign_in.claim_with_code(&link, &kim),
        node.auth.sign_in.claim_with_code(&link, &eve)
    );
    let winners = [password.is_ok(), first.is_ok(), second.is_ok()];
    assert_eq!(winners.iter().filter(|won| **won).count(), 1, "{winners:?}");
    assert_eq!(node.auth.accounts.identities(user).await.unwrap().is_empty(), password.is_ok());
}

/// Leaves only the first write of a claim by `staff("kim")`. Returns the account and its claim code.
async fn interrupted_claim(node: &TestAuth) -> (UserId, String) {
    let (user, link) = import(node, "kim").await;
    let reset = node.records.get(PasswordReset::key_of(user)).await.unwrap().unwrap();
    node.auth.sign_in.claim_with_code(&link, &staff("kim")).await.unwrap();
    let digest: [u8; 32] = Sha256::digest([Sha256::digest("staff").to_vec(), Sha256::digest("kim").to_vec()].concat()).into();
    node.records.delete(ExternalIdentity { digest, user }.key()).await.unwrap();
    node.records.put(reset.key, reset.value, Expect::Any).await.unwrap();
    assert_eq!(owner(&node.auth, "kim").await, None);
    (user, link)
}

#[tokio::test]
async fn an_interrupted_claim_is_undone_once_its_identity_has_another_account() {
    let node = start().await;
    let (user, link) = interrupted_claim(&node).await;
    for subject in ["eve", "kim"] {
        let external = ExternalUser { issuer: "staff".into(), subject: subject.into(), ..ExternalUser::default() };
        node.auth.sign_in.upsert_external(external).await.unwrap();
        assert_eq!(code(node.auth.sign_in.claim_with_code(&link, &staff(subject)).await), Some(ErrorCode::Forbidden));
        assert_eq!(node.auth.sign_in.is_unclaimed(user).await.unwrap(), subject == "kim");
    }
    node.auth.sign_in.reset_password(&link, PASSWORD).await.unwrap();
}

#[tokio::test]
async fn a_password_that_a_busy_node_refused_claims_nothing() {
    let node = TestAuth::with(Config { passwords_parallel: 1, passwords_waiting_max: 0, ..Config::default() }).await;
    let (_, first) = import(&node, "kim").await;
    let (_, second) = import(&node, "lee").await;
    let both = tokio::join!(node.auth.sign_in.reset_password(&first, PASSWORD), node.auth.sign_in.reset_password(&second, PASSWORD));
    let (refusal, link) = if both.0.is_ok() { (both.1, second) } else { (both.0, first) };
    assert_eq!(code(refusal), Some(ErrorCode::Busy));
    node.auth.sign_in.claim_with_code(&link, &staff("late")).await.unwrap();
}

#[tokio::test]
async fn only_the_same_identity_completes_an_interrupted_claim() {
    let node = start().await;
    let (user, link) = interrupted_claim(&node).await;
    assert_eq!(code(node.auth.sign_in.reset_password(&link, PASSWORD).await), Some(ErrorCode::NotFound));
    assert_eq!(code(node.auth.sign_in.claim_with_code(&link, &staff("eve")).await), Some(ErrorCode::NotFound));
    node.auth.sign_in.claim_with_code(&link, &staff("kim")).await.unwrap();
    assert_eq!(owner(&node.auth, "kim").await, Some(user));
}

#[tokio::test]
async fn an_identity_keeps_its_account_and_the_code_stays_valid() {
    let node = start().await;
    let admin = node.sign_up("root").await.unwrap().identity.user;
    let (user, link) = import(&node, "kim").await;
    let external = ExternalUser { issuer: "staff".into(), subject: "kim".into(), ..ExternalUser::default() };
    let existing = node.auth.sign_in.upsert_external(external).await.unwrap().0.id;
    assert_eq!(code(node.auth.sign_in.claim_with_code(&link, &staff("kim")).await), Some(ErrorCode::Forbidden));
    assert_eq!(owner(&node.auth, "kim").await, Some(existing));
    assert!(node.auth.sign_in.is_unclaimed(user).await.unwrap());
    node.auth.sign_in.reset_password(&link, PASSWORD).await.unwrap();

    for account in [existing, user] {
        let reset = node.auth.sign_in.create_password_reset(admin, account).await.unwrap().code;
        assert_eq!(
            code(node.auth.sign_in.claim_with_code(&reset, &staff("eve")).await),
            Some(ErrorCode::NotFound),
            "a reset is not a claim"
        );
    }
}

#[tokio::test]
async fn a_claiming_identity_limits_links_and_is_suspended_by_a_reset() {
    let node = start().await;
    let admin = node.sign_up("root").await.unwrap().identity.user;
    let (user, link) = import(&node, "kim").await;
    node.auth.sign_in.claim_with_code(&link, &staff("thief")).await.unwrap();
    node.auth.sign_in.check_can_sign_in(user, &staff("thief")).await.unwrap();
    assert!(!node.auth.sign_in.can_link(user).await.unwrap());

    let reset = node.auth.sign_in.create_password_reset(admin, user).await.unwrap().code;
    node.auth.sign_in.reset_password(&reset, PASSWORD).await.unwrap();
    assert_eq!(code(node.auth.sign_in.check_can_sign_in(user, &staff("thief")).await), Some(ErrorCode::Forbidden));
    let states = node.auth.sign_in.identity_states(user).await.unwrap();
    assert!(states[0].is_suspended && !states[0].can_sign_in);
}

#[tokio::test]
async fn an_address_claims_through_a_listed_provider_and_ends_the_code() {
    let node = start().await;
    for id in 1..=1000 {
        let author = ImportedAuthor { user: UserId(Uuid::from_u128(id)), email: None, ..ImportedAuthor::default() };
        node.records.store(&author, Expect::Any).await.unwrap();
    }
    let (user, link) = import(&node, "kim").await;
    assert_eq!(by_address(&node.auth, "partners", ADDRESS).await, None);
    assert_eq!(by_address(&node.auth, "staff", "\u{212a}im@corp.test").await, None, "the Kelvin sign is not a K");
    assert_eq!(by_address(&node.auth, "staff", "kim@CORP.test").await, Some(user));
    assert!(node.auth.sign_in.claim_with_address("staff", ADDRESS, &staff("eve")).await.unwrap().is_none());
    assert_eq!(code(node.auth.sign_in.reset_password(&link, PASSWORD).await), Some(ErrorCode::NotFound));
}

#[tokio::test]
async fn claims_by_address_share_a_scan_and_still_see_later_imports() {
    let node = start().await;
    let add = async |name: &str| {
        let (user, _) = import(&node, name).await;
        node.records
            .store(&ImportedAuthor { user, email: Some(format!("{name}@corp.test")), ..ImportedAuthor::default() }, Expect::Any)
            .await
            .unwrap();
        user
    };
    let claim = async |name: &str| {
        let claimed = node.auth.sign_in.claim_with_address("staff", &format!("{name}@corp.test"), &staff(name)).await;
        (claimed.unwrap().map(|user| user.id), node.store.scan_count(Table::ImportedAuthors))
    };
    let [ann, bob, deactivated, dee] = [add("ann").await, add("bob").await, add("cyd").await, add("dee").await];
    assert_eq!(claim("ann").await, (Some(ann), 1));
    assert_eq!(claim("bob").await, (Some(bob), 1));

    node.records.delete(ImportedAuthor::key_of(deactivated)).await.unwrap();
    assert_eq!(claim("cyd").await, (None, 2));
    let eve = add("eve").await;
    assert_eq!(claim("eve").await, (Some(eve), 3));
    node.advance_ms(60_000);
    assert_eq!(claim("dee").await, (Some(dee), 4));
}

#[tokio::test]
async fn an_address_of_two_placeholders_claims_neither() {
    let node = start().await;
    let (user, _) = import(&node, "kim").await;
    let (double, _) = import(&node, "kim2").await;
    assert_eq!(code(node.auth.sign_in.claim_with_address("staff", ADDRESS, &staff("kim")).await), Some(ErrorCode::Forbidden));
    node.auth.sign_in.set_disabled_by_id(double, true).await.unwrap();
    assert_eq!(by_address(&node.auth, "staff", ADDRESS).await, Some(user));
}

#[tokio::test]
async fn only_an_unclaimed_and_enabled_account_is_taken() {
    for state in ["password", "disabled", "erased", "bot"] {
        let node = start().await;
        let (user, link) = import(&node, "kim").await;
        match state {
            "password" => node.auth.sign_in.set_password("kim", PASSWORD).await.unwrap(),
            "disabled" => node.auth.sign_in.set_disabled_by_id(user, true).await.unwrap(),
            "erased" => node.auth.sign_in.anonymize(user).await.unwrap(),
            _ => node.auth.accounts.mark_managed(user).await.unwrap(),
        }
        assert_eq!(by_address(&node.auth, "staff", ADDRESS).await, None, "{state}");
        assert_eq!(code(node.auth.sign_in.claim_with_code(&link, &staff("kim")).await), Some(ErrorCode::NotFound), "{state}");
    }
}
