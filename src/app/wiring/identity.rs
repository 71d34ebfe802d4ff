//! Starts external identities and second factors.

use std::sync::Arc;

use features::Host;
use features::moderation::Moderation;
use features::platform::lifecycle::{BoxFuture, PersonalData};
use hubbub_auth::issuer::{JwtIssuers, OidcProviders};
use hubbub_auth::{Accounts, Auth, LinkData, SignIn};
use schema::UserId;
use serde_json::{Value, json};

use super::context::Wiring;

pub fn start(cx: &Wiring<'_>) -> anyhow::Result<(Arc<OidcProviders>, Arc<JwtIssuers>)> {
    let config = cx.config;
    let client = cx.outbound.trusted().clone();
    let providers = Arc::new(OidcProviders::new(&config.oidc, &client, &cx.secret("oidc nonce"))?);
    let issuers = Arc::new(JwtIssuers::new(&config.jwt, &client));
    if !providers.list().is_empty() || !config.jwt.all().is_empty() {
        let providers = providers.clone();
        let issuers = issuers.clone();
        cx.health.note_while("sign_in", move || providers.check().and(issuers.check()));
    }
    Ok((providers, issuers))
}

pub(crate) fn register_data(cx: &mut Wiring<'_>, auth: &Auth, moderation: &Moderation) {
    cx.personal_data.push(Arc::new(SignInData {
        accounts: auth.accounts.clone(),
        sign_in: auth.sign_in.clone(),
        host: cx.host.clone(),
        moderation: moderation.clone(),
    }));
    cx.room_data.push(Arc::new(LinkData(auth.invitations.clone())));
}

struct SignInData {
    accounts: Arc<Accounts>,
    sign_in: Arc<SignIn>,
    host: Host,
    moderation: Moderation,
}

impl PersonalData for SignInData {
    fn name(&self) -> &'static str {
        "sign_in"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let identities = self.accounts.identities(user).await?;
            let totp = self.accounts.has_totp(user).await?;
            let changes = self.sign_in.recovery(user).await?.changes;
            Ok(json!({ "identities": identities, "totp": totp, "changes": changes }))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let identities = self.accounts.identities(user).await?;
            let rooms = if identities.is_empty() { Vec::new() } else { features::privacy::rooms_ever_joined(&self.host, user).await? };
            self.moderation.hold_sanctions(user, &identities, &rooms).await?;
            for identity in &identities {
                self.sign_in.unlink_identity(user, identity).await?;
            }
            self.accounts.mark_managed(user).await?;
            self.sign_in.remove_totp(user).await?;
            Ok(self.sign_in.erase_recovery(user).await?)
        })
    }
}
