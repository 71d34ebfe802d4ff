//! Every object of every sample must be rejected as an array or with numeric keys, or field order would become part of the protocol.

use std::fmt;

use schema::wire::{Format, from_msgpack};
use serde::de::{Deserialize, DeserializeOwned, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, Serializer};

/// A generic value that preserves field order.
#[derive(Clone, Debug)]
enum Tree {
    Null,
    Bool(bool),
    Number(u64),
    Fraction(f64),
    Text(String),
    Bytes(Vec<u8>),
    List(Vec<Tree>),
    Object(Vec<(String, Tree)>),
    /// An object with field indexes instead of names as its keys.
    Numbered(Vec<Tree>),
}

type Fields = Vec<(String, Tree)>;

/// The positional encodings to try for each object.
const REWRITES: [fn(Fields) -> Tree; 2] =
    [|fields| Tree::List(values(fields)), |fields| if fields.is_empty() { Tree::List(vec![]) } else { Tree::Numbered(values(fields)) }];

fn values(fields: Fields) -> Vec<Tree> {
    fields.into_iter().map(|(_, value)| value).collect()
}

pub fn assert_positional_forms_rejected<T: DeserializeOwned>(label: &str, format: Format, sample: &impl Serialize) {
    let tree: Tree = from_msgpack(&schema::wire::to_msgpack(sample)).expect("a sample is a value");
    for case in 0..count_objects(&tree) * REWRITES.len() {
        let mut countdown = case / REWRITES.len();
        let rewritten = rewrite_nth_object(tree.clone(), &mut countdown, REWRITES[case % REWRITES.len()]);
        // JSON has no numeric keys.
        if format == Format::MessagePack || case % REWRITES.len() == 0 {
            assert!(format.decode::<T>(&format.encode(&rewritten)).is_err(), "{label}: {rewritten:?} was accepted in {format:?}");
        }
    }
}

/// An older node must be able to read what a newer one writes, so an unknown field in any object must be ignored.
pub fn assert_unknown_fields_ignored<T: DeserializeOwned + Serialize + PartialEq>(label: &str, sample: &(impl Serialize + PartialEq<T>)) {
    let tree: Tree = from_msgpack(&schema::wire::to_msgpack(sample)).expect("a sample is a value");
    for object in 0..count_objects(&tree) {
        let newer = |fields: Fields| Tree::Object(fields.into_iter().chain([("newer".into(), Tree::Number(1))]).collect());
        let rewritten = rewrite_nth_object(tree.clone(), &mut { object }, newer);
        match from_msgpack::<T>(&schema::wire::to_msgpack(&rewritten)) {
            // Custom data is a free-form map, which keeps the field.
            Ok(decoded) if schema::wire::to_msgpack(&decoded).len() == schema::wire::to_msgpack(&rewritten).len() => {}
            Ok(decoded) => assert!(*sample == decoded, "{label} decodes differently with an unknown field: {rewritten:?}"),
            // An object that tags a variant may reject the extra key, but not as an unknown field.
            Err(error) => assert!(!error.to_string().contains("unknown field"), "{label}: {error}: {rewritten:?}"),
        }
    }
}

fn count_objects(tree: &Tree) -> usize {
    match tree {
        Tree::List(values) => values.iter().map(count_objects).sum(),
        Tree::Object(fields) => 1 + fields.iter().map(|(_, value)| count_objects(value)).sum::<usize>(),
        _ => 0,
    }
}

/// Returns the tree with `rewrite` applied to its `countdown`th object.
fn rewrite_nth_object(tree: Tree, countdown: &mut usize, rewrite: fn(Fields) -> Tree) -> Tree {
    match tree {
        Tree::Object(fields) if *countdown == 0 => {
            *countdown = usize::MAX;
            rewrite(fields)
        }
        Tree::Object(fields) => {
            *countdown -= 1;
            Tree::Object(fields.into_iter().map(|(name, value)| (name, rewrite_nth_object(value, countdown, rewrite))).collect())
        }
        Tree::List(values) => Tree::List(values.into_iter().map(|value| rewrite_nth_object(value, countdown, rewrite)).collect()),
        other => other,
    }
}

impl Serialize for Tree {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self {
            Tree::Null => s.serialize_unit(),
            Tree::Bool(value) => s.serialize_bool(*value),
            Tree::Number(value) => s.serialize_u64(*value),
            Tree::Fraction(value) => s.serialize_f64(*value),
            Tree::Text(value) => s.serialize_str(value),
            // JSON encodes an ID as text.
            Tree::Bytes(value) if s.is_human_readable() => match value.as_slice().try_into() {
                Ok(id) => schema::Cmid::from_bytes(id).serialize(s),
                Err(_) => s.serialize_bytes(value),
            },
            Tree::Bytes(value) => s.serialize_bytes(value),
            Tree::List(values) => values.serialize(s),
            Tree::Object(fields) => {
                let mut map = s.serialize_map(Some(fields.len()))?;
                fields.iter().try_for_each(|(name, value)| map.serialize_entry(name, value))?;
                map.end()
            }
            Tree::Numbered(values) => {
                let mut map = s.serialize_map(Some(values.len()))?;
                values.iter().enumerate().try_for_each(|(index, value)| map.serialize_entry(&index, value))?;
                map.end()
            }
        }
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        d.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }
    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }
    fn visit_bool<E>(self, value: bool) -> Result<Tree, E> {
        Ok(Tree::Bool(value))
    }
    fn visit_u64<E>(self, value: u64) -> Result<Tree, E> {
        Ok(Tree::Number(value))
    }
    fn visit_f64<E>(self, value: f64) -> Result<Tree, E> {
        Ok(Tree::Fraction(value))
    }
    fn visit_str<E>(self, value: &str) -> Result<Tree, E> {
        Ok(Tree::Text(value.to_owned()))
    }
    fn visit_bytes<E>(self, value: &[u8]) -> Result<Tree, E> {
        Ok(Tree::Bytes(value.to_owned()))
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Tree, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = access.next_element()? {
            values.push(value);
        }
        Ok(Tree::List(values))
    }
    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Tree, A::Error> {
        let mut fields = Vec::new();
        while let Some(field) = access.next_entry()? {
            fields.push(field);
        }
        Ok(Tree::Object(fields))
    }
}
