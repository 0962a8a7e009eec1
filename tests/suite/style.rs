//! Counts the forms of code that CONTRIBUTING.md asks to avoid, so that their numbers can only fall.
//!
//! The counts rely on the layout that rustfmt gives the code. Files of tests are left out.

use crate::repository::{files, read};

/// A longer function does not fit on a screen.
const LONGEST_FUNCTION: usize = 70;

/// A form to avoid.
struct Form {
    advice: &'static str,
    /// How often the code may still have it. Lower this number when you remove some.
    most: usize,
    /// Whether the form begins at the first of these lines.
    begins_at: fn(&[&str]) -> bool,
}

const FORMS: [Form; 4] = [
    Form { advice: "give each binding a `let` of its own", most: 11, begins_at: is_packed_let },
    Form {
        advice: "write an `if` instead of a filter that ignores its item",
        most: 14,
        begins_at: is_blind_filter,
    },
    Form {
        advice: "pass a struct, or several parameters, instead of a tuple",
        most: 1,
        begins_at: has_tuple_parameter,
    },
    Form { advice: "split the function, which has over 70 lines", most: 5, begins_at: is_long_function },
];

fn is_packed_let(lines: &[&str]) -> bool {
    let Some((_, value)) = lines[0].trim_start().strip_prefix("let (").and_then(|it| it.split_once(") ="))
    else {
        return false;
    };
    let value = if value.is_empty() { lines[1] } else { value }.trim();
    value == "(" || value.starts_with('(') && value.ends_with(");") && is_one_group(value)
}

/// Whether the bracket at the start of a statement's value is closed only at its end.
fn is_one_group(value: &str) -> bool {
    let mut depth = 0;
    for letter in value.trim_end_matches(';').strip_suffix(')').unwrap_or_default().chars() {
        depth += i32::from(letter == '(') - i32::from(letter == ')');
        if depth == 0 {
            return false;
        }
    }
    true
}

fn is_blind_filter(lines: &[&str]) -> bool {
    lines[0].contains(".filter(|_| ")
}

fn is_function(line: &str) -> bool {
    let mut words = line.split_whitespace();
    words.find(|word| !word.starts_with("pub") && !["const", "async", "unsafe"].contains(word)) == Some("fn")
}

/// The lines of the signature that begins at the first of these lines.
fn signature<'a>(lines: &'a [&'a str]) -> &'a [&'a str] {
    let end = lines.iter().position(|line| line.ends_with(['{', '}', ';'])).unwrap_or(0);
    &lines[..=end]
}

fn has_tuple_parameter(lines: &[&str]) -> bool {
    is_function(lines[0]) && signature(lines).iter().any(|line| line.contains("): ("))
}

fn is_long_function(lines: &[&str]) -> bool {
    if !is_function(lines[0]) || !signature(lines).last().is_some_and(|line| line.ends_with('{')) {
        return false;
    }
    let indentation = lines[0].len() - lines[0].trim_start().len();
    let end = format!("{}}}", " ".repeat(indentation));
    !lines.iter().take(LONGEST_FUNCTION).any(|line| *line == end)
}

fn is_product(path: &str) -> bool {
    path.contains("/src/") && !path.contains("tests") && !path.contains("/testing")
}

#[test]
fn the_forms_to_avoid_become_no_more() {
    let sources = Vec::from_iter(files("crates", ".rs").into_iter().filter(|path| is_product(path)));
    let mut wrong = Vec::new();
    for form in FORMS {
        let mut places = Vec::new();
        for path in &sources {
            let text = read(path);
            let lines = Vec::from_iter(text.lines().take_while(|line| *line != "mod tests {"));
            let starts = (0..lines.len()).filter(|start| (form.begins_at)(&lines[*start..]));
            places.extend(starts.map(|start| format!("{path}:{}", start + 1)));
        }
        if places.len() > form.most {
            let counts = format!("{} places, but at most {}", places.len(), form.most);
            wrong.push(format!(
                "{}\n{counts}; in the code that you have added, {}",
                places.join("\n"),
                form.advice
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn each_form_is_told_from_its_plain_twin() {
    let long = format!("fn a() {{\n{}}}", "    b();\n".repeat(LONGEST_FUNCTION - 1));
    let short = format!("fn a() {{\n{}}}", "    b();\n".repeat(LONGEST_FUNCTION - 2));
    let examples = [
        ["let (a, b) =\n    (one(), 2);", "let (a, b) = (0..2).map(pair).unzip();"],
        ["a.filter(|_| b)", "a.filter(|it| it.b)"],
        ["pub(crate) fn a(\n    (b, c): (u8, u8),\n) {", "fn a(b: Pair) -> (u8, u8) {"],
        [&long, &short],
    ];
    for (form, texts) in FORMS.iter().zip(examples) {
        let found = texts.map(|text| (form.begins_at)(&Vec::from_iter(text.lines())));
        assert_eq!(found, [true, false], "{}", form.advice);
    }
}
