//! Request and response bodies for external identities and second factors.

use serde::{Deserialize, Serialize};

use crate::DeviceId;

request_bodies! {
    /// `POST /v1/auth/exchange`
    ExchangeToken {
        /// A JWT from a configured issuer, with `iss`, `sub` and `exp`.
        token: String,
        /// Exchanges for the same device share one entry in the user's device list.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        device: Option<DeviceId>,
        #[serde(default)]
        label: String,
    }
    /// Confirms a sensitive action. An account without a password sends no fields, within 5 minutes of signing in.
    #[derive(Default)]
    Reauthentication {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password: Option<String>,
        /// A TOTP or recovery code, if two-factor authentication is enabled.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        code: Option<String>,
    }
    /// `POST /v1/auth/oidc/start`
    StartOidc {
        /// A redirect URI that is registered with the provider.
        redirect_uri: String,
        /// Ask for credentials even if the user has a session at the provider.
        #[serde(default)]
        prompt: bool,
    }
    /// `POST /v1/me/oidc/start`
    StartOidcLink { redirect_uri: String, proof: Reauthentication }
    /// The provider's authorization code, with the `verifier` and `redirect_uri` of its flow.
    OidcGrant { code: String, verifier: String, redirect_uri: String }
    /// `POST /v1/auth/oidc/finish`
    FinishOidc {
        grant: OidcGrant,
        device: DeviceId,
        #[serde(default)]
        label: String,
    }
    /// `POST /v1/auth/claim/preview`
    PreviewClaim { code: String }
    /// `POST /v1/auth/claim`: send either `grant` or `token`.
    ClaimAccount {
        /// The code of a claim link.
        code: String,
        /// The result of a flow from `POST /v1/auth/oidc/start`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        grant: Option<OidcGrant>,
        /// A JWT, as for `POST /v1/auth/exchange`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<String>,
        device: DeviceId,
        #[serde(default)]
        label: String,
    }
    /// `POST /v1/me/totp/confirm`
    ConfirmTotp { code: String }
    /// `POST /v1/auth/totp`
    BeginRequiredTotp { name: String, password: String }
    /// `POST /v1/auth/totp/confirm`
    ConfirmRequiredTotp { name: String, password: String, code: String }
}

response_bodies! {
    /// A single sign-on provider.
    SingleSignOn {
        name: String,
        issuer: String,
        /// Whether password sign-in is disabled.
        only: bool,
    }
    /// `GET /v1/auth/providers`
    SignInProviders { providers: Vec<SingleSignOn> }
    /// Store `state` and `verifier`, then open `url`. Accept the redirect only if it carries the same `state`.
    OidcFlow { url: String, state: String, verifier: String }
    /// The imported account that a claim link opens.
    ClaimPreview { name: String, display: String }
    /// An identity at another system that signs in to an account.
    LinkedIdentity { issuer: String, subject: String }
    /// `GET /v1/me/security`
    AccountSecurity {
        /// Whether the account can sign in with a password.
        password: bool,
        totp: bool,
        /// The number of unused recovery codes.
        recovery_codes: u32,
        /// Whether this device signed in within the last 5 minutes.
        recent_sign_in: bool,
        identities: Vec<LinkedIdentity>,
    }
    /// A Base32 secret for an authenticator app, and its `otpauth:` URI for a QR code.
    TotpEnrollment { secret: String, uri: String }
    /// Single-use codes that replace a TOTP code. They cannot be retrieved later.
    RecoveryCodes { codes: Vec<String> }
    /// An Ed25519 public key (RFC 8037).
    JsonWebKey { kty: String, crv: String, alg: String, r#use: String, kid: String, x: String }
    /// `GET /.well-known/jwks.json`
    JsonWebKeySet { keys: Vec<JsonWebKey> }
}
