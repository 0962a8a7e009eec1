//! What each library does with an operation that has met a setback: whether it refreshes the slot map, where it tries
//! next, and when it gives up.
//!
//! The numbers are in [`profiles`](mod@crate::profiles), and what happens to a connection is in `pool`.

use crate::policy::{Library, Moved, Policy, random_ns};

const MS: u64 = 1_000_000;

/// Why an attempt has not ended its operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Setback<'a> {
    /// The reply was MOVED.
    Moved,
    /// The reply was ASK.
    Ask,
    /// The reply was another error, with this code.
    Error(&'a str),
    /// The connection broke, timed out or could not be opened.
    Broken,
    /// The node's pool had no free connection in time.
    PoolFull,
    /// The client has closed the connection, because the node has left the slot map.
    Removed,
}

/// The setbacks of one operation so far.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tries {
    retries: u32,
    redirects: u32,
    /// The broken connections since the last reply or backoff.
    broken_in_a_row: u32,
}

/// What the client does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Reaction {
    pub(crate) route: Route,
    /// The pause before that, in ns.
    pub(crate) pause_ns: u64,
    pub(crate) map: MapUse,
}

/// Where the next attempt goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// The operation fails.
    Nowhere,
    /// At once to the node that MOVED or ASK has named.
    Redirection,
    /// To the node that the slot map names then.
    ByMap,
    /// To the node of the last attempt.
    SameNode,
    /// To a random master, which redirects it if need be.
    AnyMaster,
    /// The same, but not to the node of the last attempt.
    OtherMaster,
}

/// Whether a setback refreshes the slot map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MapUse {
    /// It does not.
    Keep,
    /// It starts a refresh, and does not wait for it.
    Refresh,
    /// After its pause, the operation waits for a refresh.
    Await,
    /// The same, but it does not wait for a refresh that another operation has started.
    AwaitOwn,
}

/// An operation with its latest setback.
pub(crate) struct Situation<'a> {
    pub(crate) policy: &'a Policy,
    pub(crate) setback: Setback<'a>,
    pub(crate) tries: &'a mut Tries,
    /// The time since the operation began, in ns.
    pub(crate) age_ns: u64,
    pub(crate) draw: &'a mut dyn FnMut(u32) -> u32,
}

const GIVE_UP: Reaction = Reaction::at_once(Route::Nowhere);

impl Reaction {
    const fn at_once(route: Route) -> Reaction {
        Reaction { route, pause_ns: 0, map: MapUse::Keep }
    }

    const fn with(self, map: MapUse) -> Reaction {
        Reaction { map, ..self }
    }
}

