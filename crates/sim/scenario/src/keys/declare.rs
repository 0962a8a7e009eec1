//! The macros that declare types of the format.

/// Declares a struct that stands in the format as an object; the text behind `=` is its name in messages and in the
/// documentation. After `where` it says how its keys depend on each other. Fields under `also` have no key, and are read
/// and written by hand. So are the keys under `keys`, which have no field, because reading resolves them.
macro_rules! object {
    (
        $(#[doc = $about:literal])+
        $(#[derive($($derived:ident),+)])?
        $visibility:vis struct $name:ident = $title:literal $(where [$($rule:expr),+ $(,)?])? {
            $($(#[doc = $doc:literal])* $shown:vis $field:ident: $type:ty = $key:expr,)+
        }
        $(also { $($(#[doc = $more_doc:literal])+ pub $more:ident: $more_type:ty,)+ })?
        $(keys { $($(#[doc = $loose_doc:literal])+ $loose_type:ty = $loose_key:expr,)+ })?
    ) => {
        $(#[doc = $about])+
        $(#[derive($($derived),+)])?
        $visibility struct $name {
            $($(#[doc = $doc])* $shown $field: $type,)+
            $($($(#[doc = $more_doc])+ pub $more: $more_type,)+)?
        }

        impl $name {
            /// Its part of the table.
            pub(crate) const OBJECT: $crate::table::ObjectSpec = $crate::table::ObjectSpec {
                name: $title,
                doc: $crate::keys::sentence(concat!($($about),+)),
                keys: &[
                    $($key.key(concat!($($doc),*), <$type as $crate::keys::KeyValue>::KIND),)+
                    $($($loose_key.key(concat!($($loose_doc),+), <$loose_type as $crate::keys::KeyValue>::KIND),)+)?
                ],
                rules: &[$($($rule),+)?],
            };

            /// Its keys with their values.
            pub(crate) fn write_keys(&self) -> Vec<(String, $crate::json::Json)> {
                let mut keys = $crate::keys::KeyWriter::new($name::OBJECT.keys);
                $(keys.put(&self.$field);)+
                keys.done()
            }
        }

        impl $crate::keys::KeyValue for $name {
            const KIND: $crate::table::ValueKind = $crate::table::ValueKind::Object(&$name::OBJECT);

            fn read(
                node: &$crate::source::TreeNode,
                _: &$crate::table::ValueKind,
                reading: &mut $crate::read::Reading<'_>,
            ) -> Option<$name> {
                let mut keys = $crate::keys::KeyReader::new($name::OBJECT.keys, Some(node), reading);
                $(let $field = keys.next();)+
                Some($name { $($field: $field?,)+ $($($more: Default::default(),)+)? })
            }

            fn write(&self, _: &$crate::table::ValueKind) -> Option<$crate::json::Json> {
                Some($crate::json::Json::Object(self.write_keys()))
            }
        }
    };
}

/// Declares an enum whose variants stand in the format as objects, each known by its first key. A variant has one of three
/// forms:
///
/// * `Name(Type = key)`.
/// * `Name { field: Type = key, … }`. Keys that stand in an object of their own are written as
///   `"title" { //! about it … field: Type = key, … } = key`, and are fields like the others.
/// * `Name by Keys { field: Type, … }`: its keys are those of the object `Keys`, which `From` converts in both directions.
///   Further variants with the same first key follow under `also`.
///
/// A variant under `also` without `by` is no object, and is read and written by hand. `[Kind]` behind the name of the enum
/// names an enum that has the same variants without fields, and adds the method `variant_kind`.
macro_rules! variants {
    (
        $(#[$attribute:meta])*
        $visibility:vis enum $name:ident $([$kind:ident])? {
            $(
                $(#[doc = $about:literal])+
                $variant:ident
                $(($(#[doc = $only_doc:literal])+ $only:ty = $only_key:expr $(,)?))?
                $({$(
                    $(#[doc = $doc:literal])+
                    $($title:literal $(where [$($rule:expr),+ $(,)?])? {
                        $(#![doc = $inner:literal])+
                        $($(#[doc = $part_doc:literal])+ $part:ident: $part_type:ty = $part_key:expr,)+
                    })?
                    $($field:ident: $type:ty)?
                    = $key:expr
                ),+ $(,)?})?
                $(by $keys:ident $({ $($fields:tt)* })? $(($($types:tt)*))?)?
            ),+ $(,)?
        }
        $(also {
            $($(#[doc = $more_about:literal])+ $more:ident $(as $like:ident)? $(by $more_keys:ident)?
                $({ $($more_fields:tt)* })? $(($($more_types:tt)*))?),+ $(,)?
        })?
    ) => {
        // The type.
        $(#[$attribute])*
        $visibility enum $name {
            $(
                $(#[doc = $about])+
                $variant
                $(($(#[doc = $only_doc])+ $only))?
                $({$(
                    $(#[doc = $doc])+
                    $($field: $type,)?
                    $($($(#[doc = $part_doc])+ $part: $part_type,)+)?
                )+})?
                $($({ $($fields)* })? $(($($types)*))?)?,
            )+
            $($($(#[doc = $more_about])+ $more $({ $($more_fields)* })? $(($($more_types)*))?,)+)?
        }

        const _: () = {
            use $crate::keys::{KeyReader, KeyWriter, KeyValue, sentence};
            use $crate::table::{Key, ObjectSpec};

            /// The keys of each variant.
            struct VariantKeys;

            #[expect(non_upper_case_globals, reason = "they are called as the variants are")]
            impl VariantKeys {
                $(const $variant: &[Key] =
                    $(&[$only_key.key(concat!($($only_doc),+), <$only as KeyValue>::KIND)])?
                    $(&[$($key.key(
                        concat!($($doc),+),
                        $(<$type as KeyValue>::KIND)?
                        $($crate::table::ValueKind::Object(&ObjectSpec {
                            name: $title,
                            doc: sentence(concat!($($inner),+)),
                            keys: &[$($part_key.key(concat!($($part_doc),+), <$part_type as KeyValue>::KIND)),+],
                            rules: &[$($($rule),+)?],
                        }))?
                    )),+])?
                    $($keys::OBJECT.keys)?;)+
            }

            impl $name {
                /// Its variants in the table.
                pub(crate) const VARIANTS: &[ObjectSpec] = &[$(ObjectSpec {
                    name: VariantKeys::$variant[0].name,
                    doc: sentence(concat!($($about),+)),
                    keys: VariantKeys::$variant,
                    rules: &[],
                }),+];

                /// Reads the variant whose first key is `tag`.
                pub(crate) fn read_variant(
                    tag: &str,
                    node: &$crate::source::TreeNode,
                    reading: &mut $crate::read::Reading<'_>,
                ) -> Option<$name> {
                    $(if tag == VariantKeys::$variant[0].name {
                        $(return KeyReader::new(VariantKeys::$variant, Some(node), reading).next::<$only>().map($name::$variant);)?
                        $(return <$keys as KeyValue>::read(node, &$keys::KIND, reading).map($name::from);)?
                        $(
                            let mut keys = KeyReader::new(VariantKeys::$variant, Some(node), reading);
                            $(
                                $(let $field = keys.next::<$type>();)?
                                $(
                                    let mut inside = keys.inside();
                                    $(let $part = inside.next::<$part_type>();)+
                                )?
                            )+
                            return Some($name::$variant { $($($field: $field?,)? $($($part: $part?,)+)?)+ });
                        )?
                    })+
                    None
                }

                /// Its keys with their values.
                pub(crate) fn write_keys(&self) -> Vec<(String, $crate::json::Json)> {
                    match self {
                        $(
                            $($name::$variant(only) => KeyWriter::new(VariantKeys::$variant).put::<$only>(only).done(),)?
                            $($name::$variant { .. } => $keys::from(self.clone()).write_keys(),)?
                            $($name::$variant { $($($field,)? $($($part,)+)?)+ } => {
                                let mut keys = KeyWriter::new(VariantKeys::$variant);
                                $(
                                    $(keys.put($field);)?
                                    $(keys.put_inside(&|keys| { $(keys.put($part);)+ });)?
                                )+
                                keys.done()
                            })?
                        )+
                        $($($($name::$more { .. } => $more_keys::from(self.clone()).write_keys(),)?)+)?
                        #[allow(unreachable_patterns, reason = "only some enums have variants without keys")]
                        _ => Vec::new(),
                    }
                }
            }
        };

        variants!(@kinds $($kind)? $name { $($variant)+ } $($($more $($like)?)+)?);
    };
    (@kinds $name:ident { $($variants:tt)* } $($more:ident)*) => {};
    (@kinds $kind:ident $name:ident { $($variant:ident)+ } $($more:ident $like:ident)*) => {
        impl $name {
            /// The kind that has the name of this variant.
            pub(crate) const fn variant_kind(&self) -> $kind {
                match self {
                    $($name::$variant { .. } => $kind::$variant,)+
                    $($name::$more { .. } => $kind::$like,)*
                }
            }
        }
    };
}

/// Converts variants that are declared `by` their keys, in both directions: each side is a pattern and a value, and the first
/// row that fits counts.
macro_rules! same {
    ($($name:ident::$variant:ident $fields:tt = $keys:ident $(::$tag:ident)? $({ $($inner:tt)* })? $(($($only:tt)*))?),+ $(,)?) => {
        same!(@from $($keys)+, $($name)+, $($keys $(::$tag)? $({ $($inner)* })? $(($($only)*))? => $name::$variant $fields,)+);
        same!(@from $($name)+, $($keys)+, $($name::$variant $fields => $keys $(::$tag)? $({ $($inner)* })? $(($($only)*))?,)+);
    };
    (@from $from:ident $($same:ident)*, $to:ident $($also:ident)*, $($rows:tt)+) => {
        impl From<$from> for $to {
            fn from(value: $from) -> $to {
                #[allow(unreachable_patterns, reason = "several rows may have the same keys")]
                match value {
                    $($rows)+
                    other => unreachable!("{other:?} has other keys"),
                }
            }
        }
    };
}

/// Declares an enum whose variants are words, each with its meaning; the first is the default.
macro_rules! words {
    ($(#[doc = $doc:literal])+ $name:ident { $($(#[doc = $about:literal])+ $variant:ident = $word:literal,)+ }) => {
        $(#[doc = $doc])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[allow(unreachable_pub, reason = "some of these enums are only used while reading")]
        pub enum $name {
            $($(#[doc = $about])+ $variant,)+
        }

        #[allow(unreachable_pub, reason = "as for the enum")]
        impl $name {
            /// Each of them, with its word in the file.
            pub const ALL: &'static [($name, &'static str)] = &[$(($name::$variant, $word)),+];

            /// The word, as in the file.
            pub const fn word(self) -> &'static str {
                Self::ALL[self as usize].1
            }

            /// What this word means.
            pub fn from_word(word: &str) -> Option<$name> {
                Self::ALL.iter().find(|(_, known)| *known == word).map(|(it, _)| *it)
            }
        }

        impl Default for $name {
            fn default() -> $name {
                Self::ALL[0].0
            }
        }

        impl $crate::keys::KeyValue for $name {
            const KIND: $crate::table::ValueKind =
                $crate::table::ValueKind::Word(&[$(($word, $crate::keys::sentence(concat!($($about),+)))),+]);

            fn read(
                node: &$crate::source::TreeNode,
                _: &$crate::table::ValueKind,
                _: &mut $crate::read::Reading<'_>,
            ) -> Option<$name> {
                $name::from_word(node.text()?)
            }

            fn write(&self, _: &$crate::table::ValueKind) -> Option<$crate::json::Json> {
                Some($crate::json::Json::text(self.word()))
            }
        }
    };
}

pub(crate) use {object, same, variants, words};
