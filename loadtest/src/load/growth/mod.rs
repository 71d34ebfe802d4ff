//! Runs every route, socket request and main SDK call on a small installation and on a large one, and reports how its cost grows.
//!
//! The files in `loadtest/growth` describe the installation and the operations.

mod cost;
mod installation;
mod operations;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use schema::routes::{Access, ROUTES};

use super::{Measurement, Options, progress};
use crate::process::{self, Key};
use crate::samples::{self, Samples};
use cost::{Cost, Runs};
use installation::Installation;
use operations::Operation;

/// The costs of each operation's runs, or why it has none.
type Outcomes = BTreeMap<String, Result<Runs>>;

fn read(name: &str) -> Result<String> {
    samples::read(&format!("loadtest/growth/{name}"))
}

pub async fn measure(options: &Options, folder: &Path, keys: &[Key<'_>]) -> Result<Vec<Measurement>> {
    let listed = operations::parse(&read("operations.txt")?);
    let mut operations = generated(&Samples::load()?, &listed);
    let (skipped, listed): (Vec<_>, Vec<_>) = listed.into_iter().partition(|operation| operation.skipped.is_some());
    operations.extend(listed);
    let small = measure_size(options, &folder.join("small"), keys, 1, &operations).await?;
    let mut large = measure_size(options, &folder.join("large"), keys, options.factor, &operations).await?;

    let mut results = Vec::new();
    let mut failed = Vec::new();
    for (name, small) in small {
        match (small, large.remove(&name).context("no result at the large size").and_then(|runs| runs)) {
            (Ok(small), Ok(large)) => results.push(cost::growth(name, &small, &large)),
            (Err(error), _) | (_, Err(error)) => {
                eprintln!("{name} failed: {error:#}");
                failed.push(name);
            }
        }
    }
    results.sort_by(|a, b| b.value.total_cmp(&a.value));
    let skipped: Vec<_> = skipped.into_iter().map(|operation| operation.name).collect();
    for (label, names) in [("skipped", skipped), ("failed", failed)] {
        results.push(Measurement::new(label, names.len() as f64, "operations", names.join(", ")));
    }
    Ok(results)
}

/// The sample requests of the routes that `listed` lacks. Reads come first and deletions last, so that each finds its data.
fn generated(samples: &Samples, listed: &[Operation]) -> Vec<Operation> {
    let mut routes: Vec<_> = ROUTES.iter().filter(|route| listed.iter().all(|operation| operation.name != route.name)).collect();
    routes.sort_by_key(|route| (!samples::is_read(route), route.method == "delete"));
    let mut operations = Vec::new();
    for route in routes {
        let caller = match route.access() {
            Access::Public => "anonymous",
            Access::Admin | Access::Operator(_) => "admin",
            Access::Key(_) => "operator",
            _ => "owner",
        };
        for (index, request) in samples.requests(route).iter().enumerate() {
            let option = request.path.rsplit(['?', '&']).next().and_then(|pair| pair.split('=').next()).unwrap_or_default();
            let name = if index == 0 { route.name.to_owned() } else { format!("{}?{option}", route.name) };
            operations.push(Operation::single(name, caller, request));
        }
    }
    operations
}

async fn measure_size(options: &Options, folder: &Path, keys: &[Key<'_>], factor: usize, operations: &[Operation]) -> Result<Outcomes> {
    eprintln!("growth: filling an installation of size {factor}");
    let mut installation = Installation::start(options, folder, keys).await?;
    installation.fill(&read("fill.txt")?, factor).await?;
    eprintln!("growth: measuring the SDK and {} operations", operations.len());
    let mut outcomes = match measure_sdk(&installation).await {
        Ok(calls) => calls.into_iter().map(|(name, costs)| (format!("SDK {name}"), Ok(Runs(costs)))).collect(),
        Err(error) => Outcomes::from([("SDK".to_owned(), Err(error))]),
    };
    let bar = progress("measuring", operations.len());
    for operation in operations {
        bar.set_message(operation.name.clone());
        outcomes.insert(operation.name.clone(), installation.measure(operation).await);
        bar.inc(1);
    }
    Ok(outcomes)
}

/// The TypeScript SDK's calls, with the client's CPU time.
async fn measure_sdk(installation: &Installation) -> Result<BTreeMap<String, Vec<Cost>>> {
    let mut command = Command::new("npm");
    command.args(["run", "--silent", "growth"]).current_dir("web/e2e");
    command.env("INSTALLATION", installation.description()?);
    let output = process::output(command).await.context("cannot run the SDK; `npm ci` in web installs its tools")?;
    Ok(serde_json::from_str(&output)?)
}
