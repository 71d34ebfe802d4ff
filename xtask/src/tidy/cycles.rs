//! Refuses import cycles between the top-level modules of the server, `actors` and `features`. Tests may
//! import anything.
//!
//! Where a crate's root lists its layers, every import must also point down that list.
//!
//! Every feature imports `platform`, so this also keeps `platform` from importing a feature.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{Finding, code_lines};
use crate::repo::Source;

const ROOTS: &[&str] = &["actors/src/", "features/src/", "src/"];
/// In the documentation of `lib.rs`, this starts a sentence that names all modules in backticks, highest first.
const LAYER_LIST: &str = "Imports point down this list:";

/// For each module, the modules it imports, with the first place where it does.
type Graph<'a> = BTreeMap<String, BTreeMap<String, (&'a Source, usize)>>;

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for root in ROOTS {
        let lib = sources.iter().find(|source| source.path == format!("{root}lib.rs"));
        let graph = graph(root, lib, sources);
        findings.extend(lib.map(|lib| upward_imports(lib, &graph)).unwrap_or_default());
        for (module, imports) in &graph {
            for (imported, (source, line)) in imports {
                if let Some(path) = shortest_path(&graph, imported, module) {
                    findings.push(Finding::new(source, *line, format!("import cycle: {module} -> {path}; move the shared item down")));
                }
            }
        }
    }
    findings
}

fn upward_imports(lib: &Source, graph: &Graph<'_>) -> Vec<Finding> {
    let Some((_, rest)) = lib.text.split_once(LAYER_LIST) else { return Vec::new() };
    let sentence = rest.split('.').next().unwrap_or_default();
    let layers: Vec<&str> = sentence.split('`').skip(1).step_by(2).collect();
    let position = |module: &str| layers.iter().position(|layer| *layer == module);
    let mut findings = Vec::new();
    for (module, imports) in graph {
        for (imported, (source, line)) in imports {
            let message = match (position(module), position(imported)) {
                (Some(from), Some(to)) if from < to => continue,
                (Some(_), Some(_)) => {
                    format!("`{module}` imports `{imported}`, which is above it in {}; move the shared item down", lib.path)
                }
                (None, _) => format!("add `{module}` to the list of layers in {}", lib.path),
                (_, None) => format!("add `{imported}` to the list of layers in {}", lib.path),
            };
            findings.push(Finding::new(source, *line, message));
        }
    }
    findings
}

fn graph<'a>(root: &str, lib: Option<&Source>, sources: &'a [Source]) -> Graph<'a> {
    let aliases = lib.map(reexports).unwrap_or_default();
    let mut graph = Graph::new();
    for source in sources {
        let Some(path) = source.path.strip_prefix(root).and_then(|path| path.strip_suffix(".rs")) else { continue };
        if path.ends_with("tests") || path.contains("tests/") {
            continue;
        }
        let segments: Vec<&str> = path.trim_end_matches("/mod").split('/').collect();
        let code = without_tests(source);
        for prefix in ["crate::".to_owned(), "super::".repeat(segments.len())] {
            for (at, _) in code.match_indices(&prefix) {
                let line = code[..at].matches('\n').count() + 1;
                for name in first_segments(&code[at + prefix.len()..]) {
                    let imported = aliases.get(name).map_or(name, String::as_str);
                    if imported != segments[0] {
                        graph.entry(segments[0].to_owned()).or_default().entry(imported.to_owned()).or_insert((source, line));
                    }
                }
            }
        }
    }
    graph
}

/// The file without comments, up to its inline test module.
fn without_tests(source: &Source) -> String {
    code_lines(source).map(|(_, line)| line).take_while(|line| *line != "mod tests {").collect::<Vec<_>>().join("\n")
}

