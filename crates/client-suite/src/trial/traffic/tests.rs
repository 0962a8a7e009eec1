//! How answers and messages are judged, and where the excuses for them end.

use super::*;
use crate::trial::progress::STREAK;

fn weight(resends: bool, is_pristine: bool, answer: Answer, is_seamless: bool) -> Option<bool> {
    let line =
        format!(r#"{{"client": "c", "version": "1", "workloads": ["commands"], "resends": {resends}}}"#);
    let mut traffic = Traffic::new(Workload::Commands, &Greeting::parse(&line).expect("a greeting"));
    traffic.set_rules(Rules { is_pristine, ..Rules::default() });
    traffic.finding("GET", answer, is_seamless).map(|finding| finding.is_failure)
}

#[test]
fn announcing_resends_excuses_a_repeated_write_only_if_a_reply_may_have_been_lost() {
    assert_eq!(weight(true, false, Answer::Repeated(2), false), Some(false));
    assert_eq!(weight(true, false, Answer::Repeated(2), true), Some(true));
    assert_eq!(weight(false, false, Answer::Repeated(2), false), Some(true));
}

#[test]
fn messages_show_gaps_duplicates_and_wrong_channels() {
    let after = |messages: &[&str]| {
        let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
        let mut traffic = Traffic::new(Workload::PubSub, &greeting.expect("a greeting"));
        let mut log = Log::new();
        traffic.published = [((0, 1), 0), ((1, 2), 0), ((0, 3), 0)].into();
        for message in messages {
            traffic.note_message("{b}:news", message, &mut log).expect("no obstacle");
        }
        let progress = &traffic.lanes[0].progress;
        (progress.has_gap, progress.duplicates, log.finish().1.len())
    };
    assert_eq!(after(&["{b}:news #1", "{b}:news #3"]), (false, 0, 0));
    assert_eq!(after(&["{b}:news #3"]), (true, 0, 0));
    assert_eq!(after(&["{b}:news #1", "{b}:news #1"]), (false, 1, 0));
    assert_eq!(after(&["{c}:news #2"]), (false, 0, 1));
}

#[test]
fn a_message_of_the_previous_test_is_an_obstacle_once_all_lanes_work_and_any_other_stray_one_fails() {
    let outcome = |working: usize, channel: &str, message: &str| {
        let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["pub-sub"]}"#);
        let late = vec!["{b}:news #6".to_owned(), "{b}:late #7".to_owned()];
        let mut traffic = Traffic::new(Workload::PubSub, &greeting.expect("a greeting")).after(7, late);
        let mut log = Log::new();
        for (lane, tag) in TAGS.into_iter().enumerate().take(working) {
            for number in 10..10 + u64::from(STREAK) {
                traffic.published.insert((lane, number), 0);
                let channel = format!("{tag}:news");
                let message = format!("{tag}:news #{number}");
                traffic.note_message(&channel, &message, &mut log).expect("no obstacle");
            }
        }
        traffic.start_count();
        let is_obstacle = traffic.note_message(channel, message, &mut log).is_err();
        match (log.finish().1.is_empty(), is_obstacle) {
            (false, _) => "failure",
            (true, true) => "obstacle",
            (true, false) => "ignored",
        }
    };
    for (channel, message) in [("{b}:news", "{b}:news #6"), ("{b}:late", "{b}:late #7")] {
        let outcomes = [0, 3, 4].map(|working| outcome(working, channel, message));
        assert_eq!(outcomes, ["ignored", "ignored", "obstacle"]);
    }
    for working in [0, 4] {
        assert_eq!(outcome(working, "{b}:news", "{b}:news #5"), "failure", "not of the previous test");
        assert_eq!(outcome(working, "{b}:late", "{b}:late #8"), "failure", "of no test");
        assert_eq!(outcome(working, "{c}:news", "{b}:news #6"), "failure", "on another channel");
    }
}

#[test]
fn an_earlier_fault_excuses_a_dead_connection_but_no_redirect() {
    let error = |text: &str| Answer::Error(text.to_owned());
    assert_eq!(weight(false, true, error("connection closed"), true), Some(true));
    assert_eq!(weight(false, false, error("connection to a removed node; task ended"), true), None);
    assert_eq!(weight(false, false, error("MovedError: 3300 127.0.0.1:7001"), true), Some(true));
    assert_eq!(weight(false, true, error("MOVED 3300 127.0.0.1:7001"), false), None);
}

