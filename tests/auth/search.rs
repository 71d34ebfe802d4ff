//! The user search index: its cost, its scope, what it stores, how it is built, and paged listings.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use hubbub_auth::{Auth, Config, UserOrder, UserQuery};
use schema::record::{DirectoryEntry, Record, Table, User, UserIndexState, Username};
use schema::{ErrorCode, UserId};
use store::{Expect, Records, RecordsExt, SimStore, Write};
use uuid::Uuid;

use super::observed::Observed;
use crate::support::auth::code;
use crate::support::auth::open;

async fn indexed() -> (Auth, Arc<Observed>) {
    let store = Observed::new(&SimStore::default());
    let auth = open(store.clone(), Config::default()).await;
    auth.accounts.build_user_index().await.unwrap();
    (auth, store)
}

async fn add(auth: &Auth, name: &str, display: &str) -> UserId {
    auth.accounts.ensure_user(name, display).await.unwrap().0.id
}

async fn search(auth: &Auth, text: &str, among: Option<HashSet<UserId>>) -> Vec<String> {
    let query = UserQuery { text: text.into(), among, order: UserOrder::Relevance, limit: 20 };
    auth.accounts.search(query).await.unwrap().into_iter().map(|user| user.name).collect()
}

/// Stores a user as a release without the index did.
async fn add_unindexed(store: &Observed, name: &str, display: &str) -> UserId {
    let user =
        User { id: UserId(Uuid::now_v7()), name: name.into(), display: display.into(), admin: false, created_at: 1, last_seen: None };
    store.store(&Username { name: name.into(), user: user.id }, Expect::Absent).await.unwrap();
    store.store(&user, Expect::Absent).await.unwrap();
    user.id
}

#[tokio::test]
async fn a_search_reads_few_rows_and_finds_rare_names_and_colleagues_among_thousands_of_namesakes() {
    let (auth, store) = indexed().await;
    let mut workspace = HashSet::new();
    for n in 0..3_000 {
        add(&auth, &format!("s{n}"), ["Jo Ng", "Jo Wu", "Al Li"][n % 3]).await;
    }
    for n in 0..300 {
        workspace.insert(add(&auth, &format!("w{n}"), "").await);
    }
    let colleague = add(&auth, "zed", "Jo Li").await;
    workspace.insert(colleague);
    for (text, matches, reads_max) in
        [("jo", 20, 600), ("j", 20, 1_100), ("s1", 20, 40), ("2999", 1, 40), ("nobody", 0, 40), ("wu 2998", 1, 40)]
    {
        store.take_reads();
        assert_eq!(search(&auth, text, None).await.len(), matches, "{text}");
        assert!(store.take_reads() <= reads_max, "{text}");
    }
    assert_eq!(search(&auth, "jo li", None).await, ["zed"], "both words are common");
    assert_eq!(search(&auth, "s299", None).await[..3], ["s299", "s2990", "s2991"]);
    for scope in [workspace, HashSet::from([colleague])] {
        for text in ["jo", "li jo", "o"] {
            assert_eq!(search(&auth, text, Some(scope.clone())).await, ["zed"], "{text} among {}", scope.len());
        }
    }

    store.take_reads();
    let query = UserQuery { text: String::new(), among: Some([colleague].into()), order: UserOrder::NameAfter(String::new()), limit: 20 };
    assert_eq!(auth.accounts.search(query).await.unwrap().len(), 1);
    assert!(store.take_reads() <= 2, "a tenant's user list reads only its own users");

    let (mut after, mut names) = (Some(String::new()), Vec::new());
    while let Some(cursor) = after {
        let page = auth.accounts.search_page("o", &cursor, 500).await.unwrap();
        names.extend(page.users.into_iter().map(|user| user.name));
        after = page.next;
    }
    assert!(names.len() == 2_001 && names.is_sorted_by(|a, b| a < b), "pages have every match once");
}

#[tokio::test(start_paused = true)]
async fn a_page_for_one_letter_continues_to_its_first_match() {
    let (auth, _) = indexed().await;
    for n in 0..4_500 {
        add(&auth, &format!("a{n}"), "").await;
    }
    let zed = add(&auth, "zed", "").await;
    let page = auth.accounts.search_page("z", "", 10).await.unwrap();
    assert_eq!((page.users[0].id, page.next), (zed, None));
    let page = auth.accounts.search_page("y", "", 10).await.unwrap();
    assert_eq!((page.users.len(), page.next), (0, None));
}

#[tokio::test]
async fn the_first_page_has_a_common_name_from_the_end_of_the_alphabet() {
    let (auth, _) = indexed().await;
    for n in 0..2_500 {
        add(&auth, &format!("a{n}"), "").await;
        add(&auth, &format!("pe{n:04}"), "").await;
    }
    let first = auth.accounts.search_page("pe", "", 2).await.unwrap();
    let second = auth.accounts.search_page("pe", first.next.as_deref().unwrap(), 2).await.unwrap();
    let names: Vec<String> = first.users.into_iter().chain(second.users).map(|user| user.name).collect();
    assert_eq!(names, ["pe0000", "pe0001", "pe0002", "pe0003"]);
}

