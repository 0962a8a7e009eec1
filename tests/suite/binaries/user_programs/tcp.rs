//! A program's TCP: buffers, resets and timeouts, connections to other programs, and what nobody answers.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use rcsim_engine::Nanos;
use rcsim_observe::Gap;

use super::{Program, results, run};

/// What a program prints that has the connection `link` to n1, and continues at 3 s.
fn output(body: &str, faults: &[&str]) -> String {
    let program = Program::with_main(&format!(
        r#"static char block[1 << 20]; int link = ask("n1", "PING"); read(link, block, 99), sleep(2);
        long start = ms(), total = 0, n; {body}"#
    ));
    results(&run(&[&[&*program.entry("", "")], faults].concat())).remove(0).0
}

const PAUSE: &str = r#"{ "at": "2s", "pause": "n1", "for": "4s" }"#;
const POWER_OFF: &str = r#"{ "at": "2s", "power-off": "n1" }"#;

#[test]
#[ignore = "slow"]
fn tcp_between_two_programs_is_that_of_linux() {
    let probe = Program::compile(include_str!("../../../data/kernel/tcp.c"), &[]);
    let path = probe.path("program");
    let mut server =
        Command::new(&path).args(["serve", "127.0.0.1", "0"]).stdout(Stdio::piped()).spawn().unwrap();
    let port = BufReader::new(server.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    let linux = Command::new(&path).args(["ask", "127.0.0.1", &port]).output().unwrap().stdout;
    server.wait().unwrap();
    let engine = run(&[
        &format!(r#"{{ "at": "0s", "as": "web", "exec": [{path:?}, "serve", "0.0.0.0", "80"] }}"#),
        &format!(r#"{{ "at": "1s", "exec": [{path:?}, "ask", "web", "80"] }}"#),
    ]);
    assert!(linux.ends_with(b"end\n"));
    assert_eq!(results(&engine)[1].0, String::from_utf8(linux).unwrap());
}

#[test]
fn a_long_reply_trickles_through_a_narrow_path() {
    let body = r#"dprintf(link, "SETRANGE b 399999 x\r\nGET b\r\nQUIT\r\n");
        setsockopt(link, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ 0, 100000 }, 16);
        while ((n = read(link, block + total, 99999)) > 0) total += n;
        printf("%ld %ld %s", total, (ms() - start) / 100, block + total - 8);"#;
    let narrow = r#"{ "at": "2s", "network": { "between": ["app", "n1"], "bandwidth": "100kB/s" } }"#;
    assert_eq!(output(body, &[narrow]), "400025 40 x\r\n+OK\r\n");
}

#[test]
fn a_write_to_a_paused_node_blocks_until_it_reads() {
    for (commands, megabytes) in [(1, 6), (6, 1)] {
        let body = format!(
            r#"for (int i = 0; i < {commands}; i++) {{
                dprintf(link, "*2\r\n$6\r\nEXISTS\r\n$%d\r\n{{b}}", ({megabytes} << 20) + 3);
                for (n = 0; n < {megabytes}; n++) write(link, block, sizeof block);
                write(link, "\r\n", 2);
            }}
            printf("%ld", (ms() - start + 500) / 1000), show(link);"#
        );
        assert_eq!(output(&body, &[PAUSE]), "3:0\n");
    }
}

#[test]
fn only_a_client_that_does_not_read_overflows_its_output_buffer() {
    for (reads, limit, expected) in [(0, "2mb", "4"), (1, "2mb", "10"), (0, "0", "10")] {
        let body = format!(
            r#"dprintf(link, "CONFIG SET client-output-buffer-limit 'normal {limit} 0 0'\r\nSETRANGE b 499999 x\r\n");
            for (int i = 0; i < 20; i++) {{
                send(link, "GET b\r\n", 7, MSG_NOSIGNAL), usleep(10000);
                if ({reads}) total += read(link, block, sizeof block);
            }}
            send(link, "QUIT\r\n", 6, MSG_NOSIGNAL), usleep(10000);
            while ((n = read(link, block, sizeof block)) > 0) total += n;
            printf("%ld", total / 1000000);"#
        );
        assert_eq!(output(&body, &[]), expected, "{reads} {limit}");
    }
}

