//! The server versions that a node can be, and all that differs between them.
//!
//! The file `table` has each [`Change`] once, with the versions that have it. Code asks `has(Change::…)` where it decides;
//! without a change it behaves as Redis 7.0.15. The file `facts` has what differs by a value.

mod facts;
pub(crate) mod release;
mod series;
mod table;

use crate::rule::{Rule, RuleSet};

pub use facts::Version;
pub use series::Series;
pub use table::Change;

/// The vendor of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerFamily {
    /// Redis.
    Redis,
    /// Valkey.
    Valkey,
}

impl ServerFamily {
    /// The family of a server whose `--version` begins with this word. Valkey 7.2 prints `Server`.
    fn of_product(product: &str) -> ServerFamily {
        if product == "Redis" { ServerFamily::Redis } else { ServerFamily::Valkey }
    }

    /// The family whose command line tool has this name, with or without a path.
    pub fn of_tool(program: &str) -> Option<ServerFamily> {
        match program.rsplit('/').next() {
            Some("redis-cli") => Some(ServerFamily::Redis),
            Some("valkey-cli") => Some(ServerFamily::Valkey),
            _ => None,
        }
    }
}

impl Version {
    /// [`Version::of_release`] for a number as servers print it, such as `7.2.4`. A missing part counts as 0.
    pub fn of_numbers(family: ServerFamily, release: &str) -> Version {
        Version::of_release(family, parse_series(release))
    }

    /// [`Version::of_numbers`] for a server whose `--version` prints this product, `Redis` or `Valkey`, and release.
    pub fn of_server(product: &str, release: &str) -> Version {
        Version::of_numbers(ServerFamily::of_product(product), release)
    }

    /// The newest version of a family.
    pub fn newest(family: ServerFamily) -> Version {
        Version::of_release(family, (u32::MAX, u32::MAX))
    }

    /// The version whose tool runs under the name of this family's tool, on a host with this server. Valkey installs its
    /// tool under both names; Redis has no `valkey-cli`, so the newest one is assumed.
    pub fn providing_tool_of(self, family: ServerFamily) -> Version {
        match (family, self.family()) {
            (ServerFamily::Valkey, ServerFamily::Redis) => Version::newest(family),
            _ => self,
        }
    }

    /// The version that stands in for a release which is not simulated, such as `valkey-9.2` or `valkey:8.1.3`. Whoever
    /// uses it must tell the user, with [`Version::stand_in_warning`].
    pub fn stand_in_for(text: &str) -> Option<Version> {
        use ServerFamily::{Redis, Valkey};
        const OTHER_SERIES: [(ServerFamily, (u32, u32)); 5] =
            [(Redis, (8, 0)), (Redis, (8, 2)), (Redis, (8, 4)), (Redis, (8, 8)), (Valkey, (8, 0))];
        let (family, numbers) = parse_release(text)?;
        let ([major, minor] | [major, minor, _]) = numbers[..] else { return None };
        let series = (major, minor);
        let version = Version::of_release(family, series);
        let is_known =
            parse_series(version.numbers().0) == series || OTHER_SERIES.contains(&(family, series));
        let is_later = series > release::Release::newest(family).series();
        ((is_known || is_later) && Version::typed(text).is_none()).then_some(version)
    }

    /// Whether a name such as `valkey-9.2`, `redis-8.6.7` or `redis-8` may mean a release whose settings rcsim does not
    /// know. The name of a series means its measured release.
    #[doc(hidden)]
    pub fn may_be_unmeasured(text: &str) -> bool {
        let Some((family, numbers)) = parse_release(text) else { return false };
        let number = |index: usize, missing: u32| numbers.get(index).copied().unwrap_or(missing);
        release::Release::is_unmeasured(family, [number(0, 0), number(1, u32::MAX), number(2, 0)])
    }

    /// [`Version::typed`], or else [`Version::stand_in_for`].
    pub fn typed_or_stand_in(text: &str) -> Option<Version> {
        Version::typed(text).or_else(|| Version::stand_in_for(text))
    }

