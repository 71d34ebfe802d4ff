//! Plants changes in a small workspace, and checks what is reported.

use std::path::Path;

use anyhow::Result;

use super::{check_tree, record};

const CRATES: &[(&str, &str)] = &[("app", "")];
const MANIFEST: &str = r#"
    workspace.dependencies.inner = { path = "server/inner", package = "app-inner" }
    dependencies.inner.workspace = true
"#;
const CODES: &str = "macro_rules! codes { ($($(#[$doc:meta])* $name:ident = $number:literal;)*) => {
    pub enum Code { $($(#[$doc])* $name = $number,)* }
} }";

fn write(tree: &Path, path: &str, text: &str) {
    std::fs::create_dir_all(tree.join(path).parent().unwrap()).unwrap();
    std::fs::write(tree.join(path), text).unwrap();
}

/// Releases `before` as the crate `app`, replaces it with `after`, and writes `files`. `app` depends on the unreleased crate `inner`.
fn findings_with(before: &str, after: &str, files: &[(&str, &str)]) -> Result<Vec<String>> {
    let directory = tempfile::tempdir()?;
    let tree = directory.path();
    write(tree, "Cargo.toml", MANIFEST);
    write(tree, "server/inner/Cargo.toml", "");
    write(tree, "server/inner/src/lib.rs", "");
    write(tree, "src/lib.rs", before);
    let release = tree.join("rust-api.txt");
    record(tree, CRATES, &release)?;
    assert_eq!(check_tree(tree, CRATES, &release)?, []);
    write(tree, "src/lib.rs", after);
    files.iter().for_each(|(path, text)| write(tree, path, text));
    Ok(check_tree(tree, CRATES, &release)?.into_iter().map(|finding| finding.message).collect())
}

#[track_caller]
fn assert_allowed(before: &str, after: &str) {
    assert_eq!(findings_with(before, after, &[]).unwrap(), [""; 0]);
}

/// Replacing `from` with `to` in `source` must cause exactly one finding, which contains `expected`.
#[track_caller]
fn assert_rejected(source: &str, from: &str, to: &str, expected: &str) {
    let findings = findings_with(source, &source.replace(from, to), &[]).unwrap();
    assert!(matches!(&findings[..], [finding] if finding.contains(expected)), "{findings:#?}");
}

#[test]
fn moved_variant_is_a_break() {
    assert_rejected("#[non_exhaustive] pub enum E { A }", "A", "#[doc(hidden)] B, A", "is now `variant #1`");
}

#[test]
fn item_that_only_debug_builds_have_is_missing() {
    assert_rejected("pub fn f() {}", "pub", "#[cfg(debug_assertions)] pub", "was released and is missing");
}

#[test]
fn new_variant_of_an_exhaustive_enum_is_a_break() {
    assert_rejected("pub enum E { A }", "A", "A, B(u8)", "new variant `app::E::B`");
    assert_rejected("pub enum E { A }", "A", "A, #[doc(hidden)] B", "new variant `app::E::B`");
    assert_rejected("pub enum E { A }", "pub", "#[non_exhaustive] pub", "no longer match `app::E`");
}

#[test]
fn macro_made_items_are_checked() {
    let source = format!("{CODES} codes! {{ /** First. */ A = 1; }}");
    assert_rejected(&source, "A = 1;", "A = 1; B = 2;", "new variant `app::Code::B`");
    assert_rejected(&source, "A = 1;", "A = 2;", "is now `variant = 2`");
    let methods = "macro_rules! get { ($($name:ident)*) => { $(pub fn $name() {})* } } pub struct S; impl S { get!(one); }";
    assert_rejected(methods, "one", "one two", "`app::S::two()` is new");
}

#[test]
fn macro_that_cannot_be_expanded_is_an_error() {
    let error = |source: &str| format!("{:#}", findings_with("", source, &[]).unwrap_err());
    assert!(error("bitflags::bitflags! { pub struct F: u8 {} }").contains("src/lib.rs: `bitflags!` is not defined in the workspace"));
    assert!(error("pub struct S; impl S { getters!(); }").contains("`getters!` is not defined"));
    assert!(error(&format!("{CODES} codes!(1);")).contains("no rule of `codes!` matches"));
    assert!(error("macro_rules! again { () => { again!(); } } again!();").contains("expands without end"));
}

#[test]
fn any_new_field_of_a_constructible_type_is_a_break() {
    let source = "pub struct S { pub a: u8, }";
    assert_rejected(source, ",", ", pub b: u8", "new field `app::S.b`");
    assert_rejected(source, ",", ", #[doc(hidden)] pub b: u8", "new field `app::S.b`");
    assert_rejected(source, ",", ", b: u8", "no longer construct `app::S`");
    assert_rejected(source, "pub struct", "#[non_exhaustive] pub struct", "no longer construct `app::S`");
    assert_rejected("pub enum E { A(u8) }", "u8", "u8, u8", "new field `app::E::A.1`");
    assert_rejected("pub enum E { A }", "A", "A {}", "released as `unit`");
}

#[test]
fn open_types_may_gain_only_hidden_members() {
    let source = "pub struct S { a: u8, } #[non_exhaustive] pub enum E { A }";
    assert_allowed(source, "pub struct S { #[doc(hidden)] pub a: u8, b: u8 } #[non_exhaustive] pub enum E { A, #[doc(hidden)] B(u8) }");
    assert_rejected(source, ",", ", pub b: u8", "`app::S.b` is new and public");
    assert_rejected(source, "A", "A, B", "`app::E::B` is new and public");
}

#[test]
fn changed_signature_is_a_break() {
    let source = "const N: usize = 4; type Id = u32; pub struct S; pub const LIMIT: i8 = 1;
        impl S { pub const fn f<T: Clone>(&self, id: Id, key: &[u8; N], t: T) -> bool { true } }";
    for (from, to) in [("u32", "u64"), ("= 4", "= 5"), ("&self", "&mut self"), ("Clone", "Clone + Send"), ("bool", "()"), ("&[", "&mut [")]
    {
        assert_rejected(source, from, to, "`app::S::f()` was released as `fn(&self, u32, &[u8; 4], U0) -> bool");
    }
    assert_rejected(source, "const fn", "fn", "released as a `const fn`");
    assert_rejected(source, "i8", "i16", "`app::LIMIT` was released as `const i8` and is now `const i16`");
    assert_rejected("pub fn f() {}", "fn", "async fn", "is now `async fn()`");
}

#[test]
fn types_of_the_same_name_are_distinct() {
    let source = "pub mod a { pub struct Id; } pub mod b { pub struct Id; } use a::Id; pub fn f(_: Id) {}";
    assert_rejected(source, "use a", "use b", "is now `fn(app::b::Id)`");
    assert_rejected("use std::io::Error; pub fn f(_: Error) {}", "io", "fmt", "is now `fn(std::fmt::Error)`");
}

#[test]
fn spelling_is_not_compared() {
    assert_allowed(
        "pub struct S; impl S { pub fn f<'a, T: Send + Clone>(self, a: &'a T, b: std::vec::Vec<S>) -> Result<S, std::io::Error> {} }",
        "use std::io; pub struct S; type Outcome<T, E = io::Error> = Result<T, E>;
        mod methods { use super::*; impl S {
            pub const fn f<'x, V>(mut self, _: &'x V, list: Vec<crate::S>) -> Outcome<Self> where V: Clone + Send {}
        } }",
    );
}

