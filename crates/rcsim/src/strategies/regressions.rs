//! Keeps the failing cases of a property beside the user's `Cargo.toml`, and gives them back in later runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use rcsim_scenario::Scenario;

use super::Case;
use crate::layout;

const FOLDER: &str = "rcsim-regressions";
/// Cargo sets it for the tests that it runs.
pub(super) const PACKAGE_VARIABLE: &str = "CARGO_MANIFEST_DIR";
/// A part that is the same in so many cases counts as fixed by the test.
const SAMPLES: usize = 32;

/// How many properties each test has run with each label.
static RUNS: Mutex<BTreeMap<(String, String), u32>> = Mutex::new(BTreeMap::new());

/// The folder with the saved cases of one property.
pub(super) struct Regressions(PathBuf);

impl Regressions {
    /// The folder of the next property that the thread's test runs; `None` outside a test that Cargo has started.
    ///
    /// Its name has no line number, so that it survives edits. The `labels` of a property's claims tell it from the others
    /// of its test, and so does its position among those with equal labels.
    pub(super) fn of_next_property(labels: &[String]) -> Option<Regressions> {
        let package = PathBuf::from(std::env::var_os(PACKAGE_VARIABLE)?);
        let thread = std::thread::current();
        let test = thread.name().filter(|name| *name != "main")?;
        let binary = std::env::current_exe().ok()?;
        // Cargo ends the name with a hash of the build.
        let (target, _) = binary.file_stem()?.to_str()?.rsplit_once('-')?;

        let label = if labels.is_empty() { "cases".to_owned() } else { slug(&labels.join(" ")) };
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        let number = *runs.entry((test.to_owned(), label.clone())).and_modify(|it| *it += 1).or_insert(1);
        let name = if number == 1 { label } else { format!("{label}.{number}") };
        Some(Regressions(package.join(FOLDER).join(slug(&format!("{target} {test}"))).join(name)))
    }

    /// The saved cases in the order of their names, each with the parts that the test fixes today.
    pub(super) fn read(
        &self,
        strategy: &BoxedStrategy<Case>,
        mut runner: TestRunner,
    ) -> Result<Vec<(PathBuf, Case)>, String> {
        let entries = match std::fs::read_dir(&self.0) {
            Ok(entries) => entries,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => {
                return Err(format!("cannot list the saved cases in {}: {error}", self.0.display()));
            }
        };
        let mut paths = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
        paths.retain(|path| path.extension().is_some_and(|ending| ending == "json"));
        paths.sort();

        let trees = (0..SAMPLES).map_while(|_| strategy.new_tree(&mut runner).ok());
        let samples = Vec::from_iter(trees.map(|tree| tree.current().scenario));
        let read = |path: PathBuf| {
            let mut scenario = read_case(&path)?;
            follow_fixed_parts(&mut scenario, &samples);
            Ok((path, Case { seed: scenario.seed.unwrap_or(1), scenario }))
        };
        paths.into_iter().map(read).collect()
    }

    /// Saves a failing case, and returns its path.
    pub(super) fn save(&self, case: &Case) -> Result<PathBuf, String> {
        let text = case.scenario_to_hold().to_json();
        let path = self.0.join(format!("seed-{}.json", case.seed));
        // A file of that name is an earlier failure, which has just passed, and must stay.
        let others = (2..).map(|number| path.with_extension(format!("{number}.json")));
        let path = std::iter::once(path.clone()).chain(others).find(|path| !path.exists());
        let path = path.expect("there are more numbers than files");
        let written = std::fs::create_dir_all(&self.0).and_then(|()| std::fs::write(&path, text));
        written.map(|()| path.clone()).map_err(|error| format!("{}: {error}", path.display()))
    }
}

fn read_case(path: &Path) -> Result<Scenario, String> {
    let name = path.display().to_string();
    let text = std::fs::read_to_string(path).map_err(|error| error.to_string());
    let read = text.and_then(|text| layout::parse_own(&text, &name).map_err(|wrong| wrong.to_string()));
    read.map_err(|why| format!("cannot read the saved case {name}; correct or delete it: {why}"))
}

/// The fix for a failure is usually another setting or another bound in the test. A saved case that kept the old one would
/// fail for ever.
fn follow_fixed_parts(saved: &mut Scenario, samples: &[Scenario]) {
    macro_rules! follow {
        ($($($field:ident).+),+) => {$(
            if let [first, rest @ ..] = samples
                && rest.iter().all(|other| other.$($field).+ == first.$($field).+)
            {
                saved.$($field).+ = Clone::clone(&first.$($field).+);
            }
        )+};
    }
    follow!(cluster, cluster.replicas, cluster.settings, cluster.version, cluster.without, cluster.zones);
    follow!(
        cluster.assumed_version,
        clients,
        network,
        disk,
        process,
        data,
        stated_defaults,
        expect,
        accept,
        election_hooks,
        controller,
        hooks_of_test
    );
}

/// Text as the name of a folder.
fn slug(text: &str) -> String {
    const LONGEST: usize = 100;
    let words = text.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty());
    Vec::from_iter(words).join("-").to_lowercase().chars().take(LONGEST).collect()
}
