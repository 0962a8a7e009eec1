//! Whatever is not implemented is refused by name, and no script can hide that.

use super::{run, run_in};
use crate::command_table::COMMANDS;
use crate::{Dialect, Ending};

fn assert_refused(ending: &Ending, name: &str, script: &str) {
    assert!(matches!(ending, Ending::Refused(message) if message.contains(name)), "{script}: {ending:?}");
}

#[test]
fn every_command_refuses_an_option_that_it_does_not_know() {
    assert!(COMMANDS.is_sorted_by_key(|entry| entry.name));
    // For these an option is text, a number, a file or a command.
    let takes_any_word = [":", "true", "false", "echo", "test", "[", "let", "eval"];
    for entry in COMMANDS.iter().filter(|entry| !takes_any_word.contains(&entry.name)) {
        for option in ["-Z", "--no-such-option"] {
            let script = format!("f() {{ {} {option}; }}; f", entry.name);
            assert_refused(&run(&script).ending, &option[..2], &script);
        }
    }
}

#[test]
fn no_script_hides_a_refusal() {
    for place in [
        "@ || true",
        "@ 2>/dev/null",
        "! @",
        "while @; do :; done",
        "until @; do sleep 1; done",
        "if (@); then :; fi",
        "echo \"$(@)\"",
        "@ | cat",
        "cat < <(@)",
        "@ & wait",
        "sh -c '@' || true",
        "eval '@'",
        "timeout 5 @",
        "echo a | xargs @",
        "(trap '@' EXIT)",
        "trap 'echo trap' EXIT; @",
    ] {
        let script = place.replace('@', "sort -R") + "; redis-cli ping; echo after";
        let outcome = run(&script);
        assert_refused(&outcome.ending, "the option -R of sort is not simulated", &script);
        assert_eq!((&*outcome.printed, outcome.calls.len()), ("", 0), "{script}");
    }
}

#[test]
fn a_refusal_names_its_cause() {
    for (script, name) in [
        ("perl -e 1", "the program \"perl\""),
        ("command -v perl", "perl"),
        ("apt-get install -y curl; curl x", "the program \"curl\""),
        ("printf '#!/usr/bin/env python3\\n' > x; ./x", "python3"),
        ("declare -A map", "-A of declare"),
        ("set -o posix", "posix"),
        ("shopt -s extglob", "extglob"),
        ("trap : DEBUG", "DEBUG"),
        ("echo $BASHPID", "BASHPID"),
        ("printf %q a", "%q"),
        ("date +%j", "%j"),
        ("echo aa | grep '\\(a\\)\\1'", "regular expression"),
        ("echo ab | grep -oE 'a|ab'", "alternatives"),
        ("p='+([0-9])'; [[ 12 == $p ]]", "extended glob"),
        (r"[[ 'a\b' =~ a[\.]b ]]", "quoted letters"),
        ("echo a | sed 'N;P'", "N;P"),
        ("echo a | awk '{ print > \"f\" }'", "awk program"),
        ("echo /etc/*", "/etc"),
        ("[ -f /etc/debian_version ]", "/etc/debian_version"),
        ("redis-server & grep Ready /tmp/redis.log", "/tmp/redis.log"),
        ("tail -f /tmp/redis.log | grep -m1 Ready", "tail -f"),
        ("f() { redis-server; }; f & kill $!", "subshell"),
        ("kill $$", "own shell"),
        ("cat <<END\n${none:?}\nEND", "here-document"),
        ("set -e; echo 1 > /proc/sys/vm/x", "/proc/sys/vm/x"),
        ("echo never > /sys/x && redis-server", "/sys/x"),
        ("echo a | tee >(cat)", "process substitution"),
        ("echo a\necho ${x@Q}", "line 2"),
    ] {
        assert_refused(&run(script).ending, name, script);
    }
    assert_refused(&run_in(Dialect::Ash, "seq -f %g 3").ending, "-f of seq in BusyBox", "seq");
    assert_refused(&run_in(Dialect::Dash, "set -o pipefail").ending, "pipefail", "set");
}