    /// What a user must know who has named a release that only has a stand-in.
    pub fn stand_in_warning(text: &str) -> Option<String> {
        let (_, name, release) = Version::ALL[Version::stand_in_for(text)? as usize];
        Some(format!("there is no model of {text}: simulated nodes behave like {release} ({name})"))
    }
}

/// The family and the numbers in a name such as `valkey:8.1.3`.
fn parse_release(text: &str) -> Option<(ServerFamily, Vec<u32>)> {
    let text = text.trim().to_ascii_lowercase();
    let (family, rest) =
        Version::EXTREMES.iter().find_map(|it| Some((it.family(), text.strip_prefix(it.server())?)))?;
    let numbers = rest.trim_start_matches(['-', '_', ' ', ':']).split('.');
    Some((family, numbers.map(|number| number.parse().ok()).collect::<Option<_>>()?))
}

/// The major and minor number of a release such as `7.2.4`. A missing part counts as 0.
fn parse_series(release: &str) -> (u32, u32) {
    let mut numbers = release.split('.').map(|number| number.parse().unwrap_or(0));
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}

/// A set of versions, one bit for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionSet(u16);

impl VersionSet {
    const NONE: VersionSet = VersionSet(0);

    /// A version and the later versions of its family.
    const fn since(first: Version) -> VersionSet {
        let mut bits = 0;
        let mut index = first as usize;
        while index < Version::ALL.len() && Version::ALL[index].0.family() as u8 == first.family() as u8 {
            bits |= 1 << index;
            index += 1;
        }
        VersionSet(bits)
    }

    const fn without(self, other: VersionSet) -> VersionSet {
        VersionSet(self.0 & !other.0)
    }

    /// Joins the two columns of a row. A version in the wrong column does not compile.
    const fn of_families(redis: VersionSet, valkey: VersionSet) -> VersionSet {
        let all_redis = VersionSet::since(Version::Redis70).0;
        assert!(redis.0 & !all_redis == 0 && valkey.0 & all_redis == 0, "Redis first, then Valkey");
        VersionSet(redis.0 | valkey.0)
    }

    /// Whether the version is in the set.
    #[inline]
    pub const fn contains(self, version: Version) -> bool {
        self.0 & (1 << version as u8) != 0
    }
}

/// The description of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeInfo {
    /// The change.
    pub change: Change,
    /// The rule of `docs/rules` that describes it.
    pub rule: &'static str,
    /// The versions that have it.
    pub versions: VersionSet,
    /// The description of the change.
    pub says: &'static str,
}

/// How a node behaves: as this version, but without some rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Behaviour {
    /// The version of its server.
    pub version: Version,
    /// The rules that it does without.
    pub without: RuleSet,
}

impl Default for Behaviour {
    /// That of the rule book: with every rule, and without any [`Change`].
    fn default() -> Behaviour {
        Behaviour { version: Version::Redis70, without: RuleSet::default() }
    }
}

impl Behaviour {
    /// Whether the node keeps a rule.
    #[inline]
    pub const fn keeps(self, rule: Rule) -> bool {
        !self.without.contains(rule)
    }

