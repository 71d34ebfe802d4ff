//! Rejects machine-specific paths and package registry hosts, so that the project works the same everywhere.

use super::Finding;
use crate::repo::Source;

/// Each is split in two, so that this file passes its own check.
const PATHS: &[&str] = &[concat!("/wo", "rk/"), concat!("/ro", "ot/"), concat!("/ho", "me/"), concat!("/Use", "rs/"), concat!("/tm", "p/")];
const HOSTS: &[&str] = &[
    concat!("registry.npm", "js.org"),
    concat!("files.python", "hosted.org"),
    concat!("pypi", ".org"),
    concat!("static.crat", "es.io"),
    concat!("index.crat", "es.io"),
    concat!("proxy.gol", "ang.org"),
    concat!("repo.maven.", "apache.org"),
    concat!("repo1.ma", "ven.org"),
    concat!("deb.deb", "ian.org"),
];

pub fn check(source: &Source) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (index, line) in source.text.lines().enumerate() {
        if let Some(path) = PATHS.iter().find(|path| contains_absolute_path(line, path)) {
            findings.push(Finding::new(source, index + 1, format!("`{path}` is a machine-specific path")));
        }
        if let Some(host) = HOSTS.iter().find(|host| line.contains(*host)) {
            findings.push(Finding::new(
                source,
                index + 1,
                format!("`{host}` is a package registry host; leave it to the package manager's configuration"),
            ));
        }
    }
    findings
}

/// Matches `path` only at the start of a path, so `web/home/x` is accepted.
fn contains_absolute_path(line: &str, path: &str) -> bool {
    line.match_indices(path).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        !before.is_some_and(|c| c.is_alphanumeric() || "_-.}])/*".contains(c))
    })
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    #[test]
    fn machine_specific_path_is_rejected() {
        let line = concat!("let data = \"/ho", "me/ann/data\";\n");
        assert_eq!(check(&source_file("src/a.rs", line)).len(), 1);
        assert_eq!(check(&source_file("src/a.rs", concat!("mod web/ho", "me/page\n"))), []);
    }

    #[test]
    fn registry_host_in_a_lock_file_is_rejected() {
        let line = concat!("\"resolved\": \"https://registry.npm", "js.org/x/-/x-1.tgz\"\n");
        assert_eq!(check(&source_file("web/package-lock.json", line)).len(), 1);
    }
}
