//! Starts external identities and second factors.

use std::sync::Arc;

use features::personal::{BoxFuture, PersonalData};
use features::platform::attempts::SharedAttempts;
use schema::UserId;
use schema::rest::SingleSignOn;
use serde_json::{Value, json};

use super::context::Wiring;
use crate::auth::issuer::{JwtIssuers, OidcProvider};
use crate::auth::{Auth, LinkData, SignInPolicy};

pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    let (config, client) = (cx.config, cx.outbound.trusted().clone());
    let oidc = &config.oidc;
    let sso = (!oidc.issuer.is_empty()).then(|| SingleSignOn { name: oidc.name.clone(), issuer: oidc.issuer.clone(), only: oidc.only });
    if sso.is_some() {
        let provider = OidcProvider::new(oidc.clone(), &client, &cx.secret("oidc nonce"));
        cx.provide(Arc::new(provider));
    }
    cx.provide(Arc::new(JwtIssuers::new(&config.jwt, &client)));
    cx.auth.set_policy(SignInPolicy { has_jwt_issuer: !config.jwt.all().is_empty(), sso });
    cx.personal_data.push(Arc::new(SignInData(cx.auth.clone())));
    cx.room_data.push(Arc::new(LinkData(cx.auth.clone())));
    if !config.cluster.listen.is_empty() && config.redis.url.is_empty() {
        cx.auth.share_attempts(SharedAttempts::start(cx.host.clone(), cx.ephemeral.clone()));
    }
    Ok(())
}

struct SignInData(Auth);

impl PersonalData for SignInData {
    fn name(&self) -> &'static str {
        "sign_in"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let (identities, totp) = (self.0.identities(user).await?, self.0.has_totp(user).await?);
            Ok(json!({ "identities": identities, "totp": totp }))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for identity in self.0.identities(user).await? {
                self.0.unlink_identity(user, &identity).await?;
            }
            self.0.mark_managed(user).await?;
            Ok(self.0.remove_totp(user).await?)
        })
    }
}
