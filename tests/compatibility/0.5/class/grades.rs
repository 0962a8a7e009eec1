//! The answers that the lab of release 0.5 saves, and those of release 0.4, graded by this build.

use crate::binary::rcsim;

const STORED: &str = "tests/compatibility/0.5/class";

#[test]
#[ignore = "slow"]
fn stored_answers_and_links_keep_their_grades_and_the_csv_its_columns() {
    let own = format!("{STORED}/exercise.json");
    for (exercise, answer, figures) in [
        (own.as_str(), "answers-0.4/answer.json", ",1,3,3,0,"),
        (own.as_str(), "answers-0.4/link.txt", ",1,3,3,0,"),
        (own.as_str(), "answers/settings.json", ",1,3,3,0,"),
        ("exercises/3-stop-a-failover", "answers/actions.json", ",1,5,5,2,"),
        ("exercises/3-stop-a-failover", "draft-0.4.json", ",0,0,5,1,"),
    ] {
        let csv = rcsim(&["grade", exercise, &format!("{STORED}/{answer}"), "--format", "csv"]).stdout;
        assert!(csv.starts_with("\u{feff}answer,solved,seeds_solved,seeds,actions,result"), "{csv}");
        assert!(csv.contains(figures), "{csv}");
    }
    assert_eq!(rcsim(&["run", &format!("{STORED}/answers/settings.json")]).code, 0);
}
