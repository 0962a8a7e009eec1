//! The server versions that a node can be, and all that differs between them.
//!
//! The file `table` has each [`Change`] once, with the versions that have it. Code asks `has(Change::…)` where it decides;
//! without a change it behaves as Redis 7.0.15. The files `facts` and `known` have what differs by a value.

mod facts;
mod known;
pub(crate) mod release;
mod series;
mod table;

use crate::rule::{Rule, RuleSet};

pub use facts::Version;
use known::KnownSeries;
use release::Release;
pub use series::Series;
pub use table::Change;

/// The version that the rule book describes, and that has no [`Change`]. It was the default before rcsim 0.8.
pub const BASELINE: Version = Version::Redis70;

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
    /// The version of a server that prints this number, such as `7.2.4`. A missing part counts as 0.
    pub fn of_numbers(family: ServerFamily, release: &str) -> Version {
        Version::of_exact_release(family, parse_numbers(release))
    }

    /// The version of a release that rcsim has found somewhere. It is the model itself if the two would run alike, so that
    /// reports and saved scenarios name a release only where that matters.
    pub fn of_exact_release(family: ServerFamily, numbers: [u32; 3]) -> Version {
        let model = Version::of_release(family, (numbers[0], numbers[1]));
        let facts = |it: Version| (it.snapshots(), it.is_known(), Release::of(it));
        let differs = |it: &Version| {
            facts(*it) != facts(model)
                || Change::ALL.iter().any(|row| it.has(row.change) != model.has(row.change))
        };
        Version::with_release(family, numbers).filter(differs).unwrap_or(model)
    }

    /// The newest known release that fits a floating tag, such as `8` or `9.1`. A number that is left out is `u32::MAX`.
    pub fn newest_up_to(family: ServerFamily, series: (u32, u32)) -> Version {
        match KnownSeries::up_to(family, series) {
            Some(known) if series.1 == u32::MAX || known.newest[..2] == [series.0, series.1] => {
                Version::of_exact_release(family, known.newest)
            }
            _ => Version::of_exact_release(family, [series.0, series.1, 0]),
        }
    }

    /// The release with these numbers, if its series is known or is newer than all known ones.
    fn with_release(family: ServerFamily, numbers: [u32; 3]) -> Option<Version> {
        let series = (numbers[0], numbers[1]);
        let may_exist =
            KnownSeries::find(family, series).is_some() || series > Version::newest(family).series();
        may_exist.then(|| Version::of_release(family, series).with_numbers(numbers))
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

    /// The release that a name such as `redis-8.8` or `valkey:9.1.5` means, if no model was made from it. Whoever uses it
    /// must tell the user, with [`Version::stand_in_warning`].
    pub fn without_own_model(text: &str) -> Option<Version> {
        let (family, numbers) = parse_release(text)?;
        let numbers = match numbers[..] {
            [major, minor] => [major, minor, patch_meant_by(family, (major, minor))],
            [major, minor, patch] => [major, minor, patch],
            _ => return None,
        };
        Version::with_release(family, numbers).filter(|version| *version != version.model())
    }

    /// Whether a name such as `valkey-9.3`, `redis-8.6.7` or `redis-8` may mean a release whose settings rcsim does not
    /// know. The name of a series means its measured release.
    #[doc(hidden)]
    pub fn may_be_unmeasured(text: &str) -> bool {
        let Some((family, numbers)) = parse_release(text) else { return false };
        let number = |index: usize, missing: u32| numbers.get(index).copied().unwrap_or(missing);
        Release::is_unmeasured(family, [number(0, 0), number(1, u32::MAX), number(2, 0)])
    }

    /// [`Version::typed`], or else [`Version::without_own_model`].
    pub fn typed_or_stand_in(text: &str) -> Option<Version> {
        Version::typed(text).or_else(|| Version::without_own_model(text))
    }

    /// Whether this name also stands for the other version. That of a series does so for its patch releases.
    pub fn covers(self, other: Version) -> bool {
        let names_series = self.release()[2] == patch_meant_by(self.family(), self.series());
        self == other || (names_series && self.is_of_same_series(other))
    }

    /// What a user must know about a release that no model was made from.
    pub fn stand_in_warning(self) -> Option<String> {
        let (model, name, release) = Version::ALL[self.index()];
        let own = match self.is_known() {
            true => ", apart from the RDB version, the settings and the fixes that rcsim knows",
            false => "",
        };
        (self != model).then(|| {
            format!("there is no model of {self}: simulated nodes behave like {release} ({name}){own}")
        })
    }
}

/// The patch release that the name of a series means: the one whose settings were measured, or else the first.
fn patch_meant_by(family: ServerFamily, series: (u32, u32)) -> u32 {
    Release::of_series(family, series).map_or(0, Release::patch)
}

/// The family and the numbers in a name such as `valkey:8.1.3`.
fn parse_release(text: &str) -> Option<(ServerFamily, Vec<u32>)> {
    let text = text.trim().to_ascii_lowercase();
    let (family, rest) =
        Version::EXTREMES.iter().find_map(|it| Some((it.family(), text.strip_prefix(it.server())?)))?;
    let numbers = rest.trim_start_matches(['-', '_', ' ', ':']).split('.');
    Some((family, numbers.map(|number| number.parse().ok()).collect::<Option<_>>()?))
}