#[test]
fn removed_path_is_reported_once() {
    assert_rejected("pub mod m { pub struct S { pub a: u8 } }", "pub mod", "mod", "`app::m` was released and is missing");
    assert_rejected("pub mod m { pub struct S; } pub use m::S as Old;", "pub use", "use", "`app::Old` was released and is missing");
    assert_rejected("mod m { pub fn f() {} } pub use m::*;", "pub fn", "pub(crate) fn", "`app::f()` was released and is missing");
    assert_rejected("mod m { pub fn f() {} } pub use m::*; ", "*; ", "*; fn f() {}", "`app::f()` was released and is missing");
    assert_rejected("pub fn f() {}", "pub", "#[cfg(test)] pub", "`app::f()` was released and is missing");
    assert_rejected("#[macro_export] macro_rules! m { () => {} }", "#[macro_export]", "", "`app::m!` was released and is missing");
}

#[test]
fn new_items_must_be_hidden() {
    let source = "pub struct S; mod m { pub struct Private; } /* root */";
    for (item, key) in [
        ("pub fn f() {}", "app::f()"),
        ("pub struct New { pub a: u8 }", "app::New"),
        ("pub mod new { pub fn f() {} }", "app::new"),
        ("pub use S as Other;", "app::Other"),
        ("pub use m::*;", "app::Private"),
        ("impl S { pub fn f() {} }", "app::S::f()"),
    ] {
        assert_rejected(source, "/* root */", item, &format!("`{key}` is new and public"));
        assert_allowed(source, &format!("{source} #[doc(hidden)] {item}"));
        assert_allowed(source, &format!("{source} #[cfg(all(test, unix))] {item}"));
    }
}

#[test]
fn hidden_items_of_a_release_may_change() {
    assert_allowed("#[doc(hidden)] pub enum E { A } #[doc(hidden)] pub fn f() {}", "#[doc(hidden)] pub enum E { B }");
}

#[test]
fn hiding_a_released_item_does_not_free_it() {
    assert_allowed("pub enum E { A }", "#[doc(hidden)] pub enum E { A }");
    assert_rejected("pub enum E { A }", "pub enum E { A", "#[doc(hidden)] pub enum E { A, B", "new variant `app::E::B`");
}

