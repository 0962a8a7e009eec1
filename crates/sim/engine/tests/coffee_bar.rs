//! Tests the engine with a world that has nothing to do with Redis: a coffee bar. Equal inputs must give equal runs,
//! limits and stops must work, and a fork must continue like its original.

use std::collections::VecDeque;

use rcsim_engine::{
    DurationSampler, Engine, EventHandler, Fingerprint, Nanos, RunLimits, Schedule, Span, StopReason, Stream,
    Streams,
};

#[derive(Clone, Copy, Debug)]
enum BarEvent {
    Arrives { guest: u32 },
    Served { barista: usize },
    Closes,
}

#[derive(Clone)]
struct Bar {
    arrivals: Stream,
    brewing: Stream,
    between: DurationSampler,
    brew: DurationSampler,
    queue: VecDeque<u32>,
    baristas: Vec<Option<u32>>,
    served: Vec<(Nanos, u32)>,
}

impl Bar {
    fn open(seed: u64, baristas: usize) -> Engine<Bar> {
        let streams = Streams::new(seed);
        let mut engine = Engine::new(Bar {
            arrivals: streams.stream("arrivals", &[]),
            brewing: streams.stream("brewing", &["espresso"]),
            between: DurationSampler::exponential(Span::ZERO, Span::from_secs(40)),
            brew: DurationSampler::uniform(Span::from_secs(20), Span::from_secs(90)).unwrap(),
            queue: VecDeque::new(),
            baristas: vec![None; baristas],
            served: Vec::new(),
        });
        let (_, schedule) = engine.parts();
        schedule.at(Nanos::ZERO, BarEvent::Arrives { guest: 1 });
        schedule.at(Nanos::from_secs(3600), BarEvent::Closes);
        engine
    }

    fn serve_next(&mut self, schedule: &mut Schedule<BarEvent>) {
        while let Some(barista) = self.baristas.iter().position(Option::is_none)
            && let Some(guest) = self.queue.pop_front()
        {
            self.baristas[barista] = Some(guest);
            schedule.after(self.brew.sample(self.brewing.next_u64()), BarEvent::Served { barista });
        }
    }
}

impl EventHandler for Bar {
    type Event = BarEvent;

    fn handle(&mut self, now: Nanos, event: BarEvent, schedule: &mut Schedule<BarEvent>) {
        match event {
            BarEvent::Arrives { guest } => {
                schedule.fingerprint().mix(&[1, guest.into()]);
                self.queue.push_back(guest);
                let gap = self.between.sample(self.arrivals.next_u64());
                schedule.after(gap, BarEvent::Arrives { guest: guest + 1 });
            }
            BarEvent::Served { barista } => {
                let guest = self.baristas[barista].take().expect("a busy barista");
                schedule.fingerprint().mix(&[2, guest.into()]);
                self.served.push((now, guest));
            }
            BarEvent::Closes => schedule.stop(),
        }
        self.serve_next(schedule);
    }
}

fn evening(seed: u64) -> (Fingerprint, Vec<(Nanos, u32)>) {
    let mut engine = Bar::open(seed, 2);
    assert_eq!(engine.run(RunLimits::UNLIMITED), StopReason::Stopped);
    (engine.fingerprint(), engine.into_world().served)
}

#[test]
fn equal_seeds_give_equal_evenings_and_others_do_not() {
    let (fingerprint, served) = evening(7);
    assert!(served.len() > 30, "a lively evening: {}", served.len());
    assert_eq!((fingerprint, served), evening(7));
    assert_ne!(fingerprint, evening(8).0);
}

#[test]
fn one_more_barista_changes_no_arrival() {
    let guests = |baristas| {
        let mut engine = Bar::open(3, baristas);
        engine.run(RunLimits::UNLIMITED);
        engine.into_world().arrivals.next_u64()
    };
    assert_eq!(guests(1), guests(5));
}

