//! Where sign-outs and generated usernames are stored, and what they cost the other nodes.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use hubbub_auth::{Auth, Config, Dependencies, ExternalUser, SignedIn};
use schema::record::{Key, Record, Revocation, Table};
use schema::{ErrorCode, LoginId, UserId};
use store::{Expect, Records, SimStore};
use uuid::Uuid;

use super::observed::Observed;
use crate::support::auth::{dependencies, now_ms, origin};

const BUCKET_MS: u64 = 5 * 60_000;

async fn open(store: &Arc<Observed>, clock: &Arc<AtomicU64>) -> Auth {
    Auth::start(Config::default(), dependencies_at(store, clock).await).await.unwrap()
}

async fn dependencies_at(store: &Arc<Observed>, clock: &Arc<AtomicU64>) -> Dependencies {
    let clock = clock.clone();
    Dependencies { clock: Arc::new(move || clock.load(Ordering::SeqCst)), ..dependencies(store.clone()).await }
}

async fn sign_out(auth: &Auth) -> SignedIn {
    let session = auth.tokens.start_login(auth.accounts.ensure_imported_user("ada").await.unwrap(), origin()).await.unwrap();
    auth.tokens.log_out(session.identity).await.unwrap();
    session
}

fn keys_of(table: Table, keys: &[Key]) -> Vec<Key> {
    keys.iter().filter(|key| key.table == table).cloned().collect()
}

fn partitions(keys: &[Key]) -> usize {
    keys.iter().map(|key| &key.partition).collect::<HashSet<_>>().len()
}

#[tokio::test]
async fn sign_outs_spread_over_partitions_reach_every_node_and_are_deleted_once() {
    let (store, clock) = (Observed::new(&SimStore::default()), Arc::new(AtomicU64::new(now_ms())));
    let nodes = [open(&store, &clock).await, open(&store, &clock).await, open(&store, &clock).await];
    let mut sessions = Vec::new();
    for n in 0..100 {
        sessions.push(sign_out(&nodes[n % 2]).await);
    }
    let written = keys_of(Table::Revocations, &store.puts.lock());
    assert!(written.len() == 101 && partitions(&written) > 20, "one marker, and a conditional write each");
    nodes[2].tokens.maintain().await.unwrap();
    for node in [&nodes[2], &open(&store, &clock).await] {
        assert!(sessions.iter().all(|session| node.tokens.check(&session.access) == Err(ErrorCode::LoginRevoked)));
    }

    for _ in 0..6 {
        clock.fetch_add(BUCKET_MS, Ordering::SeqCst);
        join_all(nodes.iter().map(|node| node.tokens.maintain())).await.into_iter().for_each(Result::unwrap);
    }
    assert_eq!(keys_of(Table::Revocations, &store.deletes.lock()).len(), written.len());
    for key in written {
        assert_eq!(store.get(key).await.unwrap(), None);
    }
}

#[tokio::test]
async fn signing_out_a_tenant_of_over_100_000_logins_affects_no_other_user() {
    let records = SimStore::default();
    let store = Observed::new(&records);
    let clock = Arc::new(AtomicU64::new(now_ms()));
    let suspending = open(&store, &clock).await;
    let reported = Arc::new(AtomicU64::new(0));
    let counter = reported.clone();
    let mut counting = dependencies_at(&store, &clock).await;
    counting.login_hooks.on_revocation_loaded = Box::new(move |_, _| _ = counter.fetch_add(1, Ordering::SeqCst));
    let node = Auth::start(Config::default(), counting).await.unwrap();
    let bystander = node.tokens.start_login(node.accounts.ensure_imported_user("bob").await.unwrap(), origin()).await.unwrap();

    // The suspension ends 50 logins of each of 2,020 users. All but one are copies of a real sign-out, which is much faster.
    let first = sign_out(&suspending).await;
    let key = keys_of(Table::Revocations, &store.puts.lock()).pop().unwrap();
    let revocation: Revocation = store::records::decode(&records.get(key).await.unwrap().unwrap()).unwrap();
    let bucket = Key::new(Table::Revocations, &[b"until", &(revocation.until / BUCKET_MS % 8_192).to_be_bytes()], &[]);
    for number in 1..101_000_u128 {
        let copy = Revocation { login: LoginId(Uuid::from_u128(number)), user: UserId(Uuid::from_u128(number / 50)), ..revocation };
        let shard = Key::new(Table::Revocations, &[&bucket.partition, &[(number % 32) as u8]], &[]);
        records.put(Key { sort: copy.key().sort, ..shard }, copy.encode_row(), Expect::Any).await.unwrap();
    }

    for _ in 0..2 {
        node.tokens.maintain().await.unwrap();
        assert_eq!(node.tokens.check(&bystander.access), Ok(bystander.identity));
        let fresh = node.tokens.start_login(bystander.identity.user, origin()).await.unwrap();
        assert_eq!(node.tokens.check(&fresh.access), Ok(fresh.identity));
        assert_eq!(node.tokens.check(&first.access), Err(ErrorCode::LoginRevoked));
        assert_eq!(reported.load(Ordering::SeqCst), 101_000, "each sign-out is reported once");
    }
}

