//! Tests of a patch on a build that exists only in memory.

use super::*;

const SOURCE: &str = "f() {\nif (a) {\nb();\n// why\nc();\n}\nd();\n";
const DIFF: &str = "--- a/src/f.c\n+++ b/src/f.c\n@@ -1,3 +1,7 @@\n f() {\n+if (a) {\n+b();\n+// why\n+c();\n+}\n d();\n-e();\n\
                    --- a/tests/f.c\n+++ b/tests/f.c\n@@ -0,0 +1 @@\n+test\n";

fn source(path: &str, run: &[u32]) -> SourceFile {
    let line = |number| (number, CodeLine { function: "f".to_owned(), has_run: run.contains(&number) });
    SourceFile { path: path.into(), is_newer_than_build: false, lines: [1, 2, 3, 5, 7].map(line).into() }
}

fn find(diff: &str, build: &[SourceFile], text: &str) -> Result<PatchCoverage, PatchError> {
    PatchCoverage::with_reader(diff, build, &|_| Ok(text.into()))
}

fn after(run: &[u32]) -> PatchCoverage {
    let mut patch = find(DIFF, &[source("/b/src/f.c", &[3])], SOURCE).unwrap();
    patch.add_runs(&[source("/b/src/f.c", run)], 5);
    patch
}

#[test]
fn lines_that_never_ran_are_told_apart_from_those_that_cannot_be_measured() {
    let expected = [
        "lines with code that never ran: 2 of 3",
        "  src/f.c:3-5 in f",
        "lines without code of their own, such as comments, types and macros: 2",
        "not measured, places that only lose lines: 1",
        "not measured, files without coverage counters: tests/f.c",
    ];
    assert_eq!(after(&[1, 2, 7]).lines(5), expected);
    assert!(after(&[]).lines(8).last().unwrap().starts_with("only 5 of 8 seeds were measured"));
}

#[test]
fn stored_parts_add_up_unless_they_are_about_another_patch() {
    let mut sum = after(&[2, 3]);
    sum.add(&crate::stored::decode::<PatchCoverage>(&after(&[5]).to_json()).unwrap());
    let mut other = find(&DIFF.replace("tests/", "docs/"), &[source("/b/src/f.c", &[])], SOURCE).unwrap();
    other.add_runs(&[], 1);
    sum.add(&other);
    assert_eq!((sum.lines(10)[0].as_str(), sum.seeds), ("all of its lines with code ran: 3", 10));
}

#[test]
fn a_patch_that_does_not_fit_the_build_is_refused() {
    let own = source("/b/src/f.c", &[]);
    let path = PathBuf::from("/b/src/f.c");
    let error = |build: &[SourceFile], text| find(DIFF, build, text).unwrap_err();
    let is_stale = SourceFile { is_newer_than_build: true, ..own.clone() };
    assert_eq!(error(&[is_stale], SOURCE), PatchError::NotBuilt(path.clone()));
    assert_eq!(error(&[source("/b/src/g.c", &[])], SOURCE), PatchError::NothingMeasured("src/f.c".into()));
    let twins = [own, source("/b/deps/src/f.c", &[])];
    assert_eq!(error(&twins, SOURCE), PatchError::Ambiguous("src/f.c".into()));
    assert_eq!(error(&twins[..1], "f() {\nd();\ne();\n"), PatchError::NotApplied { path, line: 1 });
}

#[test]
fn lines_that_never_ran_are_warnings_in_continuous_integration() {
    use rcsim_report::checks::annotations;
    let checks = after(&[1, 2, 7]).checks(5);
    assert!(annotations(&checks).contains("::warning file=src/f.c,line=3,"));
    assert!(format!("{checks:?}").contains("never ran: 2 of 3"), "{checks:?}");
    assert!(checks.iter().all(|check| check.failure.is_none()), "{checks:?}");
    assert_eq!(annotations(&after(&[2, 3, 5]).checks(5)), "");
}
