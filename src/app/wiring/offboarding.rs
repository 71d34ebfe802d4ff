//! Starts the suspension and erasure of tenants.

use std::sync::Arc;

use features::moderation::Moderation;
use features::offboarding::{Offboarding, SignOut, Worker};
use features::server_api::ApiKeys;
use futures_util::FutureExt;
use hubbub_auth::Tokens;
use schema::UserId;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>, tokens: Arc<Tokens>, moderation: &Moderation, keys: &ApiKeys) -> Offboarding {
    let offboarding = Offboarding::new(cx.host.clone(), moderation);
    let sign_out: SignOut = Arc::new(move |user| log_out(tokens.clone(), user).boxed());
    cx.room_data.push(Arc::new(offboarding.clone()));
    cx.tasks.spawn(Worker::new(offboarding.clone(), keys.clone(), sign_out).work().boxed());
    offboarding
}

async fn log_out(tokens: Arc<Tokens>, user: UserId) -> anyhow::Result<()> {
    Ok(tokens.log_out_all(user, None).await?)
}
