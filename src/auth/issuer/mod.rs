//! Systems that vouch for users: JWT issuers and an OpenID Connect provider. Each turns a proof into an `ExternalUser`.

mod jwt;
mod oidc;
mod remote;
mod settings;
mod verify;

pub use jwt::JwtIssuers;
pub use oidc::OidcProvider;
pub use settings::{IssuerSettings, JwtSettings, OidcSettings};
