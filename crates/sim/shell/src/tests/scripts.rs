//! Scripts, and what they print.

use proptest::prelude::*;

use super::{ScriptRun, run, run_in};
use crate::{Dialect, Ending, parse};

#[test]
fn scripts_print_what_they_print_in_a_shell() {
    for (script, expected) in [
        ("echo a  b; echo 'a  b' \"c$HOME\"", "a b\na  b c/root\n"),
        ("for i in 1 2 3; do echo -n \"n$i \"; done; echo", "n1 n2 n3 \n"),
        ("for i in {1..3} a{x,y}; do printf '%s,' $i; done", "1,2,3,ax,ay,"),
        ("for i in $(seq 7000 7002); do printf \"%d \" $((i + 10000)); done", "17000 17001 17002 "),
        ("for ((i=0; i<3; i++)); do echo -n $i; done", "012"),
        ("n=0; while [ $n -lt 3 ]; do n=$((n+1)); done; echo $n", "3\n"),
        ("n=5; until [ \"$n\" = 2 ]; do let n=n-1; done; echo $n", "2\n"),
        ("if false; then echo a; elif true; then echo b; else echo c; fi", "b\n"),
        ("case redis-7 in x) echo x;; redis-[0-9]|y) echo hit;; *) echo no;; esac", "hit\n"),
        ("f() { local x=$1; echo \"<$x>\"; return 3; }; f a b; echo $?", "<a>\n3\n"),
        ("cat <<EOF | grep -v b\na $HOME\nb\nEOF\necho done", "a /root\ndone\n"),
        ("cat <<'EOF'\n$HOME\nEOF", "$HOME\n"),
        ("if true; then cat <<-EOF\n\tx\n\tEOF\nfi", "x\n"),
        (
            "a=(x 'y z'); a+=(w); echo ${#a[@]} ${a[1]}; for i in \"${a[@]}\"; do echo $i; done",
            "3 y z\nx\ny z\nw\n",
        ),
        (
            "x=redis-1:7001; echo ${x%%:*} ${x##*:} ${x/redis/n} ${y:-none} ${x:0:5} ${#x}",
            "redis-1 7001 n-1:7001 none redis 12\n",
        ),
        ("echo \"$@\" $# $1 \"${@: 1:1}\"", "one two 2 one one\n"),
        ("x=; for i in a b; do x=\"$x $i:1\"; done; echo $x; set -- $x; echo $#", "a:1 b:1\n2\n"),
        ("(x=1; exit 4); echo $? $x", "4\n"),
        ("{ echo a; echo b; } > /tmp/f; cat /tmp/f | wc -l; . /lib.sh; hello you", "2\nhello you\n"),
        ("while read host port; do echo $host:$port; done < /nodes.txt", "redis-1:7001\nredis-2:7002\n"),
        ("getent hosts redis-1 | awk '{ print $1 }'; hostname -i", "172.18.0.2\n172.18.0.2\n"),
        (
            "printf '10.0.0.%s n\\n' 1 2 >> /etc/hosts; dig +short n; getent hosts n | cut -d' ' -f1",
            "10.0.0.1\n10.0.0.2\n10.0.0.1\n10.0.0.2\n",
        ),
        ("echo a:b:c | cut -d: -f2; echo x | tr a-z A-Z; echo a.b | sed 's/\\./-/g'", "b\nX\na-b\n"),
        ("bash /run.sh a b c; bash -c 'echo $1' _ z; sh -c 'echo {1..2}'", "3 1 2\nz\n{1..2}\n"),
        (
            "[[ redis-1 == redis-* && 2 -gt 1 ]] && echo yes; [ -z \"\" -a ! -f /none ] && echo both",
            "yes\nboth\n",
        ),
        ("(sleep 5; echo late) & echo early; wait; echo over", "early\nlate\nover\n"),
        ("echo out 2>/dev/null >&2; echo `echo \\`echo deep\\``", "deep\n"),
        ("true && false || echo c; ! true; echo $?", "c\n1\n"),
        ("set -e; if false; then :; fi; false || true; echo on; false; echo never", "on\n"),
        ("echo a \\\n  b # comment\n# another\n\necho c#d", "a b\nc#d\n"),
        ("echo \"a\" 'b'\"c\"$'\\td'; echo {} {a} a{b,c}d", "a bc\td\n{} {a} abd acd\n"),
        ("sleep infinity; echo never", ""),
        (
            "IFS=,; x=a,,b; for i in $x; do echo \"<$i>\"; done; set -- 1 2; echo \"$*\"",
            "<a>\n<>\n<b>\n1,2\n",
        ),
        ("IFS=: read -ra a <<< 'x:y z'; echo ${#a[@]} \"${a[1]}\"", "2 y z\n"),
        ("x=1; f() { local x=2; g; }; g() { echo $x; }; f; echo $x", "2\n1\n"),
        ("set -u; (echo $none) 2>/dev/null; echo $? ${none:-}", "1\n"),
        ("seq -s, 3; seq -f n:%g 7001 7002; seq -w 9 10", "1,2,3\nn:7001\nn:7002\n09\n10\n"),
        ("printf '10\\n9\\n' | sort -n; seq 5 | grep -A1 2", "9\n10\n2\n3\n"),
        ("printf '%s\\n' 1.50 -2 x -10 1.25 | sort -n | xargs", "-10 -2 x 1.25 1.50\n"),
        ("x=x; echo $((x))\necho $?", "bash: arithmetic: the value of x refers to itself: \"x\"\n1\n"),
        ("exec 2>&-; echo 1 > /sys/x; set -e; echo 1 > /proc/sys/x || true; echo on", "on\n"),
        ("apt-get -qq update && apt-get install --no-install-suggests -y dnsutils; echo $?", "0\n"),
        ("trap 'echo bye $?' EXIT; (echo in); exit 3", "in\nbye 3\n"),
        ("touch b.conf a.conf c; echo *.conf x* '*'", "a.conf b.conf x* *\n"),
        ("cd /none 2>/dev/null || echo no; mkdir -p a/b; cd a/b; pwd", "no\n/data/a/b\n"),
        (
            "mapfile -t a < <(seq 3); echo ${a[-1]} ${!a[@]} $(< /nodes.txt)",
            "3 0 1 2 redis-1 7001 redis-2 7002\n",
        ),
        ("awk '$2 > 7001 { split($1, p, \"-\"); printf \"%s:%d\\n\", p[2], $2 + 1 }' /nodes.txt", "2:7003\n"),
        ("while read h p; do redis-cli -h $h ping 2>/dev/null; echo $p; done < /nodes.txt", "7001\n7002\n"),
        ("x=$(sleep 1 && echo late &); echo $x $SECONDS", "late 1\n"),
        ("curl; echo $?", "bash: curl: command not found\n127\n"),
        ("timeout 3 sh -c 'while true; do sleep 1; done'; echo $?", "124\n"),
        ("printf 'port %s\\n' 1 2 | envsubst; echo '${HOME}x' | envsubst", "port 1\nport 2\n/rootx\n"),
    ] {
        assert_eq!(run(script).printed, expected, "{script}");
    }
}

