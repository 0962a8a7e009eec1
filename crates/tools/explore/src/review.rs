//! The experiments of `rcsim review`. They have no checks of their own: each situation is a scenario, and gets the verdict
//! that `rcsim run` would give it.
//!
//! | Module | Contents |
//! |---|---|
//! | [`situations`] | the scenarios that are tried |
//! | [`trials`] | their runs and figures |
//! | [`changes`] | the changes that help, tested together |

pub mod changes;
pub mod situations;
pub mod trials;

use rcsim_protocol::Settings;
use rcsim_scenario::setting_value;

/// The settings of a node that a scenario gives this list.
pub fn settings_of(list: &[(String, String)]) -> Settings {
    let mut settings = Settings::default();
    for (name, value) in list {
        // The reader has checked them, but for a version that may have more settings than the default one.
        _ = settings.set(name, &setting_value(name, value));
    }
    settings
}
