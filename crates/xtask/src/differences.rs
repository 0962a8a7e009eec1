//! The known differences between the model and server binaries, which `docs/internals/measuring.md` lists.
//!
//! `lockstep` and `scenarios` accept a listed difference, and fail if it is gone.

/// The end of the message about a listed difference that is gone.
pub(crate) const STALE: &str = "no longer differs: remove it from crates/xtask/src/differences.txt";

/// A run in which the model and a binary are compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Case<'a> {
    /// A committed scenario, by its name.
    Scenario(&'a str),
    /// A generated scenario of `lockstep`, with a server such as `Redis 7.0.15`.
    Turns { server: &'a str, seed: u64 },
}

/// The reason why this run is known to differ.
pub(crate) fn find(case: &Case<'_>) -> Option<&'static str> {
    rows().find(|(listed, _)| listed == case).map(|(_, reason)| reason)
}

/// Each case with its reason.
fn rows() -> impl Iterator<Item = (Case<'static>, &'static str)> {
    let lines =
        include_str!("differences.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.flat_map(|line| {
        let (cases, reason) = line.split_once(" | ").expect("a line is CASES | REASON");
        cases.split(", ").map(move |case| match case.split_once(" seed ") {
            Some((server, seed)) => {
                (Case::Turns { server, seed: seed.parse().expect("a seed is a number") }, reason)
            }
            None => (Case::Scenario(case), reason),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN: &str = "<!-- differences: begin -->\n";
    const END: &str = "<!-- differences: end -->";

    fn table() -> String {
        let mut text = "| Run | Difference |\n|---|---|\n".to_owned();
        for same_reason in rows().collect::<Vec<_>>().chunk_by(|one, other| one.1 == other.1) {
            let name = |(case, _): &(Case<'_>, _)| match case {
                Case::Scenario(name) => format!("`{name}`"),
                Case::Turns { server, seed } => format!("turn by turn: {server}, seed {seed}"),
            };
            text += &format!(
                "| {} | {} |\n",
                same_reason.iter().map(name).collect::<Vec<_>>().join("<br>"),
                same_reason[0].1
            );
        }
        text
    }

    #[test]
    fn the_page_has_the_list() {
        let path = crate::root().join("docs/internals/measuring.md");
        let page = std::fs::read_to_string(&path).expect("the page exists");
        let (head, rest) = page.split_once(BEGIN).expect("the page has the first mark");
        let (_, tail) = rest.split_once(END).expect("the page has the second mark");
        let renewed = format!("{head}{BEGIN}{}{END}{tail}", table());
        if std::env::var_os("RCSIM_BLESS").is_some() {
            return std::fs::write(&path, renewed).expect("the page can be written");
        }
        assert_eq!(page, renewed, "RCSIM_BLESS=1 cargo test -p rcsim-xtask renews the page");
    }

    #[test]
    fn each_listed_scenario_exists() {
        let scenarios = crate::scenarios::committed_scenarios().expect("the scenarios are valid");
        for (case, _) in rows() {
            assert!(!matches!(case, Case::Scenario(name) if !scenarios.contains_key(name)), "{case:?}");
        }
    }
}