#[test]
fn traits_may_gain_only_hidden_provided_items() {
    let source = "pub trait T { fn a(&self) {} }";
    assert_allowed(source, "pub trait T { fn a(&self) {} #[doc(hidden)] fn b(&self) {} }");
    assert_rejected(source, "{} ", "{} #[doc(hidden)] fn b(&self);", "new required item `app::T::b()`");
    assert_rejected(source, "{} ", "{} fn b(&self) {}", "`app::T::b()` is new and public");
    assert_rejected(source, "{} ", ";", "`app::T::a()` lost its default");
    assert_rejected(source, "T {", "T: Send {", "is now `trait: Send`");
}

#[test]
fn trait_implementations_must_stay() {
    assert_rejected("#[derive(Clone, Debug)] pub struct S;", "Clone,", "", "`app::S as Clone` was released and is missing");
    assert_rejected("pub struct S; impl Iterator for S { type Item = u8; }", "u8", "i8", "is now `impl { Item = i8 }`");
    assert_rejected("#[derive(thiserror::Error)] pub enum E { A(#[from] u8) }", "#[from]", "", "`app::E as From<u8>` was released");
    assert_allowed("#[derive(Debug)] pub struct S;", "#[derive(Clone)] pub struct S; use std::fmt; impl fmt::Debug for S {}");
}

#[test]
fn renamed_type_may_keep_its_path_as_an_alias() {
    let before = "pub struct Old<T> { pub a: T } impl<T> Old<T> { pub fn f(self) {} } pub fn make() -> Old<u8> {}";
    let renamed = format!("#[doc(hidden)] {}", before.replace("Old", "New"));
    assert_allowed(before, &format!("{renamed} pub type Old<T> = New<T>;"));
    assert_allowed(before, &format!("{renamed} pub use New as Old;"));
    let after = "#[doc(hidden)] pub enum New { A } pub type E = New;";
    assert_rejected("pub enum E { A }", "pub enum E { A }", after, "no longer import the constructor or variants of `app::E`");
}

#[test]
fn module_may_move_to_another_crate() {
    let before = "pub mod auth { pub struct Key(u8); impl Key { pub fn new() -> Key {} pub(crate) fn raw() {} } }";
    let findings = |visibility: &str| {
        let methods = format!("impl super::Key {{ pub fn new() -> Self {{}} {visibility} fn raw() {{}} }}");
        let files = [
            ("server/inner/src/lib.rs", "pub mod auth; pub fn unreleased() {}"),
            ("server/inner/src/auth.rs", "mod methods; pub struct Key(u8); #[cfg(test)] mod tests;"),
            ("server/inner/src/auth/methods.rs", &methods),
        ];
        findings_with(before, "pub use inner::auth;", &files).unwrap()
    };
    assert_eq!(findings("#[doc(hidden)] pub"), [""; 0]);
    assert!(findings("pub")[0].starts_with("`app::auth::Key::raw()` is new and public"));
    let files = [("server/inner/src/lib.rs", "pub struct Key(u8); impl Key { pub fn new() -> crate::Key {} }")];
    assert_eq!(findings_with(before, "pub use inner as auth;", &files).unwrap(), [""; 0]);
}

#[test]
fn type_without_a_path_is_checked_if_a_signature_exposes_it() {
    let source = "mod m { pub struct Exposed { pub a: u8, b: u8 } pub struct Unused { pub c: i8 } } pub fn f() -> m::Exposed {}";
    assert_rejected(source, "a: u8", "a: u16", "`_::Exposed.a` was released as `u8`");
    assert_allowed(source, &source.replace("i8", "i16"));
    assert_allowed(source, &source.replace("Exposed", "Renamed"));
    assert_allowed(source, &format!("{source} #[doc(hidden)] pub use m::Exposed; #[doc(hidden)] pub fn g() -> m::Unused {{}}"));
}

#[test]
fn recording_keeps_what_earlier_releases_had() {
    let directory = tempfile::tempdir().unwrap();
    let tree = directory.path();
    write(tree, "Cargo.toml", MANIFEST);
    write(tree, "server/inner/Cargo.toml", "");
    write(tree, "server/inner/src/lib.rs", "");
    let file = tree.join("rust-api.txt");
    let record_source = |source| {
        write(tree, "src/lib.rs", source);
        record(tree, CRATES, &file)
    };
    record_source("pub fn first() {}").unwrap();
    record_source("#[doc(hidden)] pub fn first() {} pub fn second() {}").unwrap();
    for breaking in ["pub fn second() {}", "pub fn first(_: u8) {} pub fn second() {}"] {
        assert!(record_source(breaking).unwrap_err().to_string().contains("first()"));
    }
    let recorded = std::fs::read_to_string(&file).unwrap();
    assert!(recorded.contains("::first()") && recorded.contains("::second()"), "{recorded}");
}
