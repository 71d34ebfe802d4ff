//! xtask, the demo and the tests must select the same features of each dependency, or Cargo compiles it and its dependents again.

use std::collections::BTreeSet;

use anyhow::Result;

use super::Finding;
use crate::run;
use crate::up::build::TEST_FEATURES;

pub fn check() -> Result<Vec<Finding>> {
    let tests = tree(&["--workspace"], "normal,build,dev")?;
    let mut findings = differences("xtask/Cargo.toml", &tree(&["--package", "xtask"], "normal,build")?, &tests);
    findings.extend(differences("xtask/src/up/build.rs", &tree(&TEST_FEATURES, "normal,build")?, &tests));
    Ok(findings)
}

/// One line per package: `name version|features`.
fn tree(selection: &[&str], edges: &str) -> Result<String> {
    let mut tree = run::cargo();
    // A fixed target gives the same result on every machine.
    tree.args(["tree", "--locked", "--target=x86_64-unknown-linux-gnu", "--prefix=none", "--format={p}|{f}", "--edges", edges]);
    run::capture(tree.args(selection))
}

fn packages(tree: &str) -> BTreeSet<(&str, &str)> {
    tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|')).collect()
}

fn differences(path: &str, tree: &str, test_tree: &str) -> Vec<Finding> {
    let selected = packages(tree);
    let tested = packages(test_tree);
    let describe = |(package, features): &(&str, &str)| {
        let wanted: Vec<_> = tested.iter().filter(|(name, _)| name == package).map(|(_, features)| *features).collect();
        let message = format!("{package} compiles twice: its features here are [{features}]; select [{}]", wanted.join("] or ["));
        Finding { path: path.to_owned(), line: 1, message }
    };
    selected.difference(&tested).map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_shared_package_with_other_features_is_reported() {
        let tests = "libc v0.2.0|std\ntokio v1.0.0|rt,test-util\nproptest v1.0.0|std";
        assert_eq!(differences("a", "libc v0.2.0|std (*)\n\ntokio v1.0.0|rt,test-util", tests), []);
        let findings = differences("a", "libc v0.2.0|std\ntokio v1.0.0|rt", tests);
        let reports: Vec<_> = findings.iter().map(|finding| finding.message.as_str()).collect();
        assert_eq!(reports, ["tokio v1.0.0 compiles twice: its features here are [rt]; select [rt,test-util]"]);
    }
}