#[tokio::test]
async fn a_username_is_a_candidate_before_any_number_of_equal_display_names() {
    let (auth, _) = indexed().await;
    for n in 0..300 {
        add(&auth, &format!("u{n}"), "Peter").await;
    }
    let named = [add(&auth, "peter", "").await, add(&auth, "peter.pan", "").await];
    let candidates = auth.accounts.indexed_candidates("@Peter", 100).await.unwrap();
    assert_eq!(candidates.users[..2], named);
    assert!(!candidates.is_complete);
}

#[tokio::test]
async fn the_index_holds_no_text_and_nothing_of_a_renamed_and_erased_user() {
    let (auth, store) = indexed().await;
    let user = add(&auth, "wombat", "Quokka Numbat").await;
    for display in ["Bilby", "Quokka Numbat", "Dingo"] {
        auth.accounts.change_display(user, display).await.unwrap();
        assert_eq!(search(&auth, display, None).await, ["wombat"]);
    }
    assert!(search(&auth, "quokka", None).await.is_empty());
    auth.sign_in.anonymize(user).await.unwrap();
    auth.sign_in.anonymize(user).await.unwrap();
    for text in ["wombat", "dingo", "deleted"] {
        assert!(search(&auth, text, None).await.is_empty() && search(&auth, text, Some([user].into())).await.is_empty(), "{text}");
    }
    let writes: Vec<_> = store.plain_writes.lock().iter().filter(|write| write.key.table == Table::UserTerms).cloned().collect();
    assert!(writes.len() > 30);
    for write in writes {
        let bytes = [&write.key.partition[..], &write.key.sort, &write.value.unwrap_or_default()].concat().to_ascii_lowercase();
        assert!(!bytes.windows(5).any(|part| [b"ombat", b"uokka", b"dingo"].iter().any(|text| part == &text[..])));
        assert_eq!(store.get(write.key).await.unwrap(), None);
    }
}

#[tokio::test]
async fn an_interrupted_backfill_resumes_at_its_stored_cursor() {
    let store = Observed::new(&SimStore::default());
    for name in ["aa", "bb", "cc"] {
        add_unindexed(&store, name, "Núñez").await;
    }
    let auth = open(store.clone(), Config::default()).await;
    store.plain_writes_max.store(0, Ordering::SeqCst);
    assert!(auth.accounts.build_user_index().await.is_err());
    let (state, version) = store.fetch::<UserIndexState>(UserIndexState::key_of()).await.unwrap().unwrap();
    assert!(!state.is_complete && state.indexed_up_to.is_empty(), "the cursor does not pass rows that were not written");

    store.store(&UserIndexState { indexed_up_to: "aa".into(), ..state }, Expect::Version(version)).await.unwrap();
    store.plain_writes_max.store(usize::MAX, Ordering::SeqCst);
    open(store.clone(), Config::default()).await.accounts.build_user_index().await.unwrap();
    assert_eq!(search(&auth, "unez", None).await, ["bb", "cc"]);
}

#[tokio::test]
async fn the_index_replaces_the_directory_of_feature_level_1() {
    let store = Observed::new(&SimStore::default());
    let user = add_unindexed(&store, "ada", "Lovelace").await;
    let entry = DirectoryEntry { user, name: "ada".into(), display: "Lovelace".into() };
    store.put_many(vec![Write::put(&entry, 1)]).await.unwrap();

    let upgraded = open(store.clone(), Config::default()).await;
    upgraded.accounts.build_user_index().await.unwrap();
    assert_eq!(search(&upgraded, "velac", None).await, ["ada"]);
    assert_eq!(store.get(entry.key()).await.unwrap(), None);
}

#[tokio::test]
async fn the_user_list_pages_through_every_account_once() {
    let (auth, _) = indexed().await;
    for name in ["dan", "Bob", "42", "cat", "bo"] {
        add(&auth, name, "").await;
    }
    auth.sign_in.anonymize(add(&auth, "bob2", "").await).await.unwrap();
    let (mut cursor, mut pages) = (None::<String>, Vec::new());
    loop {
        let page = auth.accounts.list_users(cursor.as_deref(), 2).await.unwrap();
        pages.push(page.users.into_iter().map(|user| user.name).collect::<Vec<_>>().join(" "));
        let Some(next) = page.next else { break };
        cursor = Some(next);
    }
    assert_eq!(pages, ["42 bo", "Bob cat", "dan"]);
    assert_eq!(code(auth.accounts.list_users(Some("not a cursor"), 2).await), Some(ErrorCode::BadRequest));
}
