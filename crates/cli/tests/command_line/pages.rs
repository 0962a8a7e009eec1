//! Runs the `console` blocks of the manual, and compares their output with the pages.
//!
//! `CONTRIBUTING.md` describes the directives. `RCSIM_BLESS=1` renews the pages. `RCSIM_PAGES=text` selects the pages
//! whose path contains the text.

mod block;
mod excerpt;
mod session;

use std::path::{Path, PathBuf};
use std::{env, fs, panic};

use self::block::Block;
use self::session::Transcript;
use crate::golden_file::assert_golden;

/// Exit codes of a wrong command line, a bug in rcsim, and a program that cannot be started.
const ERROR_CODES: [i32; 4] = [2, 70, 126, 127];

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("the crate is two folders below the root")
}

/// The paths of all Markdown files below a folder, relative to the repository.
fn markdown_files(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(repository().join(folder)).expect("the folder can be read");
    let mut found = Vec::new();
    for entry in entries.map(|entry| entry.expect("the entry can be read")) {
        let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            found.extend(markdown_files(&path));
        } else if path.ends_with(".md") {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Checks all selected pages before it fails, so that one broken page does not keep the others from being renewed.
fn check_pages(server: Option<&Path>) {
    let filter = env::var("RCSIM_PAGES").unwrap_or_default();
    let mut pages = markdown_files("docs");
    pages.push("README.md".to_owned());
    pages.retain(|page| page.contains(&filter));
    assert!(!pages.is_empty(), "no page has `{filter}` in its path");
    pages.retain(|page| panic::catch_unwind(|| check_page(page, server)).is_err());
    assert!(pages.is_empty(), "these pages failed, for the reasons above: {pages:?}");
}

fn check_page(page: &str, server: Option<&Path>) {
    let path = repository().join(page);
    let read = || fs::read_to_string(&path).expect("the page can be read");
    let text = read();
    let mut blocks = block::parse(&text).unwrap_or_else(|error| panic!("{page}:{error}"));
    if server.is_none() {
        blocks.retain(|block| !block.needs_server);
    } else if !blocks.iter().any(|block| block.needs_server) {
        return;
    }
    if blocks.is_empty() {
        return;
    }
    let transcripts = session::run(page, &blocks, server);
    let mut renewed = text.clone();
    let mut errors = Vec::new();
    // Backwards, so that the positions of the remaining blocks stay valid.
    for (block, transcripts) in blocks.iter().zip(transcripts).rev() {
        match transcripts.and_then(|transcripts| render(block, &transcripts)) {
            Ok(body) => renewed.replace_range(block.position.clone(), &body),
            Err(error) => errors.push(format!("{page}:{}: {error}", block.line)),
        }
    }
    assert!(read() == text, "{page} was edited while its commands ran: run the test again");
    assert_golden(&path, &renewed);
    errors.reverse();
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

/// The text that belongs between the fences of a block.
fn render(block: &Block, transcripts: &[Transcript]) -> Result<String, String> {
    let Some((last, earlier)) = transcripts.split_last() else {
        return block.content();
    };
    let mut body = String::new();
    for transcript in earlier {
        check_exit_code(transcript, None)?;
        body += &format!("$ {}\n{}", transcript.command, transcript.output);
    }
    check_exit_code(last, block.exit_code)?;
    Ok(format!("{body}$ {}\n{}", last.command, block.excerpt(&last.output)?))
}

fn check_exit_code(transcript: &Transcript, expected: Option<i32>) -> Result<(), String> {
    let Transcript { command, output, code } = transcript;
    let is_right = expected.map_or(*code < 128 && !ERROR_CODES.contains(code), |expected| expected == *code);
    if is_right { Ok(()) } else { Err(format!("`{command}` ended with exit code {code}:\n{output}")) }
}

#[test]
#[ignore = "slow"]
fn the_manual_shows_what_its_commands_print() {
    check_pages(None);
}

#[test]
#[ignore = "needs server binaries"]
fn binary_output_in_the_manual_is_what_its_commands_print() {
    let paths = env::var_os("RCSIM_BINARIES").expect("set RCSIM_BINARIES to the paths of server binaries");
    let server: PathBuf = env::split_paths(&paths).next().expect("a path");
    check_pages(Some(&server));
}

/// Renders the last block of a page that is given as text.
fn render_last_block(name: &str, page: &str) -> Result<String, String> {
    let blocks = block::parse(page)?;
    let transcripts = session::run(name, &blocks, None).pop().expect("the page has a block")?;
    render(&blocks[blocks.len() - 1], &transcripts)
}

#[test]
fn the_commands_of_a_page_share_files_variables_and_the_exit_code() {
    let page = "<!-- file: a.txt -->\n```text\none\n```\n\n<!-- setup: B=two -->\n\
                ```console\n$ cat a.txt\nstale\n$ printf %s \\\n  $B; false\n$ echo $?\n```\n";
    let expected = "$ cat a.txt\none\n$ printf %s \\\n  $B; false\ntwo\n$ echo $?\n1\n";
    assert_eq!(render_last_block("shared-state", page).as_deref(), Ok(expected));
}

#[test]
fn a_broken_block_is_an_error_instead_of_new_output() {
    for (page, expected) in [
        ("```console\n$ rcsim --no-such-flag\n```\n", "exit code 2"),
        ("<!-- exit: 1 -->\n```console\n$ true\n```\n", "exit code 0"),
        ("<!-- show: lines /b/ -->\n```console\n$ echo a\n```\n", "selects no line"),
        ("<!-- setup: false -->\n```console\n$ true\n```\n", "setup"),
        ("<!-- shows: none -->\n```console\n$ true\n```\n", "unknown directive"),
        ("<!-- show: none -->\n\n```console\n$ true\n```\n", "directly above"),
        ("```console\nrcsim\n```\n", "must begin with `$ `"),
        ("  ```console\n  $ true\n  ```\n", "indented"),
        ("```console\n$ exit\n```\n", "the shell ended"),
    ] {
        let error = render_last_block("broken-block", page).expect_err(page);
        assert!(error.contains(expected), "{page}{error}");
    }
}
