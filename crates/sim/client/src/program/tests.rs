//! Tests of programs: running, waiting, cloning and replaying.

use std::net::Ipv4Addr;

use rcsim_protocol::{Command, Reply};

use super::*;

const PEER: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));

/// Increments a key twice, a second apart, and prints the sum of both replies and a random number.
fn counter() -> Program {
    Program::new(|shell| {
        Box::pin(async move {
            let Ok(mut node) = shell.connect("n1", 6379).await else {
                shell.print_error("cannot connect\n");
                return 1;
            };
            let mut sum = 0;
            for _ in 0..2 {
                let Ok(Reply::Integer(value)) = node.ask(Command::new(["INCR", "k"])).await else {
                    shell.print_error("no number\n");
                    return 2;
                };
                sum += value;
                shell.sleep(1_000_000_000).await;
            }
            let drawn = shell.draw(10).await;
            shell.print(&format!("{sum} {drawn} {}\n", shell.now_ms().await));
            0
        })
    })
}

fn feed(program: &mut Program, now_ns: u64, input: ProgramInput) -> Vec<ProgramEffect> {
    let mut effects = Vec::new();
    program.handle(now_ns, input, &mut |below| below - 1, &mut effects);
    effects
}

fn number(conn: u32, value: i64) -> ProgramInput {
    ProgramInput::Reply(conn, Reply::Integer(value))
}

/// The counter after its first reply.
fn half_way() -> Program {
    let mut program = counter();
    feed(&mut program, 0, ProgramInput::Start);
    feed(&mut program, 1, ProgramInput::Connected(0, PEER));
    feed(&mut program, 2, number(0, 20));
    program
}

/// The effects of the counter from there on.
fn rest(mut program: Program) -> Vec<ProgramEffect> {
    let mut effects = feed(&mut program, 1_000_000_002, ProgramInput::Wake);
    effects.extend(feed(&mut program, 1_000_000_003, number(0, 22)));
    effects.extend(feed(&mut program, 2_000_000_003, ProgramInput::Wake));
    effects
}

#[test]
fn a_program_does_one_thing_after_the_other() {
    let mut program = counter();
    let wake = ProgramEffect::Wake { at_ns: CONNECT_LIMIT_NS };
    let connect = ProgramEffect::Connect { conn: 0, host: "n1".to_owned(), port: 6379 };
    assert_eq!(feed(&mut program, 0, ProgramInput::Start), [connect, wake]);
    let ask = ProgramEffect::Send { conn: 0, command: Command::new(["INCR", "k"]) };
    assert_eq!(feed(&mut program, 1, ProgramInput::Connected(0, PEER)), [ask]);
    assert_eq!(feed(&mut program, 2, number(0, 20)), [ProgramEffect::Wake { at_ns: 1_000_000_002 }]);
    assert_eq!(feed(&mut program, 3, ProgramInput::Wake), [], "a second is not over");
}

#[test]
fn the_end_closes_what_is_open_and_says_the_status() {
    let effects = rest(half_way());
    let said = ProgramEffect::Said { outlet: Outlet::Out, text: "42 9 2000\n".to_owned() };
    let end = [said, ProgramEffect::Close { conn: 0 }, ProgramEffect::Exited { status: 0 }];
    assert_eq!(effects[effects.len() - 3..], end);
}

#[test]
fn a_clone_goes_on_where_the_program_was() {
    let program = half_way();
    let clone = program.clone();
    assert_eq!(rest(clone.clone()), rest(program));
    assert_eq!(rest(clone.clone()), rest(clone), "a clone can be cloned before it had an input");
}

#[test]
fn a_connection_attempt_without_an_answer_times_out() {
    let mut program = counter();
    feed(&mut program, 0, ProgramInput::Start);
    assert_eq!(feed(&mut program, CONNECT_LIMIT_NS - 1, ProgramInput::Wake), []);
    let effects = feed(&mut program, CONNECT_LIMIT_NS, ProgramInput::Wake);
    assert_eq!(effects[0], ProgramEffect::Close { conn: 0 });
    assert_eq!(effects.last(), Some(&ProgramEffect::Exited { status: 1 }));
    assert!(program.is_over());
}