/// The numbers of a release such as `7.2.4` or `9.2.0-rc1`. A missing part counts as 0.
fn parse_numbers(release: &str) -> [u32; 3] {
    let mut numbers = release.split(['.', '-']).map(|number| number.parse().unwrap_or(0));
    std::array::from_fn(|_| numbers.next().unwrap_or(0))
}

/// The major and minor number of such a release.
fn parse_series(release: &str) -> (u32, u32) {
    let [major, minor, _] = parse_numbers(release);
    (major, minor)
}

/// A set of models, one bit for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionSet(u16);

impl VersionSet {
    const NONE: VersionSet = VersionSet(0);

    /// A version and the later versions of its family.
    const fn since(first: Version) -> VersionSet {
        let mut bits = 0;
        let mut index = first.index();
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
        self.0 & (1 << version.index()) != 0
    }
}

/// The description of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeInfo {
    /// The change.
    pub change: Change,
    /// The rule of `docs/rules` that describes it.
    pub rule: &'static str,
    /// The models that have it.
    pub versions: VersionSet,
    /// The patch releases that have brought it to their series. In such a series, they decide instead of the model.
    pub patches: &'static [(ServerFamily, [u8; 3])],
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
            assert_eq!(version.index(), index);
            assert_eq!(Version::named(name), Some(*version));
        }
        assert_eq!(Version::named("redis-6"), None);
    }

    #[test]
    fn the_description_the_number_and_the_settings_of_a_version_are_those_of_one_release() {
        for (index, (version, name, description)) in Version::ALL.iter().enumerate() {
            assert_eq!((version.index(), Version::typed(name)), (index, Some(*version)));
            let release = Release::of(*version);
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
        assert_eq!(
            with(Change::HeadersAskForExtensions),
            ["redis-7.2", "redis-7.4", "redis-8", "redis-8.12"]
        );
        assert_eq!(
            with(Change::ForeignKeysAreDeleted),
            ["redis-8", "redis-8.12", "valkey-8.1", "valkey-9.0", "valkey-9.1", "valkey-9.2"]
        );
        assert_eq!(with(Change::ResetMasterKeepsShard), ["valkey-9.0"]);
    }

    #[test]
    fn a_later_release_gets_the_newest_model_and_may_have_other_settings() {
        let models = ["valkey-9.3", "redis-8.10.2", "redis-7.3"].map(Version::without_own_model);
        assert_eq!(
            models.map(|it| it.map(Version::model)),
            [Some(Version::Valkey92), Some(Version::Redis8), None]
        );
        for unmeasured in ["valkey-9.3", "valkey-9.1.5", "redis-8.6.7", "redis-8.2", "redis-8"] {
            assert!(Version::may_be_unmeasured(unmeasured), "{unmeasured}");
        }
        for measured in ["valkey-9.1", "redis-8.6.2", "redis-7.0.11", "redis-7.4"] {
            assert!(!Version::may_be_unmeasured(measured), "{measured}");
        }
    }

    fn release(name: &str) -> Version {
        Version::typed_or_stand_in(name).expect(name)
    }

    #[test]
    fn the_name_of_a_release_is_read_and_printed_unchanged() {
        for name in
            ["redis-8", "redis-8.2", "redis-8.8", "redis-8.8.6", "redis-8.12", "valkey-9.1.5", "valkey-10.0"]
        {
            assert_eq!(release(name).to_string(), name);
        }
        assert_eq!(["Redis 8", "redis-8.6", "redis:8.6.2"].map(release), [Version::Redis8; 3]);
    }

    #[test]
    fn dv_68_the_rdb_version_is_that_of_the_release() {
        let loads = |reader, writer| release(reader).reads_snapshots(release(writer).snapshots());
        for (reader, writer) in
            [("redis-8.6", "redis-8.8"), ("redis-8.8", "redis-8.12"), ("valkey-9.1.5", "valkey-9.2")]
        {
            assert!(!loads(reader, writer) && loads(writer, reader), "{reader} {writer}");
        }
        assert!(loads("redis-7.4", "redis-8.2"));
        assert_eq!(
            [(0, 0), (9, 1), (9, 2)].map(|it| Version::Valkey92.format_for_replica(it).snapshots()),
            [11, 80, 81]
        );
    }

    #[test]
    fn a_patch_release_has_a_fix_only_from_the_number_that_brought_it_to_its_series() {
        let has = |name| release(name).has(Change::OverdueLinksAreRenewed);
        assert_eq!(
            ["valkey-9.1", "valkey-9.1.3", "valkey-9.1.4", "valkey-9.2"].map(has),
            [false, false, true, true]
        );
        assert!(!release("valkey-9.2.1").has(Change::OnlyFreshFailForces));
    }

    #[test]
    fn a_floating_tag_means_the_newest_known_release() {
        let meant = |family, series| Version::newest_up_to(family, series).to_string();
        assert_eq!(meant(ServerFamily::Valkey, (9, 1)), "valkey-9.1.5");
        assert_eq!(meant(ServerFamily::Redis, (8, u32::MAX)), "redis-8.12");
        assert_eq!(meant(ServerFamily::Redis, (6, 2)), "redis-7.0");
        assert_eq!(meant(ServerFamily::Redis, (8, 14)), "redis-8.14");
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
            (Valkey, (9, 3), Version::Valkey92),
        ] {
            assert_eq!(Version::of_release(family, release), expected, "{family:?} {release:?}");
        }
    }
}