#[test]
fn the_world_stops_the_run_and_the_rest_stays_scheduled() {
    let mut engine = Bar::open(7, 2);
    assert_eq!(engine.run(RunLimits::UNLIMITED), StopReason::Stopped);
    assert_eq!(engine.now(), Nanos::from_secs(3600));
    assert!(engine.next_at().is_some_and(|at| at > engine.now()));
    assert_eq!(
        engine.run_until(Nanos::from_secs(7200)),
        StopReason::TimeReached,
        "a stop ends one call only"
    );
}

#[test]
fn limits_hold_exactly_and_count_from_the_start() {
    let mut engine = Bar::open(7, 2);
    assert_eq!(engine.run(RunLimits::UNLIMITED.and_events(10)), StopReason::EventsExhausted);
    assert_eq!(engine.handled(), 10);
    assert_eq!(engine.run(RunLimits::UNLIMITED.and_events(10)), StopReason::EventsExhausted);
    assert_eq!(engine.handled(), 10);
    let next = engine.next_at().expect("the bar is open");
    assert_eq!(engine.run_until(next - Span(1)), StopReason::TimeReached);
    assert_eq!((engine.handled(), engine.now()), (10, next - Span(1)));
    assert_eq!(engine.run_until(next), StopReason::TimeReached);
    assert_eq!((engine.handled(), engine.now()), (11, next), "the last instant counts");
}

#[test]
fn a_run_in_steps_is_the_same_run() {
    let mut steps = Bar::open(7, 2);
    while steps.now() < Nanos::from_secs(3600) {
        steps.step().expect("closing time comes");
    }
    assert_eq!(steps.fingerprint(), evening(7).0);
}

#[test]
fn a_fork_continues_like_its_original_until_it_is_changed() {
    let mut engine = Bar::open(7, 2);
    engine.run_until(Nanos::from_secs(1800));
    let mut fork = engine.clone();
    let mut other = engine.clone();
    other.parts().1.after(Span(1), BarEvent::Arrives { guest: 1000 });
    for branch in [&mut engine, &mut fork, &mut other] {
        branch.run(RunLimits::UNLIMITED);
    }
    assert_eq!(engine.fingerprint(), fork.fingerprint());
    assert_eq!(engine.fingerprint(), evening(7).0);
    assert_ne!(engine.fingerprint(), other.fingerprint());
}

#[test]
fn after_a_restart_of_time_the_same_events_follow_earlier() {
    let mut original = Bar::open(7, 2);
    let shift = Span::from_secs(600);
    original.run_until(Nanos::ZERO + shift);
    original.parts().0.served.clear();
    let mut restarted = original.clone();
    restarted.restart_time();
    assert_eq!((restarted.now(), restarted.handled()), (Nanos::ZERO, 0));
    original.run(RunLimits::UNLIMITED);
    restarted.run(RunLimits::UNLIMITED);
    let shifted: Vec<_> = restarted.world().served.iter().map(|(at, guest)| (*at + shift, *guest)).collect();
    assert!(shifted.len() > 10);
    assert_eq!(shifted, original.world().served);
}

#[test]
fn an_empty_world_is_idle() {
    struct Nothing;
    impl EventHandler for Nothing {
        type Event = ();
        fn handle(&mut self, _: Nanos, (): (), _: &mut Schedule<()>) {}
    }
    let mut nothing = Engine::new(Nothing);
    assert_eq!(nothing.run(RunLimits::UNLIMITED), StopReason::Idle);
    assert_eq!(nothing.run_until(Nanos(5)), StopReason::Idle);
    assert_eq!(nothing.now(), Nanos(5));
}

#[test]
#[should_panic(expected = "scheduled for T+0.999999999s, but it is already T+1.000000000s")]
fn the_past_cannot_be_scheduled() {
    let mut engine = Bar::open(7, 2);
    engine.run_until(Nanos::from_secs(1));
    engine.parts().1.at(Nanos::from_secs(1) - Span(1), BarEvent::Closes);
}
