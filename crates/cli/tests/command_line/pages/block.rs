//! The fenced blocks of a page, with the directives in the HTML comments above them.

use std::fs;
use std::ops::Range;

use regex_lite::Regex;

use super::{excerpt, repository};

const DIRECTIVES: [&str; 7] = ["file", "include", "setup", "show", "exit", "mask", "needs"];

/// A block that has commands or directives.
#[derive(Debug, Default)]
pub(super) struct Block {
    /// The line number of the opening fence.
    pub(super) line: usize,
    /// The bytes of the page between the fences.
    pub(super) position: Range<usize>,
    /// The commands of a `console` block, without their prompts.
    pub(super) commands: Vec<String>,
    /// Hidden commands that run first.
    pub(super) setup: Vec<String>,
    /// The name under which the content is saved.
    pub(super) file: Option<String>,
    /// The expected exit code of the last command.
    pub(super) exit_code: Option<i32>,
    pub(super) masks: Vec<Regex>,
    pub(super) needs_server: bool,
    body: String,
    include: Option<String>,
    show: Option<String>,
}

impl Block {
    /// The text of a block without commands: the included file, or else the text in the page.
    pub(super) fn content(&self) -> Result<String, String> {
        let Some(path) = &self.include else {
            return Ok(self.body.clone());
        };
        let text = fs::read_to_string(repository().join(path));
        let text = text.map_err(|error| format!("cannot read {path}: {error}"))?;
        // The tiers are ours. With this attribute, a reader's `cargo test` would check nothing.
        self.excerpt(&text.replace("#[ignore = \"slow\"]\n", ""))
    }

    /// The lines of `text` that the `show` directive selects.
    pub(super) fn excerpt(&self, text: &str) -> Result<String, String> {
        self.show.as_ref().map_or_else(|| Ok(text.to_owned()), |parts| excerpt::select(parts, text))
    }

    fn apply(&mut self, name: &str, value: &str) -> Result<(), String> {
        match (name, value) {
            ("file", _) => self.file = Some(value.to_owned()),
            ("include", _) => self.include = Some(value.to_owned()),
            ("setup", _) => self.setup.push(value.to_owned()),
            ("show", _) => self.show = Some(value.to_owned()),
            ("exit", _) => {
                self.exit_code = Some(value.parse().map_err(|_| format!("`{value}` is no number"))?)
            }
            ("mask", _) => self.masks.push(excerpt::pattern(value)?),
            ("needs", "redis-server") => self.needs_server = true,
            _ => return Err(format!("unknown directive `{name}: {value}`")),
        }
        Ok(())
    }
}

/// Finds the blocks that have commands or directives. An error begins with its line number.
pub(super) fn parse(page: &str) -> Result<Vec<Block>, String> {
    let mut blocks = Vec::new();
    let mut directives = Vec::new();
    let mut end = 0;
    let mut lines = (1..).zip(page.split_inclusive('\n')).map(|(number, line)| {
        end += line.len();
        (number, line.trim_end(), end - line.len()..end)
    });
    while let Some((number, line, bytes)) = lines.next() {
        if let Some(directive) = directive(line) {
            directives.push(directive);
        } else if line.starts_with("```") {
            let language = line.trim_start_matches('`');
            let fence = &line[..line.len() - language.len()];
            let (_, _, closing) =
                lines.find(|(_, line, _)| *line == fence).ok_or(format!("{number}: the block never ends"))?;
            if language == "console" || !directives.is_empty() {
                let position = bytes.end..closing.start;
                let body = page[position.clone()].to_owned();
                let block = Block { line: number, position, body, ..Block::default() };
                blocks.push(
                    complete(block, language, &directives).map_err(|error| format!("{number}: {error}"))?,
                );
            }
            directives.clear();
        } else if line.trim_start() == "```console" {
            return Err(format!("{number}: an indented `console` block would not be run"));
        } else if directives.drain(..).any(|(name, _)| DIRECTIVES.contains(&name)) {
            return Err(format!("{number}: a directive must be directly above its block"));
        }
    }
    Ok(blocks)
}

/// Splits `<!-- name: value -->`.
fn directive(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.strip_prefix("<!-- ")?.strip_suffix(" -->")?.split_once(": ")?;
    (!name.contains(' ')).then_some((name, value))
}

fn complete(mut block: Block, language: &str, directives: &[(&str, &str)]) -> Result<Block, String> {
    for (name, value) in directives {
        block.apply(name, value)?;
    }
    if language != "console" {
        return Ok(block);
    }
    if !block.body.starts_with("$ ") {
        return Err("a `console` block must begin with `$ `".to_owned());
    }
    for line in block.body.lines() {
        match block.commands.last_mut() {
            Some(command) if command.ends_with('\\') => *command += &format!("\n{line}"),
            _ => block.commands.extend(line.strip_prefix("$ ").map(str::to_owned)),
        }
    }
    Ok(block)
}