impl Situation<'_> {
    /// Decides as the library of the policy does.
    pub(crate) fn react(mut self) -> Reaction {
        match self.policy.library {
            Library::Plain => self.as_plain(),
            Library::RedisCli => self.as_redis_cli(),
            Library::RedisPy => self.as_redis_py(),
            Library::Jedis => self.as_jedis(),
            Library::Lettuce => self.as_lettuce(),
            Library::GoRedis => self.as_go_redis(),
            Library::IoRedis => self.as_ioredis(),
            Library::NodeRedis => self.as_node_redis(),
            Library::Glide => self.as_glide(),
        }
    }

    fn as_plain(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved | Setback::Ask => self.redirect(),
            Setback::Error("TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MASTERDOWN" | "NOREPLICAS" | "BUSY")
            | Setback::Broken
            | Setback::PoolFull
            | Setback::Removed => self.retry(Route::ByMap).with(MapUse::Refresh),
            Setback::Error(_) => GIVE_UP,
        }
    }

    fn as_redis_cli(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved | Setback::Ask => self.redirect(),
            Setback::Error(_) => GIVE_UP,
            Setback::Broken | Setback::PoolFull | Setback::Removed => self.retry(Route::SameNode),
        }
    }

    /// An inner loop handles redirections and TRYAGAIN. Each retry of the outer one begins with a new map, and starts
    /// the inner one anew.
    fn as_redis_py(&mut self) -> Reaction {
        let extra_ns = match self.setback {
            Setback::Moved | Setback::Ask => return self.redirect(),
            Setback::Error("TRYAGAIN") => {
                // In the second half of the loop each attempt is followed by a pause, even the last.
                let pause_ns = if self.tries.redirects > self.policy.redirects / 2 { 50 * MS } else { 0 };
                let route = if self.redirect() == GIVE_UP { Route::Nowhere } else { Route::ByMap };
                return Reaction { route, pause_ns, map: MapUse::Keep };
            }
            Setback::Error("CLUSTERDOWN") => 250 * MS,
            Setback::Broken | Setback::Removed => 0,
            Setback::Error(_) | Setback::PoolFull => return GIVE_UP,
        };
        self.tries.redirects = 0;
        let retry = self.retry(Route::ByMap);
        Reaction { pause_ns: retry.pause_ns + extra_ns, map: MapUse::Await, ..retry }
    }

    /// Only every second broken connection in a row leads to a pause and a new map. The pause is a random part of the
    /// time that is left for the operation.
    fn as_jedis(&mut self) -> Reaction {
        let allowed_ns = self.policy.timeout_ns.saturating_mul(u64::from(self.policy.retries) + 1);
        let left_ns = allowed_ns.checked_sub(self.age_ns);
        match self.setback {
            Setback::Moved | Setback::Ask if left_ns.is_some() => {
                self.tries.broken_in_a_row = 0;
                return self.redirect_as_attempt();
            }
            Setback::Broken => self.tries.broken_in_a_row += 1,
            _ => return GIVE_UP,
        }
        let backs_off = self.tries.broken_in_a_row >= 2;
        let attempts_left = u64::from(self.policy.retries.saturating_sub(self.attempts()));
        let left_ns = match left_ns {
            Some(left_ns) if attempts_left > 0 => left_ns,
            _ => return GIVE_UP.with(if backs_off { MapUse::Refresh } else { MapUse::Keep }),
        };
        self.tries.retries += 1;
        if !backs_off {
            return Reaction::at_once(Route::ByMap);
        }
        self.tries.broken_in_a_row = 0;
        let pause_ns = random_ns(left_ns / attempts_left.pow(2), self.draw);
        Reaction { route: Route::ByMap, pause_ns, map: MapUse::AwaitOwn }
    }

    /// A command belongs to the connection of its node, and moves only if the cluster has forgotten that node.
    fn as_lettuce(&mut self) -> Reaction {
        match self.setback {
            Setback::Ask if self.policy.moved == Moved::Refresh => self.redirect().with(MapUse::Refresh),
            Setback::Moved | Setback::Ask => self.redirect(),
            Setback::Broken => self.retry(Route::SameNode),
            Setback::Removed => self.retry(Route::ByMap),
            Setback::Error(_) | Setback::PoolFull => GIVE_UP,
        }
    }

    /// A broken connection causes no refresh. Since 9.24 the failure of an operation's last dial does, which
    /// [`Redials::reroutes`](crate::policy::Redials::reroutes) selects.
    fn as_go_redis(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved | Setback::Ask => self.redirect_as_attempt().with(MapUse::Refresh),
            Setback::Error("READONLY") => self.retry_as_attempt(Route::ByMap).with(MapUse::Refresh),
            Setback::Error("TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MASTERDOWN" | "NOREPLICAS")
            | Setback::Broken
            | Setback::PoolFull
            | Setback::Removed => {
                self.retry_as_attempt(if self.attempts() == 0 { Route::SameNode } else { Route::ByMap })
            }
            Setback::Error(_) => GIVE_UP,
        }
    }

    /// A retry goes to a random master, so it usually costs a second attempt for the redirection.
    fn as_ioredis(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved | Setback::Ask => self.redirect_as_attempt(),
            Setback::Error("TRYAGAIN") => self.retry_as_attempt(Route::AnyMaster),
            Setback::Error("CLUSTERDOWN") | Setback::Broken | Setback::Removed => {
                match self.retry_as_attempt(Route::AnyMaster) {
                    GIVE_UP => GIVE_UP,
                    retry => retry.with(MapUse::Await),
                }
            }
            Setback::Error(_) | Setback::PoolFull => GIVE_UP,
        }
    }

    /// After MOVED it goes by the new map, and not to the node in the reply.
    fn as_node_redis(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved => match self.redirect() {
                GIVE_UP => GIVE_UP,
                _ => Reaction::at_once(Route::ByMap).with(MapUse::Await),
            },
            Setback::Ask => self.redirect(),
            Setback::Broken | Setback::Removed => self.retry(Route::ByMap),
            Setback::Error(_) | Setback::PoolFull => GIVE_UP,
        }
    }

    /// While a node has no connection, another one is asked, whose MOVED leads to the new master as soon as there is one.
    fn as_glide(&mut self) -> Reaction {
        match self.setback {
            Setback::Moved | Setback::Ask => self.redirect_as_attempt(),
            Setback::Broken | Setback::Removed if self.attempts() == 0 => {
                Reaction { pause_ns: 0, ..self.retry_as_attempt(Route::OtherMaster) }
            }
            Setback::Broken | Setback::Removed | Setback::Error("READONLY") => {
                self.retry_as_attempt(Route::OtherMaster).with(MapUse::Refresh)
            }
            Setback::Error("TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MASTERDOWN") => {
                self.retry_as_attempt(Route::ByMap)
            }
            Setback::Error(_) | Setback::PoolFull => GIVE_UP,
        }
    }

    /// The attempts after the first, for the libraries that have one limit for redirections and retries.
    const fn attempts(&self) -> u32 {
        self.tries.retries + self.tries.redirects
    }

    fn redirect(&mut self) -> Reaction {
        self.redirect_after(self.tries.redirects)
    }

    fn redirect_as_attempt(&mut self) -> Reaction {
        self.redirect_after(self.attempts())
    }

    fn redirect_after(&mut self, used: u32) -> Reaction {
        if used >= self.policy.redirects {
            return GIVE_UP;
        }
        self.tries.redirects += 1;
        Reaction::at_once(Route::Redirection)
    }

    fn retry(&mut self, route: Route) -> Reaction {
        self.retry_after(self.tries.retries, route)
    }

    fn retry_as_attempt(&mut self, route: Route) -> Reaction {
        self.retry_after(self.attempts(), route)
    }

    fn retry_after(&mut self, used: u32, route: Route) -> Reaction {
        if used >= self.policy.retries {
            return GIVE_UP;
        }
        self.tries.retries += 1;
        Reaction { route, pause_ns: self.policy.backoff.pause_ns(used, self.draw), map: MapUse::Keep }
    }
}
