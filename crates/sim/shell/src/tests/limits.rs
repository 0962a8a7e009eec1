//! A script past a limit ends with a message that names it, within the stack of WebAssembly.

use super::run;
use crate::Ending;

/// A test has 2 MiB of stack. Without this part it has less than the 1 MiB of WebAssembly.
const BALLAST_BYTES: usize = 1_152 << 10;

fn assert_over_limit(cases: Vec<(String, &'static str)>) {
    let ballast = [0_u8; BALLAST_BYTES];
    for (script, limit) in cases {
        let ending = run(&script).ending;
        let shown: String = script.chars().take(80).collect();
        assert!(
            matches!(&ending, Ending::OverLimit(message) if message.contains(limit)),
            "{shown}: {ending:?}"
        );
    }
    std::hint::black_box(&ballast);
}

fn nested(before: &str, inside: &str, after: &str, depth: usize) -> String {
    format!("{}{inside}{}", before.repeat(depth), after.repeat(depth))
}

#[test]
fn recursion_ends_at_the_limit_of_calls() {
    let deepest_text =
        format!("x='{}'; f() {{ eval \"f2() {{ $x; }}\"; f; }}; f", nested("echo \"$(", ":", ")\"", 14));
    let deepest_awk = format!("f() {{ awk 'BEGIN {{ x = {} }}'; f; }}; f", nested("(", "1", ")", 29));
    let deepest_sum = format!("f() {{ : $(({})); f; }}; f", nested("(", "1", ")", 31));
    let scripts = [
        "f() { f; }; f",
        "f() { f || true; }; f",
        "f() { echo \"$(f)\"; }; f",
        "f() { while :; do for i in 1; do case a in a) f | f;; esac; done; done > x; }; f",
        "f() { [[ ! ( -n $(f) ) ]]; }; f",
        "f() { local a=(${x:-$(($(f)))}); }; f",
        "x='eval $x'; eval $x",
        "echo '. ./x' > x; . ./x",
        "echo ./x > x; ./x",
        "f() { trap f EXIT; (f); }; f",
        "f() { f & wait; }; f",
        &nested("env ", "true", "", 1_000),
        &deepest_text,
        &deepest_awk,
        &deepest_sum,
    ];
    assert_over_limit(scripts.map(|script| (script.to_owned(), "levels of nested commands")).to_vec());
}

#[test]
fn deep_text_ends_at_the_limit_of_nesting() {
    let scripts = [
        nested("( ", ":", " )", 10_000),
        nested("if :; then ", ":", "; fi", 10_000),
        nested("echo \"$(", ":", ")\"", 10_000),
        nested("${a:-", "x", "}", 10_000),
        nested("$((", "1", "))", 100),
        nested("a[$(", "1", ")]=1", 1_000),
        format!("echo {}", nested("{a,", "b", "}", 100)),
        format!("[[ {} ]]", nested("! ( ", "a", " )", 10_000)),
        format!("[ {} ]", nested("! ", "a", "", 10_000)),
        format!("echo $(({}))", nested("(", "1", ")", 500)),
        format!("echo $(({}))", nested("-", "1", "", 500)),
        format!("echo $(({}))", nested("1**", "1", "", 500)),
        "x='1?x:0'; echo $((x))".to_owned(),
    ];
    assert_over_limit(scripts.map(|script| (script, "levels of nesting")).to_vec());
}

#[test]
fn large_things_end_at_their_limit() {
    let large = "s=$(printf %1000000s);";
    assert_over_limit(vec![
        ("s=x; while :; do s=$s$s; done".to_owned(), "one value"),
        ("printf %999999999d 1".to_owned(), "one value"),
        ("seq -f %1000g 999999999".to_owned(), "one value"),
        ("echo {1..999999999}".to_owned(), "words from braces"),
        ("echo {1..999}{1..999}".to_owned(), "words from braces"),
        (format!("{large} for i in 1 2 3 4 5; do a[i]=$s; done"), "all variables"),
        (format!("{large} echo \"$s\" > f; while :; do cat f >> g; sleep 1; done"), "all files"),
        (format!("{large} echo \"$s\" > f; while :; do cat f; sleep 1; done"), "its output"),
        ("while :; do sleep 9 & done".to_owned(), "jobs"),
        ("#".repeat(3 << 20), "its text"),
        (format!("echo $(({}))", nested("(", "1", ")", 10_000)), "arithmetic expression"),
        (format!("grep {} a", "-v ".repeat(1_000)), "options"),
    ]);
}

#[test]
fn work_without_a_pause_ends_at_the_limit_of_steps() {
    let scripts = [
        // The long word uses up the steps sooner.
        "s=$(printf %0999d); while :; do sleep 0; : \"$s\"; done",
        "s=$(printf %09999d); while :; do sleep 0.000000001; [ \"$s\" ]; done",
        "awk -v s=$(printf %09999d) 'BEGIN { for (i = 0; 1; i++) x = s }'",
        "while :; do sleep 9 & kill $!; done",
        "s=$(printf %9999s); p=[$(printf %0999d)]; echo ${s//*$p/}",
    ];
    assert_over_limit(scripts.map(|script| (script.to_owned(), "steps")).to_vec());
}

#[test]
fn patterns_do_not_backtrack() {
    let script = "s=$(printf %999s); case $s in *\\ *\\ *\\ *\\ *\\ *\\ *\\ *x) ;; *) echo \"$s\" | grep -cE '( *)*( +)+x';; esac";
    assert_eq!(run(script).printed, "0\n");
    assert_eq!(run(&format!("echo {} | wc -c", "{".repeat(100))).printed, "101\n");
}
