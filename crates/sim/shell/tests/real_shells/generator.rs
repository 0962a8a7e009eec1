//! Draws scripts from a grammar; the head of `grammar.txt` explains its form.

use std::collections::BTreeMap;

use rcsim_shell::Dialect;

use super::random::Random;

/// Beyond this depth a rule takes its first alternative, so that every script ends.
const DEEPEST: u32 = 7;

pub(crate) struct Grammar<'t> {
    rules: BTreeMap<&'t str, Vec<&'t str>>,
    dialect: Dialect,
}

impl<'t> Grammar<'t> {
    pub(crate) fn new(text: &'t str, dialect: Dialect) -> Grammar<'t> {
        let mut rules = BTreeMap::<_, Vec<_>>::new();
        let mut name = "";
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            match line.strip_prefix("  ") {
                Some(alternatives) => rules.entry(name).or_default().extend(alternatives.split(" ¦ ")),
                None => name = line,
            }
        }
        Grammar { rules, dialect }
    }

    pub(crate) fn script(&self, seed: u64) -> String {
        self.draw("script", 0, &mut Random(seed)).replace('¶', "\n").replace('∅', "")
    }

    fn draw(&self, rule: &str, depth: u32, random: &mut Random) -> String {
        let alternatives = self.rules.get(rule).unwrap_or_else(|| panic!("the grammar has no rule {rule}"));
        let mut rest = loop {
            let drawn = alternatives[if depth > DEEPEST { 0 } else { random.index(alternatives.len()) }];
            // Syntax of bash ends most scripts of the other shells, so they get it less often.
            match drawn.strip_prefix('§') {
                Some(_) if self.dialect != Dialect::Bash && random.index(6) > 0 => (),
                stripped => break stripped.unwrap_or(drawn),
            }
        };
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once('‹') {
            let (inner, after) = after.split_once('›').expect("a rule's name is closed");
            text += before;
            text += &self.draw(inner, depth + 1, random);
            rest = after;
        }
        text + rest
    }
}
