//! Systems that vouch for users: JWT issuers and single sign-on providers. Each turns a proof into an `ExternalUser`.

mod admission;
mod discovery;
mod github;
mod jwt;
mod key_set;
mod list_entry;
mod oidc;
mod providers;
mod public;
mod redeem;
mod remote;
mod rules;
mod settings;
mod sso_settings;
mod verify;

pub use jwt::JwtIssuers;
pub use list_entry::has_stray_syntax;
pub use oidc::OidcProvider;
pub use providers::OidcProviders;
pub use rules::ClaimRules;
pub use settings::{IssuerSettings, JwtSettings};
pub use sso_settings::{CreateUsers, OidcSettings, ProviderKind};
pub use verify::AuthenticatedUser;