/// The checks that fail if a write in a seamless step ends with this result after so many milliseconds.
fn failures_after(milliseconds: u64, result: Result<Value, String>) -> Vec<Check> {
    let rules = Rules { is_seamless: true, is_pristine: true, ..Rules::default() };
    let findings = findings_under(rules, milliseconds, result);
    findings.iter().filter(|it| it.is_failure).map(|it| it.check).collect()
}

fn findings_under(rules: Rules, milliseconds: u64, result: Result<Value, String>) -> Vec<Finding> {
    let line = r#"{"client": "c", "version": "1", "workloads": ["commands"], "resends": true}"#;
    let mut traffic = Traffic::new(Workload::Commands, &Greeting::parse(line).expect("a greeting"));
    traffic.set_rules(rules);
    let is_seamless = rules.is_seamless;
    let request = Request::new(Workload::Commands, &["{b}"], 7, 1);
    let sent = Instant::now();
    let mut log = Log::new();
    traffic.lanes[0].pending =
        Some(Pending { id: 7, request, sent, count: 0, is_seamless, interfere_at: None });
    traffic.note_answer(7, result, sent + Duration::from_millis(milliseconds), &mut log);
    log.finish().1
}

#[test]
fn an_error_after_an_idle_close_is_a_remark_unless_it_may_be_a_timeout() {
    let found = |was_idle: bool, milliseconds: u64| -> Vec<(Check, bool)> {
        let rules = Rules { was_idle, ..Rules::default() };
        let findings = findings_under(rules, milliseconds, Err("closed".to_owned()));
        findings.iter().map(|it| (it.check, it.is_failure)).collect()
    };
    assert_eq!(found(true, 479), [(Check::Reconnects, false)]);
    assert!(found(true, 480).is_empty() && found(false, 0).is_empty());
}

#[test]
fn a_request_may_have_timed_out_20_ms_before_its_timeout_but_no_earlier() {
    let error = Err("timed out".to_owned());
    let resent = Ok(json!(2_000_000_014));
    for (result, check) in [(error, Check::Redirects), (resent, Check::RunsOnce)] {
        assert!(failures_after(480, result.clone()).is_empty(), "{result:?}");
        assert_eq!(failures_after(479, result), [check]);
    }
}

#[test]
fn neither_an_excuse_nor_another_failure_hides_a_mistake_in_the_code() {
    let error = || Err("IndexError: list index out of range".to_owned());
    assert_eq!(failures_after(480, error()), [Check::CleanErrors]);
    assert_eq!(failures_after(0, error()), [Check::Redirects, Check::CleanErrors]);
}

#[test]
fn a_possible_timeout_excuses_neither_a_redirect_nor_a_wrong_reply() {
    assert_eq!(failures_after(480, Err("MOVED 3300 127.0.0.1:7001".to_owned())), [Check::Redirects]);
    assert_eq!(failures_after(480, Ok(json!(1_000_000_006))), [Check::RightReplies]);
}

#[test]
fn only_a_watch_that_is_open_during_a_seamless_step_may_end_with_a_redirect() {
    let fails = |workload: Workload, is_open_during_step: bool| {
        let greeting = Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["commands"]}"#);
        let mut traffic = Traffic::new(workload, &greeting.expect("a greeting"));
        let mut log = Log::new();
        let request = Request::new(workload, &["{b}"], 7, 1);
        let sent = Instant::now();
        traffic.lanes[0].pending =
            Some(Pending { id: 7, request, sent, count: 0, is_seamless: true, interfere_at: None });
        if is_open_during_step {
            traffic.set_rules(Rules { is_seamless: true, ..Rules::default() });
        }
        traffic.note_answer(7, Err("MOVED 3300 127.0.0.1:7001".to_owned()), sent, &mut log);
        !log.finish().1.is_empty()
    };
    assert!(!fails(Workload::Watches, true));
    assert!(fails(Workload::Watches, false) && fails(Workload::Transactions, true));
}

#[test]
fn a_varied_lane_works_only_after_a_transaction_on_a_new_key() {
    let line = r#"{"client": "c", "version": "1", "workloads": ["commands", "pipelines", "transactions", "scripts"]}"#;
    for first_turn in 0..12 {
        let mut traffic = Traffic::new(Workload::Varied, &Greeting::parse(line).expect("a greeting"));
        let mut requests = Vec::new();
        traffic.lanes[0].turn = first_turn;
        while !traffic.lanes[0].works() {
            requests.push(traffic.next_request(0, 7).fields);
            traffic.lanes[0].turn += 1;
            traffic.lanes[0].progress.note(None);
        }
        assert!(
            requests.iter().any(|it| it["op"] == "transaction" && it["key"] == "{b}:new:7"),
            "{first_turn}"
        );
    }
}