#[tokio::test]
async fn a_user_who_ends_logins_in_a_loop_must_wait_and_nobody_else_does() {
    let store = Observed::new(&SimStore::default());
    let clock = Arc::new(AtomicU64::new(now_ms()));
    let node = open(&store, &clock).await;
    for _ in 0..2_000 {
        sign_out(&node).await;
    }
    let ada = node.accounts.ensure_imported_user("ada").await.unwrap();
    let Err(hubbub_auth::Error::RateLimited { retry_after_ms }) = node.tokens.start_login(ada, origin()).await else {
        panic!("not limited")
    };
    assert!(node.tokens.start_login(node.accounts.ensure_imported_user("bob").await.unwrap(), origin()).await.is_ok());
    clock.fetch_add(retry_after_ms.into(), Ordering::SeqCst);
    assert!(node.tokens.start_login(ada, origin()).await.is_ok());
}

#[tokio::test]
async fn a_node_reads_no_shard_while_nobody_signs_out() {
    let (store, clock) = (Observed::new(&SimStore::default()), Arc::new(AtomicU64::new(now_ms())));
    let node = open(&store, &clock).await;
    node.accounts.build_user_index().await.unwrap();
    store.take_reads();
    node.tokens.maintain().await.unwrap();
    assert!(store.take_reads() <= 10);
}

#[tokio::test]
async fn sign_outs_of_earlier_feature_levels_are_loaded() {
    let (store, clock) = (Observed::new(&SimStore::default()), Arc::new(AtomicU64::new(now_ms())));
    let until = clock.load(Ordering::SeqCst) + BUCKET_MS;
    let level_1 = Key::new(Table::Revocations, &[b"until", &(until / BUCKET_MS % 8_192).to_be_bytes()], &[]);
    for partition in [Revocation::partition(), level_1] {
        let node = open(&store, &clock).await;
        let session = node.tokens.start_login(node.accounts.ensure_imported_user("ada").await.unwrap(), origin()).await.unwrap();
        let revocation = Revocation { login: session.identity.login, user: session.identity.user, until };
        store.put(Key { sort: revocation.key().sort, ..partition }, revocation.encode_row(), Expect::Any).await.unwrap();
        assert_eq!(open(&store, &clock).await.tokens.check(&session.access), Err(ErrorCode::LoginRevoked));
    }
}

#[tokio::test]
async fn generated_usernames_spread_over_partitions_and_take_no_existing_name() {
    let (store, clock) = (Observed::new(&SimStore::default()), Arc::new(AtomicU64::new(now_ms())));
    let node = open(&store, &clock).await;
    let external = |n: usize| ExternalUser { issuer: "shop".into(), subject: format!("auth0|{n}"), ..ExternalUser::default() };
    for n in 0..100 {
        node.sign_in.upsert_external(external(n)).await.unwrap();
    }
    assert!(partitions(&keys_of(Table::Usernames, &store.puts.lock())) > 70);

    // The account's creation is undone, and another user takes the name that was generated for it.
    let first = node.sign_in.upsert_external(external(0)).await.unwrap().0;
    store.delete(schema::record::User::key_of(first.id)).await.unwrap();
    clock.fetch_add(3_600_000, Ordering::SeqCst);
    let holder = node.accounts.ensure_imported_user(&first.name).await.unwrap();
    assert_ne!(node.sign_in.upsert_external(external(0)).await.unwrap().0.name, first.name);
    assert_eq!(node.accounts.user_named(&first.name).await.unwrap().unwrap().id, holder);
}
