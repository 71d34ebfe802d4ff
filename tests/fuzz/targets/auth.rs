//! Access tokens, tickets and refresh tokens: only credentials that were issued are accepted.

use std::cell::OnceCell;
use std::net::{IpAddr, Ipv4Addr};

use hubbub_auth::{Auth, Config, SignedIn};
use schema::DeviceId;
use tokio::runtime::Runtime;

use super::super::mutate::InputFormat;
use super::{Target, assert_readable};
use crate::support::auth::{TestAuth, access_of};

pub const TOKEN: Target = Target { name: "token", format: InputFormat::Text(WORDS), seeds, feed };

const WORDS: &[&str] = &["hr_", "ht_", ".", "0", "7", "eyJ", "bm9uZQ", "eyJhbGciOiJub25lIn0", "=", "00000000000000000000000000000000"];

struct SignedInUser {
    runtime: Runtime,
    auth: Auth,
    signed_in: SignedIn,
}

impl SignedInUser {
    fn build() -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let (auth, signed_in) = runtime.block_on(async {
            let fixture = TestAuth::with(Config { address_burst: u32::MAX, ..Config::default() }).await;
            let signed_in = fixture.sign_up("ada").await.expect("the user signs up");
            (fixture.auth, signed_in)
        });
        Self { runtime, auth, signed_in }
    }
}

thread_local! {
    static FIXTURE: OnceCell<SignedInUser> = const { OnceCell::new() };
}

/// The seeds come from a different `Auth` than the one under test, so they are well-formed but invalid.
fn seeds() -> Vec<Vec<u8>> {
    let fixture = SignedInUser::build();
    let ticket = fixture.runtime.block_on(fixture.auth.tokens.ticket(access_of(fixture.signed_in.identity))).expect("a ticket");
    let none = format!("eyJhbGciOiJub25lIiwidHlwIjoiYXQrand0In0.{}.", fixture.signed_in.access.split('.').nth(1).unwrap_or_default());
    [fixture.signed_in.access.clone(), fixture.signed_in.refresh.clone(), ticket, none].map(String::into_bytes).to_vec()
}

fn feed(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else { return };
    FIXTURE.with(|fixture| {
        let fixture = fixture.get_or_init(SignedInUser::build);
        assert!(fixture.auth.tokens.check(text).is_err(), "accepted a token that was never issued");
        assert!(fixture.runtime.block_on(fixture.auth.tokens.check_ticket(text)).is_err(), "accepted a ticket that was never issued");
        let refreshed =
            fixture.runtime.block_on(fixture.auth.tokens.refresh(text, IpAddr::V4(Ipv4Addr::LOCALHOST), Some(DeviceId::default())));
        match refreshed {
            Ok(_) => panic!("accepted a refresh token that was never issued"),
            Err(error) => assert_readable(&error.to_string()),
        }
        // Also tries the issued token with one character changed, which is sure to reach the verification code.
        let mut altered = fixture.signed_in.access.clone().into_bytes();
        let (at, flip) = (input.len() * 31 % altered.len(), 1 + input.first().copied().unwrap_or(0) % 3);
        altered[at] ^= flip;
        let altered = String::from_utf8_lossy(&altered);
        assert!(
            fixture.auth.tokens.check(&altered).is_err() || same_bytes(&altered, &fixture.signed_in.access),
            "accepted a token altered at {at}"
        );
    });
}

/// Ignores the last character, which has unused bits in base64.
fn same_bytes(one: &str, two: &str) -> bool {
    one.len() == two.len() && one[..one.len() - 1] == two[..two.len() - 1]
}
