//! The help and the reference list the same commands.

use crate::binary::rcsim;

#[test]
fn the_contents_of_the_reference_name_every_command_that_has_a_page() {
    // The help says all about these, except for `grade`, which the manual covers.
    let without_page = ["grade", "list", "completions", "man"];
    let contents = include_str!("../../../../docs/reference/README.md");
    let help = rcsim(&["-h"]).stdout;
    let (list, _) = help.split_once("`rcsim help COMMAND`").expect("the list ends with a hint");
    let names = list.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = Vec::from_iter(names.filter(|name| !name.is_empty() && !without_page.contains(name)));
    assert!(names.len() > 20, "{names:?}");
    for name in names {
        let is_named = contents.contains(&format!("`{name}`")) || contents.contains(&format!("`{name} "));
        assert!(is_named, "docs/reference/README.md lacks `{name}`");
    }
}

#[test]
fn a_command_that_runs_no_binary_hides_their_option_but_accepts_it() {
    for (name, is_shown) in [("lab", false), ("serve", false), ("explore", true)] {
        let help = rcsim(&[name, "--include-bug", "all", "--help"]);
        assert_eq!((help.code, help.stdout.contains("--include-bug")), (0, is_shown), "{name}");
    }
}