#[test]
fn programs_get_their_words_their_input_and_their_environment() {
    let script = "export REDISCLI_AUTH=pw\nuntil redis-cli -h a ping | grep -q PONG; do sleep 1; done\n\
                  echo yes | redis-cli --cluster create a:1";
    let ScriptRun { ending, calls, now_ms, .. } = run(script);
    let expected = ["pw@redis-cli -h a ping"; 3];
    assert_eq!(calls[..3], expected);
    assert_eq!(calls[3], "pw@redis-cli --cluster create a:1 < yes");
    assert_eq!((ending, now_ms), (Ending::Exited(0), 2_000));
}

#[test]
fn syntax_of_bash_fails_where_the_real_sh_lacks_it() {
    // The exit statuses in dash and in the ash of BusyBox.
    for (script, statuses) in [
        ("[[ a = a ]]", [127, 0]),
        ("[ a == a ]", [2, 0]),
        ("a=(1 2)", [2, 2]),
        ("f() { a=(1 2); }; true", [2, 2]),
        ("function f { :; }", [2, 0]),
        ("for ((i = 0; i < 1; i++)); do :; done", [2, 2]),
        ("cat <<< a", [2, 2]),
        ("source /lib.sh", [127, 0]),
        ("declare x=1", [127, 127]),
        ("x=a; echo ${x/a/b}", [2, 0]),
        ("x=a; echo ${x^^}", [2, 2]),
        ("i=1; echo $((i++))", [2, 0]),
        ("x+=a", [127, 127]),
        ("test \"$(echo -e a)\" = a", [1, 0]),
        ("test {1..2} = '{1..2}'", [0, 0]),
        ("if true; then\r\n:\r\nfi\r\n", [2, 2]),
    ] {
        let endings = [Dialect::Dash, Dialect::Ash].map(|dialect| run_in(dialect, script).ending);
        assert_eq!(endings, statuses.map(Ending::Exited), "{script}");
    }
}