#[test]
fn a_node_that_dies_with_unread_bytes_resets_the_connection() {
    let faults = [PAUSE, r#"{ "at": "4s", "crash": "n1" }"#];
    assert_eq!(output(r#"dprintf(link, "PING\r\n"), show(link);"#, &faults), "Connection reset by peer\n");
    assert_eq!(output("show(link);", &faults), "EOF\n");
}

#[test]
fn an_abort_discards_only_what_has_not_left_the_host() {
    let cut = [r#"{ "at": "2s", "cut": { "from": "app", "to": "n1" }, "for": "2s" }"#];
    for (aborts, faults, expected) in [(1, &cut[..], ":0\n"), (0, &cut, ":1\n"), (1, &[], ":1\n")] {
        let body = format!(
            r#"dprintf(link, "INCR b\r\n"), setsockopt(link, SOL_SOCKET, SO_LINGER, (int[]){{ {aborts}, 0 }}, 8);
            close(link), sleep(4), show(ask("n1", "EXISTS b"));"#
        );
        assert_eq!(output(&body, faults), expected, "{aborts} {faults:?}");
    }
}

#[test]
fn the_user_timeout_ends_only_a_connection_without_acknowledgements() {
    let body = r#"setsockopt(link, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){ 1000 }, 4);
        dprintf(link, "PING\r\n"), show(link), printf("%ld", (ms() - start + 500) / 1000);"#;
    for fault in [POWER_OFF, r#"{ "at": "2s", "cut": { "from": "n1", "to": "app" } }"#] {
        assert_eq!(output(body, &[fault]), "Connection timed out\n1");
    }
    assert_eq!(output(body, &[PAUSE]), "+PONG\n3");
}

#[test]
fn programs_feel_the_faults_between_them() {
    let program = Program::with_main(
        r#"if (!*words[1]) return sleep(1), show(ask("web", "hello")), 0;
        int port = socket(AF_INET, SOCK_STREAM, 0);
        bind(port, (void *)&(struct sockaddr_in){ AF_INET, htons(6379), inet_addr(words[1]) }, 16), listen(port, 9);
        for (;;) { char text[9]; int link = accept(port, 0, 0); write(link, text, read(link, text, 9)), close(link); }"#,
    );
    for (address, fault, expected, is_troubled) in [
        ("0.0.0.0", r#""crash": "n1""#, "hello\n", false),
        ("127.0.0.1", r#""crash": "n1""#, "Connection refused\n", false),
        ("0.0.0.0", r#""crash": "web""#, "Connection refused\n", true),
        ("0.0.0.0", r#""pause": "web", "for": "2s""#, "hello\n", true),
        ("0.0.0.0", r#""partition": [["web"], ["app"]], "for": "2s""#, "hello\n", true),
        ("0.0.0.0", r#""partition": [["web"], ["app"]]"#, "", true),
    ] {
        let fault = format!(r#"{{ "at": "1500ms", {fault} }}"#);
        let engine = run(&[&program.entry("", ""), &program.entry(address, r#""as": "web","#), &fault]);
        let tally = engine.world().applications().tallies(10_000_000_000).remove(0);
        assert_eq!(
            (&*results(&engine)[0].0, tally.troubled_ns().is_some()),
            (expected, is_troubled),
            "{fault}"
        );
        assert_eq!(tally.requests().due(), 0);
    }
}

#[test]
fn absent_services_unknown_names_and_ignored_options_are_gaps() {
    let real = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = real.local_addr().unwrap();
    let program = Program::with_main(
        r#"if (!gethostbyname("database.invalid") && h_errno == HOST_NOT_FOUND) puts("not found");
        setsockopt(socket(AF_INET, SOCK_STREAM, 0), IPPROTO_TCP, TCP_CORK, &(int){ 1 }, 4);
        dial("localhost", words[1], SOCK_STREAM);"#,
    );
    let engine = run(&[&program.entry(&address.port().to_string(), "")]);
    assert_eq!(results(&engine)[0].0, "not found\nConnection refused\n");
    assert_eq!(
        engine.world().applications().describe()[0].gaps,
        [
            Gap::HostName("database.invalid".into()),
            Gap::IgnoredOption("TCP_CORK".into()),
            Gap::Service(address)
        ]
    );
    real.set_nonblocking(true).unwrap();
    assert!(real.accept().is_err());
}

#[test]
#[ignore = "slow"]
fn a_loop_on_a_closed_connection_is_named() {
    let program = Program::with_main(r#"for (int link = ask("n2", "QUIT"), byte;;) read(link, &byte, 1);"#);
    let mut engine = run(&[&program.entry("", "")]);
    engine.run_until(Nanos(300_000_000_000));
    assert_eq!(engine.world().applications().program_facts(0).unwrap().spins_on.as_deref(), Some("n2"));
}
