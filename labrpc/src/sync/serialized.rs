//! Formats a serializable value as a derived `Debug` would, so that it can be watched without one.

use std::any::type_name;
use std::fmt::{self, Debug, Display, Formatter};

use serde::ser::{self, Serialize, Serializer};

#[repr(transparent)]
pub(super) struct Serialized<T>(pub(super) T);

impl<T: Serialize> Debug for Serialized<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.serialize(Printer(f))
    }
}

struct Printer<'a, 'b>(&'a mut Formatter<'b>);

/// A collection, a tuple or a struct that is being printed.
struct Compound<'a, 'b> {
    out: &'a mut Formatter<'b>,
    separator: &'static str,
    close: &'static str,
}

type Opened<'a, 'b> = Result<Compound<'a, 'b>, fmt::Error>;

impl<'a, 'b> Printer<'a, 'b> {
    fn open(self, name: &str, open: &str, close: &'static str) -> Opened<'a, 'b> {
        write!(self.0, "{name}{open}").map(|()| Compound { out: self.0, separator: "", close })
    }
}

impl Compound<'_, '_> {
    fn item<T: Serialize + ?Sized>(&mut self, name: Option<&str>, value: &T) -> fmt::Result {
        self.out.write_str(std::mem::replace(&mut self.separator, ", "))?;
        name.map_or(Ok(()), |name| write!(self.out, "{name}: "))?;
        value.serialize(Printer(self.out))
    }
}

macro_rules! primitives {
    ($($method:ident: $type:ty),*) => {$(
        fn $method(self, value: $type) -> fmt::Result {
            Debug::fmt(&value, self.0)
        }
    )*};
}

impl<'a, 'b> Serializer for Printer<'a, 'b> {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Compound<'a, 'b>;
    type SerializeTuple = Compound<'a, 'b>;
    type SerializeTupleStruct = Compound<'a, 'b>;
    type SerializeTupleVariant = Compound<'a, 'b>;
    type SerializeMap = Compound<'a, 'b>;
    type SerializeStruct = Compound<'a, 'b>;
    type SerializeStructVariant = Compound<'a, 'b>;

    primitives! {
        serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_i128: i128,
        serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_u128: u128,
        serialize_f32: f32, serialize_f64: f64, serialize_bool: bool, serialize_char: char,
        serialize_str: &str, serialize_bytes: &[u8]
    }

    fn collect_str<T: Display + ?Sized>(self, value: &T) -> fmt::Result {
        value.fmt(self.0)
    }

    fn serialize_none(self) -> fmt::Result {
        self.0.write_str("None")
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> fmt::Result {
        self.serialize_newtype_struct("Some", value)
    }

    fn serialize_unit(self) -> fmt::Result {
        self.0.write_str("()")
    }

    fn serialize_unit_struct(self, name: &str) -> fmt::Result {
        self.0.write_str(name)
    }

    fn serialize_unit_variant(self, _: &str, _: u32, name: &str) -> fmt::Result {
        self.0.write_str(name)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &str, value: &T) -> fmt::Result {
        write!(self.0, "{name}({:?})", Serialized(value))
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &str,
        _: u32,
        name: &'static str,
        value: &T,
    ) -> fmt::Result {
        self.serialize_newtype_struct(name, value)
    }

    fn serialize_seq(self, _: Option<usize>) -> Opened<'a, 'b> {
        self.open("", "[", "]")
    }

    /// To serde, a set is a sequence. Only its type's name tells them apart; if that is unfamiliar, it appears as a list.
    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, elements: I) -> fmt::Result {
        let is_set = type_name::<I>().split('<').next().is_some_and(|name| name.ends_with("Set"));
        let mut compound = if is_set { self.open("", "{", "}")? } else { self.serialize_seq(None)? };
        for element in elements {
            compound.item(None, &element)?;
        }
        compound.out.write_str(compound.close)
    }

    /// To serde, an array is a tuple.
    fn serialize_tuple(self, _: usize) -> Opened<'a, 'b> {
        self.open("", "[", "]")
    }

    fn serialize_tuple_struct(self, name: &str, _: usize) -> Opened<'a, 'b> {
        self.open(name, "(", ")")
    }

    fn serialize_tuple_variant(self, _: &str, _: u32, name: &str, _: usize) -> Opened<'a, 'b> {
        self.open(name, "(", ")")
    }

    fn serialize_map(self, _: Option<usize>) -> Opened<'a, 'b> {
        self.open("", "{", "}")
    }

    fn serialize_struct(self, name: &str, _: usize) -> Opened<'a, 'b> {
        self.open(name, " { ", " }")
    }

    fn serialize_struct_variant(self, _: &str, _: u32, name: &str, _: usize) -> Opened<'a, 'b> {
        self.open(name, " { ", " }")
    }
}

macro_rules! compounds {
    ($($trait:ident::$method:ident($($name:ident)?)),*) => {$(
        impl ser::$trait for Compound<'_, '_> {
            type Ok = ();
            type Error = fmt::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> fmt::Result {
                self.item(None$(.or(Some($name)))?, value)
            }

            fn end(self) -> fmt::Result {
                self.out.write_str(self.close)
            }
        }
    )*};
}

compounds! {
    SerializeSeq::serialize_element(), SerializeTuple::serialize_element(),
    SerializeTupleStruct::serialize_field(), SerializeTupleVariant::serialize_field(),
    SerializeStruct::serialize_field(name), SerializeStructVariant::serialize_field(name)
}

impl ser::SerializeMap for Compound<'_, '_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> fmt::Result {
        self.item(None, key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> fmt::Result {
        self.separator = ": ";
        self.item(None, value)
    }

    fn end(self) -> fmt::Result {
        self.out.write_str(self.close)
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_types, reason = "students may use it")]
mod tests {
    use std::collections::{BTreeSet, HashSet, VecDeque};

    use super::*;

    #[test]
    fn only_a_set_has_braces() {
        let sets = vec![BTreeSet::from([1, 3]), BTreeSet::new()];
        assert_eq!(format!("{:?}", Serialized(sets)), "[{1, 3}, {}]");
        assert_eq!(format!("{:?}", Serialized(HashSet::from([7]))), "{7}");
        assert_eq!(format!("{:?}", Serialized(VecDeque::from([7]))), "[7]");
    }
}
