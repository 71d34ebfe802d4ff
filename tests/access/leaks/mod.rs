//! Tries every route of the route table as every kind of caller, in a tenant whose data contains marker text.
//!
//! The route's `Access` determines who must be refused, and no response may contain a marker that its caller may not see. As a control,
//! an entitled caller must then succeed with the same request. The data files are read at run time, so a change needs no rebuild.

mod callers;
mod on_behalf;
mod planted;

use std::net::TcpListener;

use futures_util::future::join_all;
use loadtest::process::{Process, quiet_keys};
use loadtest::samples::{self, Samples, World, is_in_room, is_read};
use schema::routes::{Access, ROUTES, Route};

use callers::{CALLERS, DELETED, ENTITLED};

const CUSTOMERS: &str = r#"[{ issuer = "customers", secret = "a shared secret of at least 32 bytes", deny = ["search_directory"] }]"#;

fn read(name: &str) -> String {
    samples::read(&format!("{}/{name}", samples::FOLDER)).unwrap()
}

struct Suite {
    samples: Samples,
    world: World,
    _node: Process,
    /// The assistant's model. It never responds.
    _model: TcpListener,
    _folder: tempfile::TempDir,
}

impl Suite {
    async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let model = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut keys = quiet_keys();
        keys.extend([
            ("assistant", "url", format!("\"http://{}\"", model.local_addr().unwrap())),
            ("assistant", "model", "\"mock\"".to_owned()),
            // Without it, a user who has no tenant may look up every tenant's users.
            ("auth", "contacts", "\"workspace\"".to_owned()),
            ("jwt", "issuers", CUSTOMERS.to_owned()),
            ("outbound", "allow_public", "false".to_owned()),
            ("api_keys", "requests_per_minute", "0".to_owned()),
        ]);
        let node = Process::start(env!("CARGO_BIN_EXE_hubbub").as_ref(), folder.path(), &keys, None).await.unwrap();
        let mut world = World::with_admin(&node).await.unwrap();
        for script in ["server.txt", "tenant.txt", "callers.txt"] {
            world.run(&read(script)).await.unwrap();
        }
        Self { samples: Samples::load().unwrap(), world, _node: node, _model: model, _folder: folder }
    }

    async fn prepare(&mut self, route: &Route) {
        if let Some(script) = self.samples.of(route).before {
            self.world.run(&script).await.unwrap();
        }
    }

    /// Returns each leak, and each request that was not refused although it had to be.
    async fn try_callers(&self, route: &Route) -> Vec<String> {
        self.try_some_callers(route, |_| true).await
    }

    async fn try_some_callers(&self, route: &Route, is_tried: fn(&callers::Caller) -> bool) -> Vec<String> {
        let sample = self.samples.of(route);
        let mut failures = Vec::new();
        for request in self.samples.requests(route) {
            let is_targeted = self.world.is_named_by(&request);
            let must_refuse = |caller: &callers::Caller| caller.must_be_refused(route, is_targeted, &sample);
            let tried = CALLERS.iter().filter(|caller| is_tried(caller));
            let callers: Vec<_> = tried.filter(|caller| must_refuse(caller) || caller.is_harmless(route, &sample)).collect();
            let responses = join_all(callers.iter().map(|caller| self.world.send(caller.name, &request))).await;
            for (caller, response) in callers.into_iter().zip(responses) {
                let response = response.unwrap();
                let is_refused = if is_for_operators(route) { response.rejects_credential() } else { response.is_refusal() };
                if let Some(marker) = caller.hidden_markers(route).find(|marker| response.text.contains(marker)) {
                    failures.push(format!("{}: {} sees {marker} in {request}", route.name, caller.name));
                } else if must_refuse(caller) && !is_refused {
                    failures.push(format!("{}: {} is not refused in {request}: {response}", route.name, caller.name));
                }
            }
        }
        failures
    }

    /// Checks that the refusals were due to the caller, not to the request, and that the route does return its markers.
    async fn control(&self, route: &Route) -> Result<(), String> {
        let sample = self.samples.of(route);
        let mut is_served = false;
        let mut text = String::new();
        let mut refusals = Vec::new();
        let entitled: &[&str] = if is_for_operators(route) { &["admin"] } else { ENTITLED };
        for request in self.samples.requests(route) {
            for caller in entitled {
                let response = self.world.send(caller, &request).await.unwrap();
                // An operator's route must refuse the credential itself, so any other response will do.
                if response.is_success() || is_for_operators(route) && !response.rejects_credential() {
                    is_served = true;
                    text += &response.text;
                    break;
                }
                if !response.rejects_credential() || refusals.is_empty() {
                    refusals.push(format!("{caller} gets {response} for {request}"));
                }
            }
        }
        if text.contains(DELETED) {
            return Err(format!("{}: an entitled caller sees {DELETED}", route.name));
        }
        match (is_served, &sample.untested) {
            (true, Some(_)) => Err(format!("{}: the control passes; remove `untested` from samples.toml", route.name)),
            (false, Some(_)) => Ok(()),
            (false, None) => Err(format!("{}: no entitled caller succeeds; add a sample to samples.toml: {refusals:?}", route.name)),
            (true, None) => match sample.shows.filter(|marker| !text.contains(marker)) {
                Some(marker) => Err(format!("{}: no entitled caller sees {marker}", route.name)),
                None => Ok(()),
            },
        }
    }
}

fn is_for_operators(route: &Route) -> bool {
    matches!(route.access(), Access::Admin | Access::Operator(_))
}

/// A change to the caller's own account is refused only for want of a credential, whatever the request.
fn needs_control(route: &Route) -> bool {
    match route.access() {
        Access::Public => false,
        Access::User => is_read(route) || is_in_room(route),
        _ => true,
    }
}

#[tokio::test]
async fn no_route_serves_a_caller_who_is_not_entitled() {
    let mut suite = Suite::start().await;
    let (reads, writes): (Vec<&Route>, Vec<&Route>) = ROUTES.iter().partition(|route| is_read(route));
    let mut failures = Vec::new();
    for route in reads.iter().chain(&writes) {
        suite.prepare(route).await;
        failures.extend(suite.try_callers(route).await);
    }
    for caller in CALLERS.iter().filter(|caller| caller.is_user()) {
        // A caller who had lost their session would have been refused for that reason alone.
        suite.world.run(&format!("{} GET /v1/me", caller.name)).await.unwrap();
    }
    for route in reads.iter().chain(&writes).filter(|route| needs_control(route)) {
        suite.prepare(route).await;
        let mut outcome = suite.control(route).await;
        if outcome.is_err() && !is_read(route) {
            // An earlier control may have used up or deleted what this one needs.
            suite.world.run(&read("tenant.txt")).await.unwrap();
            outcome = suite.control(route).await;
        }
        failures.extend(outcome.err());
    }
    println!("{} routes, {} callers; without a control: {:#?}", ROUTES.len(), CALLERS.len(), suite.samples.untested());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test]
async fn no_route_opens_a_public_channel_to_a_guest_or_a_customer() {
    let mut suite = Suite::start().await;
    suite.world.run(&read("public.txt")).await.unwrap();
    let (reads, writes): (Vec<&Route>, Vec<&Route>) = ROUTES.iter().partition(|route| is_read(route));
    let mut failures = Vec::new();
    for route in reads.iter().chain(&writes) {
        failures.extend(suite.try_some_callers(route, callers::Caller::cannot_browse).await);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    suite.world.run(&read("public_control.txt")).await.unwrap();
}