    /// Whether the node's version differs from Redis 7.0.15 in this.
    #[inline]
    pub const fn has(self, change: Change) -> bool {
        self.version.has(change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_version_is_found_by_its_name_and_stands_in_its_place() {
        for (index, (version, name, _)) in Version::ALL.iter().enumerate() {
            assert_eq!(*version as usize, index);
            assert_eq!(Version::named(name), Some(*version));
        }
        assert_eq!(Version::named("redis-6"), None);
    }

    #[test]
    fn the_description_the_number_and_the_settings_of_a_version_are_those_of_one_release() {
        for (index, (version, name, description)) in Version::ALL.iter().enumerate() {
            assert_eq!((*version as usize, Version::typed(name)), (index, Some(*version)));
            let release = release::Release::of(*version);
            assert_eq!(*description, release.to_string());
            assert_eq!(*description, format!("{} {}", release.vendor(), version.numbers().0));
        }
    }

    #[test]
    fn tools_have_the_names_of_their_families() {
        assert_eq!(ServerFamily::of_tool("redis-cli"), Some(ServerFamily::Redis));
        assert_eq!(ServerFamily::of_tool("/usr/local/bin/valkey-cli"), Some(ServerFamily::Valkey));
        assert_eq!(ServerFamily::of_tool("--cluster"), None);
    }

    #[test]
    fn dv_68_newer_snapshots_are_not_read_nor_those_of_the_other_family() {
        let reads = |reader: Version, writer: Version| reader.reads_snapshots(writer.snapshots());
        for (version, ..) in Version::ALL {
            assert!(reads(*version, *version) && reads(*version, Version::Redis70));
        }
        // As it was seen with Redis 7.0.15, 8.0.2 and 8.0.6 and Valkey 8.1.1 and 9.1.2.
        assert!(reads(Version::Valkey91, Version::Valkey81) && reads(Version::Redis8, Version::Valkey81));
        for (reader, writer) in [
            (Version::Redis70, Version::Valkey81),
            (Version::Redis70, Version::Redis8),
            (Version::Valkey81, Version::Redis8),
            (Version::Valkey81, Version::Valkey91),
            (Version::Valkey91, Version::Redis8),
            (Version::Redis8, Version::Valkey91),
        ] {
            assert!(!reads(reader, writer), "{reader} {writer}");
        }
        assert!(Version::Valkey81.syncs_from(Version::Valkey91));
        assert!(
            !Version::Redis70.syncs_from(Version::Valkey91) && !Version::Valkey91.syncs_from(Version::Redis8)
        );
    }

    #[test]
    fn redis_7_0_has_no_change_and_each_change_has_a_version_and_a_rule() {
        for (index, info) in Change::ALL.iter().enumerate() {
            assert_eq!(info.change as usize, index);
            assert!(!Version::Redis70.has(info.change), "{:?}", info.change);
            assert_ne!(info.versions, VersionSet::NONE, "{:?}", info.change);
            assert!(info.rule.starts_with("DV-") && info.says.ends_with('.'), "{:?}", info.change);
        }
    }

    #[test]
    fn a_change_lasts_in_its_family_until_the_version_that_ends_it() {
        let with = |change| -> Vec<&str> {
            Version::ALL.iter().filter(|row| row.0.has(change)).map(|row| row.1).collect()
        };
        assert_eq!(with(Change::HeadersAskForExtensions), ["redis-7.2", "redis-7.4", "redis-8"]);
        assert_eq!(
            with(Change::ForeignKeysAreDeleted),
            ["redis-8", "valkey-8.1", "valkey-9.0", "valkey-9.1"]
        );
        assert_eq!(with(Change::ResetMasterKeepsShard), ["valkey-9.0"]);
    }

    #[test]
    fn a_later_release_gets_the_newest_model_and_may_have_other_settings() {
        let stand_ins = ["valkey-9.2", "redis-8.10.2", "redis-7.3"].map(Version::stand_in_for);
        assert_eq!(stand_ins, [Some(Version::Valkey91), Some(Version::Redis8), None]);
        for unmeasured in ["valkey-9.2", "valkey-9.1.5", "redis-8.6.7", "redis-8.2", "redis-8"] {
            assert!(Version::may_be_unmeasured(unmeasured), "{unmeasured}");
        }
        for measured in ["valkey-9.1", "redis-8.6.2", "redis-7.0.11", "redis-7.4"] {
            assert!(!Version::may_be_unmeasured(measured), "{measured}");
        }
    }

    #[test]
    fn a_release_gets_the_newest_version_that_is_not_newer() {
        use ServerFamily::{Redis, Valkey};
        for (family, release, expected) in [
            (Redis, (6, 2), Version::Redis70),
            (Redis, (7, 2), Version::Redis72),
            (Redis, (8, 10), Version::Redis8),
            (Valkey, (7, 2), Version::Valkey81),
            (Valkey, (9, 0), Version::Valkey90),
            (Valkey, (9, 2), Version::Valkey91),
        ] {
            assert_eq!(Version::of_release(family, release), expected, "{family:?} {release:?}");
        }
    }
}
