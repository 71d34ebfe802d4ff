//! Tests of authentication through its public API over a simulated store: accounts, logins, tokens and forged credentials.

mod accounts;
mod claiming;
mod devices;
mod external;
mod grants;
mod invites;
mod leases;
mod logins;
mod names;
mod observed;
mod push_days;
mod recovery;
mod restored;
mod resume;
mod search;
mod secrets;
mod setup;
mod sign_outs;
mod tokens;
mod viewer_tokens;
