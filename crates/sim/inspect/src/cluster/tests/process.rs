//! The events of a process: its start, its saves of nodes.conf and its end.

use rcsim_observe::Fact;
use rcsim_observe::binaries::OmissionKind;
use rcsim_observe::reason::ExitCause;
use rcsim_process_api::Exit;

use super::*;

const SYNC: FileRequest = FileRequest::Sync { file: FileId(1) };

#[test]
fn the_first_table_gives_only_the_start() {
    let mut bench = Bench::new(B);
    assert!(bench.server.node_view().is_none());
    assert_eq!(bench.set(&[]).run(), [Event::Started { node: B, fresh: true }]);
    assert_eq!((bench.view().cluster_size(), bench.view().config_epoch()), (3, Epoch(2)));
    assert_eq!([99, 100].map(|slot| bench.view().owner(Slot::new(slot).unwrap())), [Some(A), Some(B)]);
}

#[test]
fn a_loaded_file_gives_the_epochs() {
    let mut bench = Bench::new(B);
    let file = FileId(1);
    let path = "/data/nodes.conf".to_owned();
    let text = bench.table_text() + "vars currentEpoch 8 lastVoteEpoch 7\n";
    bench.file(FileRequest::Open { path, mode: OpenMode::default() }, FileAnswer::Opened(file));
    bench.file(FileRequest::Read { file, offset: 0, length: 4096 }, FileAnswer::Bytes(text.into_bytes()));
    bench.file(FileRequest::Close { file }, FileAnswer::Done);
    assert_eq!(bench.set(&[]).run(), [Event::Started { node: B, fresh: false }]);
    assert_eq!((bench.view().current_epoch(), bench.view().last_vote_epoch()), (Epoch(8), Epoch(7)));
}

#[test]
fn a_save_is_durable_only_with_all_its_fsyncs_whenever_its_file_is_closed() {
    let rename =
        || FileRequest::Rename { from: "/data/nodes.conf.tmp-7".into(), to: "/data/nodes.conf".into() };
    let sync_directory = || FileRequest::Sync { file: FileId(2) };
    let mut bench = Bench::member(B);
    for (name, before_close, after_close, fsync) in [
        ("nodes.conf", vec![SYNC], vec![], Some(true)),
        ("nodes.conf", vec![], vec![], Some(false)),
        ("nodes.conf.tmp-7", vec![SYNC, rename(), sync_directory()], vec![], Some(true)),
        ("nodes.conf.tmp-7", vec![SYNC, rename()], vec![], Some(false)),
        ("nodes.conf.tmp-7", vec![SYNC], vec![], None),
        // As Valkey saves since 9.1.3.
        ("nodes.conf.tmp-7", vec![SYNC], vec![rename(), sync_directory()], Some(true)),
        ("nodes.conf.tmp-7", vec![SYNC], vec![rename()], Some(false)),
        ("nodes.conf.tmp-7", vec![], vec![rename()], Some(false)),
    ] {
        let mut events = bench.save(name, 0, &before_close);
        for request in after_close.clone() {
            events.extend(bench.file(request, FileAnswer::Done));
        }
        events.extend(bench.run());
        let expected = Vec::from_iter(fsync.map(|fsync| Event::ConfigSaved { fsync }));
        assert_eq!(events, expected, "{before_close:?}, close, {after_close:?}");
    }
}

#[test]
fn idle_turns_and_routine_heartbeats_make_no_query() {
    let mut bench = Bench::member(B);
    bench.process.script().query_count = 0;
    for _ in 0..40 {
        assert_eq!(bench.wait(100).read_heartbeat(A, &[]).run(), []);
    }
    assert_eq!(bench.process.script().query_count, 0);
}

#[test]
fn a_change_without_any_sign_is_found_later() {
    let mut bench = Bench::member(B);
    assert_eq!(bench.set(&["D slave,fail? A 1"]).wait(5000).run(), [Event::Pfail { subject: D }]);
}

#[test]
fn an_exit_has_the_logged_cause() {
    let cause = |message, status| {
        let events = Bench::member(B).log(message).output(Output::Exit(Exit::Status(status))).run();
        let [Event::Exited { why }] = events[..] else { panic!("{events:?}") };
        why
    };
    assert_eq!(cause("Fatal: can't update cluster config file.", 1), ExitCause::ConfigNotSaved);
    assert_eq!(cause("Something else", 1), ExitCause::ErrorStatus);
    assert_eq!(cause("Something else", 0), ExitCause::Shutdown);
}

#[test]
fn without_the_query_the_view_comes_from_the_file_and_says_so() {
    assert!(!Bench::member(B).is_blind_to(Observable::Fact(Fact::NodeTable)));
    let mut bench = Bench::new(B);
    bench.save("nodes.conf", 0, &[SYNC]);
    assert_eq!(kinds(&bench.run()), [EventKind::Started]);
    assert_eq!(bench.view().table(), [A, B, C, D]);
    assert!(bench.is_blind_to(Observable::Fact(Fact::NodeTable)));

    bench.set(&["A master,fail - 1 0-99"]).process.script().table = None;
    let events = bench.log("FAIL message received from <C> about <A>").save("nodes.conf", 0, &[SYNC]);
    assert_eq!(kinds(&events), [EventKind::FailReceived, EventKind::ConfigSaved]);
    assert!(bench.view().peer(A).unwrap().flags.any(NodeFlags::FAIL));
}

#[test]
fn with_an_unknown_log_the_state_comes_from_headers_and_the_view_says_so() {
    let needed = [Observable::Event(EventKind::VoteDenied), Observable::Fact(Fact::ClusterState)];
    let mut bench = Bench::new(B);
    bench.set(&[]).run();
    let pong = bench.heartbeat(B, &[]);
    assert_eq!(bench.connect(A).send(A, &pong).run(), [Event::LinkUp { peer: A }, Event::StateOk]);
    assert_eq!(needed.map(|it| bench.is_blind_to(it)), [true, true]);
    assert_eq!(needed.map(|it| Bench::member(B).is_blind_to(it)), [false, false]);
}

#[test]
fn dv_44_a_new_epoch_or_role_must_reach_every_peer_that_is_not_suspected() {
    for (lines, told, expected) in [
        (&["B master - 9 100-199"][..], &[A, C, D][..], None),
        (&["B master - 9 100-199"], &[A, C], Some(OmissionKind::UnannouncedEpoch)),
        (&["B master - 9 100-199", "D slave,fail? A 1"], &[A, C], None),
        (&["B slave A 1"], &[], Some(OmissionKind::UnannouncedRole)),
        (&[], &[], None),
    ] {
        let mut bench = Bench::member(B);
        let tell = |bench: &mut Bench, peers: &[NodeIx]| {
            let heartbeat = bench.heartbeat(B, &[]);
            peers.iter().for_each(|peer| _ = bench.send(*peer, &heartbeat));
            bench.run();
            assert_eq!(bench.server.check_omissions(), []);
        };
        tell(&mut bench, &[A, C, D]);
        bench.set(lines).command("CLUSTER BUMPEPOCH");
        tell(&mut bench, told);
        bench.wait(10).run();
        let kinds = Vec::from_iter(bench.server.check_omissions().into_iter().map(|(kind, _)| kind));
        assert_eq!(kinds, Vec::from_iter(expected), "{lines:?} {told:?}");
    }
}
