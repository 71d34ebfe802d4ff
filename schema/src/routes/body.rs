//! Links a route to the type of its request or response body. JSON schemas exist only with the `generate` feature.

/// A type that can be a JSON body.
#[cfg(feature = "generate")]
pub(crate) trait BodyType: schemars::JsonSchema {}
#[cfg(feature = "generate")]
impl<T: schemars::JsonSchema> BodyType for T {}

/// A type that can be a JSON body.
#[cfg(not(feature = "generate"))]
pub(crate) trait BodyType {}
#[cfg(not(feature = "generate"))]
impl<T> BodyType for T {}

/// The type of a request or response body.
#[derive(Clone, Copy, Debug)]
pub struct Body {
    /// Returns the Rust path of the type.
    pub type_name: fn() -> &'static str,
    /// Returns the name of the type in the API documents.
    #[cfg(feature = "generate")]
    pub schema_name: fn() -> std::borrow::Cow<'static, str>,
    /// Adds the type's schema to a generator.
    #[cfg(feature = "generate")]
    pub register: fn(&mut schemars::SchemaGenerator) -> schemars::Schema,
}

impl Body {
    pub(super) const fn of<T: BodyType>() -> Self {
        Self {
            type_name: std::any::type_name::<T>,
            #[cfg(feature = "generate")]
            schema_name: T::schema_name,
            #[cfg(feature = "generate")]
            register: schemars::SchemaGenerator::subschema_for::<T>,
        }
    }
}
