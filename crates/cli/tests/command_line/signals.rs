//! Ctrl-C ends any work. SIGTERM and SIGHUP do the same, and leave neither processes nor unfinished files.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::process::Child;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::binary::{CommandOutput, bash, bash_command, folder_with_scenario, path, scratch};
use crate::running::wait_until_simulating;
use crate::widths::start_at_terminal;

fn send(child: &Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).expect("it is a child");
}

fn interrupt(child: Child, signal: Signal) -> CommandOutput {
    send(&child, signal);
    let ended: CommandOutput = child.wait_with_output().expect("it ends").into();
    assert!(ended.code == 130 && ended.stderr.contains("interrupted: "), "{ended:?}");
    ended
}

fn wait_for(holds: &dyn Fn() -> bool) {
    assert!((0..3_000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        holds()
    }));
}

#[test]
fn sigterm_and_sighup_give_the_partial_report() {
    for signal in [Signal::TERM, Signal::HUP] {
        let folder = folder_with_scenario("terminated");
        // The tests themselves may run under nohup.
        let script = "exec env --default-signal=HUP rcsim run my.json --until 1000h --trace t.pcap";
        let child = bash_command(&folder, script).spawn().expect("it starts");
        wait_until_simulating(child.id());
        assert!(interrupt(child, signal).stdout.contains("verdict: unknown"));
        assert_eq!(bash(&folder, "test -s t.pcap; ls -A", 0).stdout, "my.json\nt.pcap\n");
    }
}

#[test]
fn the_json_of_an_interrupted_run_has_its_exit_code() {
    for format in ["json", "ndjson"] {
        let script = format!("exec rcsim run my.json --until 1000h --format {format}");
        let child =
            bash_command(&folder_with_scenario("interrupted-json"), &script).spawn().expect("it starts");
        wait_until_simulating(child.id());
        let ended = interrupt(child, Signal::INT);
        assert!(ended.last_line().contains(r#""exit":130,"#), "{}", ended.last_line());
    }
}

#[test]
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
#[ignore = "slow"]
fn the_json_of_an_interrupted_search_has_its_exit_code() {
    use crate::binary::object;
    use crate::testing::{SHOP, workplace};

    let folder = workplace("interrupted-search");
    let script = format!("exec rcsim test --format json --jobs 1 --budget 1h --out found -- {SHOP} counts");
    let child = bash_command(&folder, &script).spawn().expect("it starts");
    // The folder is made after the run without faults.
    wait_for(&|| rcsim_explore::injections::SearchFolder::file_in(&folder.join("found")).exists());
    assert_eq!(object(&interrupt(child, Signal::INT))["exit"], 130);
}

#[test]
fn any_number_of_seeds_runs_until_it_is_stopped() {
    for command in ["explore my.json", "compare my.json --vary hz=5,10", "ablate --mutations --format table"]
    {
        // With the limit, a list of the seeds fails at once, and does not take the machine's memory.
        let script = format!("ulimit -v 4000000; exec rcsim {command} --jobs 1 --seeds {}", u64::MAX);
        let child = bash_command(&folder_with_scenario("endless-seeds"), &script).spawn().expect("it starts");
        wait_until_simulating(child.id());
        interrupt(child, Signal::INT);
    }
}

#[test]
#[ignore = "slow"]
fn a_rerun_shows_its_progress_and_has_not_passed_if_it_is_interrupted() {
    let file = scratch("repeated.json");
    fs::write(&file, r#"{ "name": "idle", "until": "60h" }"#).expect("a scratch file");
    let (mut child, terminal) = start_at_terminal(&["run", path(&file), "--twice"], 100);
    let mut terminal = BufReader::new(terminal);
    let is_repeating = |line: Vec<u8>| String::from_utf8_lossy(&line).contains("repeating the run");
    assert!(terminal.by_ref().split(b'\r').map_while(Result::ok).any(is_repeating));
    send(&child, Signal::INT);

    let mut bytes = Vec::new();
    // At the end of the program Linux reports an error.
    drop(terminal.read_to_end(&mut bytes));
    let rest = anstream::adapter::strip_str(&String::from_utf8_lossy(&bytes)).to_string();
    assert!(rest.contains("verdict: unknown"), "{rest}");
    assert_eq!(child.wait().expect("it ends").code(), Some(130));
}

#[test]
#[ignore = "slow"]
fn one_ctrl_c_ends_a_run_that_is_stuck_in_one_event() {
    // Each copy of the string counts as one step of the script, so this takes hours.
    let script = "local text = string.rep('x', 5e7) while true do text = text:upper() end";
    let command = serde_json::json!({ "node": "n1", "argv": ["EVAL", script, "0"] });
    let scenario = serde_json::json!({ "name": "stuck", "timeline": [{ "at": "0s", "command": command }] });
    let folder = folder_with_scenario("stuck");
    fs::write(folder.join("stuck.json"), scenario.to_string()).expect("a scratch file");
    for command in ["run", "explain"] {
        // The limit on processor time ends a command that ignores the signal.
        let script = format!("ulimit -t 20; exec rcsim {command} stuck.json");
        let child = bash_command(&folder, &script).spawn().expect("it starts");
        wait_until_simulating(child.id());
        assert!(!interrupt(child, Signal::INT).stdout.contains("passed"));
    }
}

#[test]
fn under_nohup_sighup_stays_ignored() {
    let script = "exec nohup rcsim run my.json --until 1000h";
    let child = bash_command(&folder_with_scenario("nohup"), script).spawn().expect("it starts");
    wait_until_simulating(child.id());
    send(&child, Signal::HUP);
    wait_until_simulating(child.id());
    interrupt(child, Signal::TERM);
}

#[test]
fn sigterm_leaves_no_adapter_and_no_empty_file() {
    let folder = folder_with_scenario("terminated-suite");
    let script = "exec rcsim test-client --html page -- sh -c 'echo $$ > new; mv new id; exec sleep 60'";
    let child = bash_command(&folder, script).spawn().expect("it starts");
    wait_for(&|| folder.join("id").exists());
    interrupt(child, Signal::TERM);
    let id = fs::read_to_string(folder.join("id")).expect("the adapter wrote it");
    assert!(fs::metadata(format!("/proc/{}", id.trim())).is_err());
    assert_eq!(bash(&folder, "ls -A", 0).stdout, "id\nmy.json\n");
}

#[test]
fn a_second_signal_ends_a_blocked_command_and_keeps_the_old_file() {
    let folder = folder_with_scenario("terminated-twice");
    // Nothing reads the pipe after its first byte, so the run blocks in the middle of both traces.
    let script = "rcsim run my.json --trace t.pcap; cp t.pcap old; mkfifo full.pcap; exec 3<> full.pcap; head -c 1 <&3 > begun &
        exec rcsim run my.json --until 1000h --trace t.pcap --trace full.pcap";
    let mut child = bash_command(&folder, script).spawn().expect("it starts");
    wait_for(&|| fs::metadata(folder.join("begun")).is_ok_and(|file| file.len() > 0));
    while child.try_wait().expect("it is a child").is_none() {
        send(&child, Signal::TERM);
        std::thread::sleep(Duration::from_millis(100));
    }
    assert_eq!(child.wait().expect("it has ended").code(), Some(130));
    assert_eq!(bash(&folder, "cmp old t.pcap; ls -A", 0).stdout, "begun\nfull.pcap\nmy.json\nold\nt.pcap\n");
}
