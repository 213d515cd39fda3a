//! Mutants that leave a field out of a serialized struct, such as a snapshot.

use syn::{Attribute, Field, ItemStruct};

use super::{Finder, range};
use crate::mutation::mutant::{Change, Kind};

/// What these mutants call. A switch cannot turn `#[serde(skip)]` on, so the field is read and then reset.
pub(in crate::mutation) const SKIP_FIELD: &str = "
#[allow(dead_code)]
fn skip_field<'de, const NUMBER: u32, D, T>(input: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::Deserialize<'de> + Default,
{
    T::deserialize(input).map(|value| if mutant(NUMBER) { T::default() } else { value })
}
";

impl Finder<'_> {
    /// Adds `#[serde(skip)]` to each field of a struct that derives `Deserialize`.
    pub(super) fn skip_fields(&mut self, item: &ItemStruct) {
        let is_derive = |attribute: &&Attribute| {
            attribute.path().is_ident("derive") && self.text(*attribute).contains("Deserialize")
        };
        let Some(derive) = item.attrs.iter().find(is_derive) else { return };
        self.function = (item.ident.to_string(), range(derive).start..range(item).end);
        let is_plain = |field: &&Field| field.attrs.iter().all(|attribute| attribute.path().is_ident("doc"));
        for field in item.fields.iter().filter(is_plain) {
            let Some(name) = &field.ident else { continue };
            let start = match field.vis {
                syn::Visibility::Inherited => range(name).start,
                _ => range(&field.vis).start,
            };
            let change = Change { range: start..start, replacement: "#[serde(skip)] ".into() };
            let number = self.add(Kind::Deleted, start, &format!("`{name}` is not serialized"), Some(change));
            let attribute = format!("#[serde(deserialize_with = \"crate::skip_field::<{number}, _, _>\")] ");
            self.edits.insert(start, attribute, Some(number));
        }
    }
}