/// Maps each name that the crate root re-exports to the top-level module it comes from.
fn reexports(lib: &Source) -> BTreeMap<String, String> {
    let mut aliases = BTreeMap::new();
    for statement in format!("\n{}", without_tests(lib)).split("\npub use ").skip(1).filter_map(|rest| rest.split(';').next()) {
        let module = identifier(statement.trim_start_matches("crate::"));
        let names = statement.split(',').filter_map(|item| item.rsplit(is_separator).find(|word| !word.is_empty()));
        aliases.extend(names.map(|name| (name.to_owned(), module.to_owned())));
    }
    aliases
}

/// `a` for `a::b`; `a` and `d` for `{a::{b, c}, d}`.
fn first_segments(path: &str) -> Vec<&str> {
    if !path.starts_with('{') {
        return vec![identifier(path)];
    }
    let mut names = Vec::new();
    let mut depth = 0;
    for (at, c) in path.char_indices() {
        depth += i32::from(c == '{') - i32::from(c == '}');
        match (depth, c) {
            (0, _) => break,
            (1, '{' | ',') => names.push(identifier(&path[at + 1..])),
            _ => {}
        }
    }
    names
}

fn identifier(text: &str) -> &str {
    text.trim_start().split(is_separator).next().unwrap_or_default()
}

fn is_separator(c: char) -> bool {
    !c.is_alphanumeric() && c != '_'
}

fn shortest_path(graph: &Graph<'_>, from: &str, to: &str) -> Option<String> {
    let mut seen = BTreeSet::from([from]);
    let mut queue = VecDeque::from([(from, from.to_owned())]);
    while let Some((module, path)) = queue.pop_front() {
        if module == to {
            return Some(path);
        }
        for next in graph.get(module).into_iter().flat_map(BTreeMap::keys) {
            if seen.insert(next.as_str()) {
                queue.push_back((next.as_str(), format!("{path} -> {next}")));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::super::source_file;
    use super::*;

    /// `high` imports `middle`, which imports `low`.
    fn layers_with(root: &str, path: &str, text: &str) -> Vec<Finding> {
        let files =
            [("lib.rs", "pub use high::{Top, x as y};"), ("high.rs", "use crate::middle::M;"), ("middle/mod.rs", "use crate::low;")];
        check(&files.into_iter().chain([(path, text)]).map(|(path, text)| source_file(&format!("{root}{path}"), text)).collect::<Vec<_>>())
    }

    #[test]
    fn a_cycle_is_found_however_the_import_is_written() {
        let imports = [
            "use crate::high::Top;",
            "fn f() { crate::high::g() }",
            "use crate::{\n    other::{a, b},\n    high,\n};",
            "use super::super::high;",
            "use crate::Top;",
            "use crate::y;",
            "#[cfg(test)]\nmod tests;\nuse crate::high;",
        ];
        for root in ROOTS {
            for import in imports {
                let findings = layers_with(root, "low/file.rs", import);
                assert!(findings.iter().any(|finding| finding.message.contains("low -> high -> middle -> low")), "{import}");
            }
        }
    }

    #[test]
    fn imports_must_point_down_the_list_of_layers() {
        let messages = |module: &str, text: &str| -> Vec<String> {
            let lib = source_file("actors/src/lib.rs", "//! Imports point down this list: `high`,\n//! `low`. See `other`.");
            check(&[lib, source_file(&format!("actors/src/{module}.rs"), text)]).into_iter().map(|finding| finding.message).collect()
        };
        assert!(messages("high", "use crate::low;").is_empty());
        assert!(messages("low", "use crate::high;")[0].starts_with("`low` imports `high`"));
        assert!(messages("other", "use crate::low;")[0].starts_with("add `other`"));
        assert!(messages("high", "use crate::other;")[0].starts_with("add `other`"));
    }

    #[test]
    fn tests_comments_and_nested_names_make_no_cycle() {
        for text in ["// crate::high", "use super::high;", "use crate::{other::{high}};", "mod tests {\n    use crate::high;\n}"] {
            assert_eq!(layers_with("src/", "low/file.rs", text), [], "{text}");
        }
        assert_eq!(layers_with("src/", "low/file_tests.rs", "use crate::high;"), []);
    }
}