#[test]
fn redis_cli_runs_in_the_place_of_redis_trib() {
    for program in ["ruby /redis/src/redis-trib.rb", "./redis-trib.rb"] {
        let script = format!("export REDISCLI_AUTH=x; echo yes | {program} create --replicas 1 a:1 b:2");
        assert_eq!(run(&script).calls, ["redis-cli --cluster create --cluster-replicas 1 a:1 b:2 < yes"]);
    }
    for script in ["ruby other.rb", "redis-trib.rb reshard a:1", "redis-trib.rb create --password x a:1"] {
        assert!(matches!(run(script).ending, Ending::Refused(_)), "{script}");
    }
}

#[test]
fn ifconfig_lists_the_own_address_before_the_loopback() {
    assert_eq!(run("ifconfig | awk '/inet / { print $2 }'").printed, "172.18.0.2\n127.0.0.1\n");
}

#[test]
fn the_first_line_chooses_the_shell() {
    assert_eq!(
        run_in(Dialect::Dash, "#!/bin/bash -e\necho {1..2}; sh -c 'echo -e a'; false; echo no").printed,
        "1 2\n-e a\n"
    );
    assert_eq!(run_in(Dialect::Generic, "#!/bin/dash\nsh -c 'echo -e a'").printed, "-e a\n");
    assert_eq!(run_in(Dialect::Dash, "sh /run.sh; /run.sh").printed, "0 {1..2}\n0 1 2\n");
    assert_eq!(run_in(Dialect::Generic, "a=(x y); [[ ${a[1]} == y ]] && echo {1..2}").printed, "{1..2}\n");
}

#[test]
fn errors_are_at_their_place() {
    for (text, part, message) in [
        ("echo 'a", "'", "not closed"),
        ("(true", "(", "not closed"),
        ("true)", ")", "not expected"),
        ("true && ; true", ";", "not expected"),
        ("true &&", "", "missing"),
        ("", "", "missing"),
        ("for i in 1; do echo", "for", "no \"done\""),
        ("until true do sleep 1; done", "done", "not expected"),
        ("if true; then echo", "if", "no \"fi\""),
        ("done", "done", "not expected"),
        ("echo ${x@Q}", "${x@Q}", "not simulated"),
    ] {
        let error = parse(text).expect_err(text);
        assert_eq!(&text[error.at.clone()], part, "{text}: {}", error.message);
        assert!(error.message.contains(message), "{text}: {}", error.message);
    }
}

proptest! {
    #[test]
    fn no_text_makes_it_panic(text in "\\PC{0,40}|[a-z1;&|(){}<>\\[\\]$'\"`\\\\ \n#=]{0,40}") {
        match parse(&text) {
            Err(error) => prop_assert!(text.get(error.at.clone()).is_some(), "{error:?}"),
            Ok(_) => { run_in(Dialect::Dash, &text); run(&text); }
        }
    }
}

#[test]
fn conditions_have_the_results_of_bash() {
    for (condition, status) in [
        ("[[ a12 =~ ^a([0-9]+)$ && ${BASH_REMATCH[1]} == 12 ]]", 0),
        ("[[ a12x =~ ^a([0-9]+)$ ]]", 1),
        ("[[ ab =~ (a$|b$) ]]", 0),
        ("[[ 'a$' =~ a$ ]]", 1),
        (r#"[[ 'a$$' =~ a\$"$" && 'a$' == a$ ]]"#, 0),
        (r"[[ 1.2 =~ ^[0-9\.]+$ ]]", 0),
        (r#"[[ 'f(x)' == *"("* && 'f(x)' == *\(* ]]"#, 0),
        ("[[ -e /dev/null ]]", 0),
        ("[ ! a -a '' ]", 0),
        ("[ ! a -o a ]", 1),
    ] {
        assert_eq!(run(&format!("{condition}; echo $?")).printed, format!("{status}\n"), "{condition}");
    }
    assert_eq!(run_in(Dialect::Ash, "[ ! a -o a ]; echo $?").printed, "0\n");
    for invalid in ["[[ -n ]]", "[[ 2>1 ]]"] {
        assert!(crate::parse(invalid).is_err(), "{invalid}");
    }
}
