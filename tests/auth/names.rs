//! Renames and user search, seen from several nodes over one store.

use futures_util::future::join_all;
use hubbub_auth::{Auth, Error, UserOrder, UserQuery};
use schema::UserId;
use schema::record::{User, Username};
use schema::rest::ChangeProfile;
use store::{Expect, Put, RecordsExt};
use uuid::Uuid;

use crate::support::auth::{PASSWORD, TestAuth, now_ms};

async fn search(auth: &Auth, text: &str) -> Vec<String> {
    let query = UserQuery { text: text.into(), among: None, order: UserOrder::Relevance, limit: 2_000 };
    auth.accounts.search(query).await.unwrap().into_iter().map(|user| user.name).collect()
}

async fn rename(auth: &Auth, user: UserId, name: &str) -> Result<(), Error> {
    auth.accounts.change_profile(user, ChangeProfile { name: Some(name.into()), ..ChangeProfile::default() }).await
}

#[tokio::test]
async fn a_rename_moves_the_sign_in_name_and_frees_the_old_one() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    for name in ["countess", "ada", "lovelace", "Lovelace"] {
        rename(&node.auth, ada.identity.user, name).await.unwrap();
        assert_eq!(node.log_in(name, PASSWORD).await.unwrap().identity.user, ada.identity.user);
    }
    assert!(node.refresh(&ada.refresh).await.is_ok());
    assert_eq!(node.log_in("ada", PASSWORD).await.err(), Some(Error::WrongPassword));
    assert_eq!(node.auth.accounts.users("", 10).await.unwrap().len(), 1);
    let successor = node.sign_up("ada").await.unwrap().identity.user;
    assert!(!node.auth.accounts.may_administer(successor).await.unwrap());
    assert_eq!(rename(&node.auth, ada.identity.user, "ada").await, Err(Error::NameTaken));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn one_of_several_racing_renames_gets_the_name() {
    let node = TestAuth::new().await;
    let users = join_all(["u1", "u2", "u3", "u4"].map(|name| node.auth.accounts.ensure_imported_user(name))).await;
    for round in 0..15 {
        let tasks = users.iter().flatten().map(|&user| {
            let auth = node.auth.clone();
            tokio::spawn(async move { rename(&auth, user, &format!("wanted{round}")).await.map(|()| user) })
        });
        let winners: Vec<UserId> = join_all(tasks).await.into_iter().flat_map(Result::unwrap).collect();
        assert_eq!(winners, [node.auth.accounts.user_named(&format!("wanted{round}")).await.unwrap().unwrap().id]);
        assert_eq!(node.auth.accounts.users("", 10).await.unwrap().len(), 4);
    }
}

#[tokio::test]
async fn taking_over_the_claim_of_a_stalled_rename_fences_it() {
    let node = TestAuth::new().await;
    let id = node.auth.accounts.ensure_imported_user("slow").await.unwrap();
    let (user, version) = node.records.fetch::<User>(User::key_of(id)).await.unwrap().unwrap();
    node.records.store(&Username { name: "wanted".into(), user: id }, Expect::Absent).await.unwrap();
    node.sign_up("wanted").await.unwrap();
    let commit = node.records.store(&User { name: "wanted".into(), ..user }, Expect::Version(version)).await;
    assert!(matches!(commit, Ok(Put::Conflict { .. })));
}

#[tokio::test]
async fn any_part_of_a_name_matches_regardless_of_case_and_accents() {
    let node = TestAuth::new().await;
    let other = node.restarted().await;
    other.accounts.build_user_index().await.unwrap();
    for (name, display, queries) in [
        ("u1", "Renée Großmann", &["renee", "RENE\u{301}E", "ossm", "mann ren", " @U1 "][..]),
        ("u2", "Łukasz Sørby", &["lukasz", "sorb", "ＳＯＲ"]),
        ("u3", "山田太郎", &["田", "太郎"]),
        ("u4", "Οδυσσέας Ёлкин", &["ΣΣΕΑΣ", "елк"]),
        ("u5", "İpek Yıldız", &["ipek", "YILDIZ"]),
    ] {
        node.auth.accounts.ensure_user(name, display).await.unwrap();
        for query in queries {
            assert_eq!(search(&other, query).await, [name], "{query}");
        }
    }
    let imported = node.auth.accounts.ensure_imported_user("karen").await.unwrap();
    node.auth.accounts.ensure_imported_user("rena").await.unwrap();
    assert_eq!(search(&other, "ren").await, ["rena", "u1", "karen"]);
    rename(&node.auth, imported, "kim").await.unwrap();
    assert_eq!(search(&other, "ren").await, ["rena", "u1"]);
    node.auth.accounts.change_display(imported, "Quill").await.unwrap();
    assert_eq!(search(&other, "uil").await, ["kim"]);
}

#[tokio::test]
async fn users_stored_before_the_directory_are_found() {
    let node = TestAuth::new().await;
    for n in 0..1_100 {
        let (id, name) = (UserId(Uuid::from_u128((n + 1) << 8)), format!("old{n}"));
        node.records.store(&Username { name: name.clone(), user: id }, Expect::Absent).await.unwrap();
        let user = User { id, name, display: "José Núñez".into(), admin: false, created_at: 1, last_seen: None };
        node.records.store(&user, Expect::Absent).await.unwrap();
    }
    assert_eq!(search(&node.auth, "nunez").await.len(), 1_100, "before the index is built");
    node.auth.accounts.build_user_index().await.unwrap();
    assert_eq!(search(&node.auth, "nunez").await.len(), 1_100);
}

#[tokio::test]
async fn a_status_expires_and_its_successor_does_not() {
    let node = TestAuth::new().await;
    let user = node.sign_up("ada").await.unwrap().identity.user;
    let status = |text: &str, status_until| ChangeProfile { status_text: Some(text.into()), status_until, ..ChangeProfile::default() };
    let current = async || {
        let row = node.auth.accounts.current_settings(vec![user]).await.unwrap().remove(0);
        (row.status_text, row.status_until)
    };
    let until = Some(now_ms() + 3_600_000);
    node.auth.accounts.change_profile(user, status("At lunch", until)).await.unwrap();
    node.auth.accounts.change_profile(user, ChangeProfile { hide_last_seen: Some(true), ..ChangeProfile::default() }).await.unwrap();
    assert_eq!(current().await, ("At lunch".to_owned(), until));
    node.advance_ms(3_660_000);
    assert_eq!(current().await, (String::new(), None));
    node.auth.accounts.change_profile(user, status("Back", None)).await.unwrap();
    assert_eq!(current().await, ("Back".to_owned(), None));
}
