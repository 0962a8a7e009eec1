//! What reports say if `HashMap` and `rand` do not follow the seed of a case.

use rcsim::internal::has_saved_case;

/// The reason or the remedy; `None` if they are seeded.
pub(crate) fn obstacle() -> Option<&'static str> {
    #[cfg(feature = "seeded-entropy")]
    return (!crate::entropy::works()).then_some(
        "the feature `seeded-entropy` has no effect in this build; it needs Linux, macOS or Windows, a statically \
         linked standard library, and the default backend of `getrandom`",
    );
    #[cfg(not(feature = "seeded-entropy"))]
    Some("use the feature `seeded-entropy`")
}

/// A warning for users who count on repetition: they have asked for seeding, or replay a case.
pub(crate) fn caveat() -> Option<String> {
    let obstacle = obstacle()?;
    if !cfg!(feature = "seeded-entropy") && !has_saved_case() {
        return None;
    }
    Some(format!("`HashMap` and `rand` were not seeded, so another run of a case may differ: {obstacle}"))
}