#[test]
fn a_broken_connection_is_told_now_and_at_the_next_question() {
    let mut waiting = half_way();
    feed(&mut waiting, 1_000_000_002, ProgramInput::Wake);
    let effects = feed(&mut waiting, 1_000_000_003, ProgramInput::Closed(0));
    assert_eq!(effects.last(), Some(&ProgramEffect::Exited { status: 2 }));

    // Long before it wakes up, at that moment, and after a pause that lasted longer than its sleep.
    for closed_ns in [500, 1_000_000_002, 9_000_000_000] {
        let mut asleep = half_way();
        let mut effects = feed(&mut asleep, closed_ns, ProgramInput::Closed(0));
        effects.extend(feed(&mut asleep, closed_ns.max(1_000_000_002), ProgramInput::Wake));
        assert_eq!(effects.last(), Some(&ProgramEffect::Exited { status: 2 }), "{closed_ns}");
        assert!(!effects.contains(&ProgramEffect::Close { conn: 0 }), "it is closed already: {effects:?}");
    }
}

#[test]
fn connections_of_a_program_that_follows_another_have_new_numbers() {
    let mut program = counter().numbered_from(7);
    let effects = feed(&mut program, 0, ProgramInput::Start);
    assert!(matches!(effects[0], ProgramEffect::Connect { conn: 7, .. }));
    assert_eq!(program.next_connection(), 8);
}

/// Sends a command with a timeout of one second, prints the result, and sends another one on the same connection.
fn impatient() -> Program {
    Program::new(|shell| {
        Box::pin(async move {
            let Ok(mut node) = shell.connect("n1", 6379).await else { return 1 };
            for _ in 0..2 {
                let reply = node.ask_within(Command::new(["PING"]), 1_000_000_000).await;
                shell
                    .print(&format!("{}\n", reply.map_or_else(|why| why.to_string(), |_| "PONG".to_owned())));
            }
            0
        })
    })
}

#[test]
fn after_a_timeout_the_connection_is_closed_and_late_replies_are_ignored() {
    let mut program = impatient();
    feed(&mut program, 0, ProgramInput::Start);
    let asked = feed(&mut program, 0, ProgramInput::Connected(0, PEER));
    assert_eq!(asked[1..], [ProgramEffect::Wake { at_ns: 1_000_000_000 }]);
    let late = feed(&mut program.clone(), 1_000_000_000, ProgramInput::Wake);
    let said = |text: &str| ProgramEffect::Said { outlet: Outlet::Out, text: text.to_owned() };
    let expected = [
        ProgramEffect::Close { conn: 0 },
        said("No reply in time\n"),
        said("Server closed the connection\n"),
        ProgramEffect::Exited { status: 0 },
    ];
    assert_eq!(late, expected);
    let in_time = feed(&mut program, 999_999_999, ProgramInput::Reply(0, Reply::simple("PONG")));
    assert_eq!(in_time[0], said("PONG\n"));
}

/// Subscribes, sleeps for a second, and prints messages until the connection closes.
fn subscriber() -> Program {
    Program::new(|shell| {
        Box::pin(async move {
            let mut node = shell.connect("n1", 6379).await.expect("somebody listens");
            let first = node.ask(Command::new(["SUBSCRIBE", "a"])).await;
            shell.print(&format!("{first:?}\n"));
            shell.sleep(1_000_000_000).await;
            while let Ok(reply) = node.next_reply().await {
                shell.print(&format!("{reply}\n"));
            }
            0
        })
    })
}

#[test]
fn what_comes_while_a_program_does_something_else_is_read_in_its_order() {
    let mut program = subscriber();
    feed(&mut program, 0, ProgramInput::Start);
    feed(&mut program, 1, ProgramInput::Connected(0, PEER));
    feed(&mut program, 2, number(0, 1));
    assert_eq!(feed(&mut program, 3, number(0, 2)), []);
    let mut program = program.clone();
    let said = |text: &str| ProgramEffect::Said { outlet: Outlet::Out, text: text.to_owned() };
    // The sleep is over, but no wake-up was delivered yet.
    assert_eq!(feed(&mut program, 1_000_000_003, number(0, 3)), [said("2\n"), said("3\n")]);
    assert_eq!(feed(&mut program, 1_000_000_004, number(0, 4)), [said("4\n")]);
    let effects = feed(&mut program, 1_000_000_005, ProgramInput::Closed(0));
    assert_eq!(effects, [ProgramEffect::Exited { status: 0 }]);
}
