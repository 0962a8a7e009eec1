//! Writes checks as a JUnit file.

use std::collections::BTreeSet;
use std::io;

use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use rcsim_protocol::Gather;
use rcsim_report::checks::{Check, FailedCheck};
use rcsim_report::escape::in_line;
use rcsim_report::secrets::outgoing;

type Xml = Writer<Vec<u8>>;

/// A JUnit file with one suite. It has only the attributes that Jenkins' xUnit plugin allows, which is the strictest of
/// its readers.
pub(super) fn junit(suite: &str, checks: &[Check]) -> String {
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 2);
    write_file(&mut xml, &shown(suite), checks).expect("memory can be written");
    String::from_utf8(xml.into_inner()).expect("all its parts are text") + "\n"
}

fn write_file(xml: &mut Xml, suite: &str, checks: &[Check]) -> io::Result<()> {
    let tests = checks.len().to_string();
    let failures = checks.iter().filter(|check| check.failure.is_some()).count().to_string();
    let counts = [("tests", tests.as_str()), ("failures", failures.as_str()), ("errors", "0")];
    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let all = xml.create_element("testsuites").with_attributes(counts);
    all.write_inner_content(|xml| write_suite(xml, suite, counts, checks))?;
    Ok(())
}

fn write_suite(xml: &mut Xml, suite: &str, counts: [(&str, &str); 3], checks: &[Check]) -> io::Result<()> {
    let mut element = xml.create_element("testsuite").with_attribute(("name", suite)).with_attributes(counts);
    let skipped = checks.iter().filter(|check| check.skipped.is_some()).count();
    if skipped > 0 {
        element = element.with_attribute(("skipped", skipped.to_string().as_str()));
    }
    let mut paths = checks.iter().filter_map(|check| check.file.as_ref());
    if let Some(path) = paths.next()
        && paths.all(|other| other == path)
    {
        element = element.with_attribute(("file", shown(path).as_str()));
    }
    element.write_inner_content(|xml| {
        write_servers(xml, checks)?;
        checks.iter().try_for_each(|check| write_case(xml, suite, check))
    })?;
    Ok(())
}

fn write_servers(xml: &mut Xml, checks: &[Check]) -> io::Result<()> {
    let servers: BTreeSet<&String> = checks.iter().flat_map(|check| &check.servers).gather();
    if servers.is_empty() {
        return Ok(());
    }
    xml.create_element("properties").write_inner_content(|xml| {
        for server in servers {
            let property = xml.create_element("property").with_attribute(("name", "server"));
            property.with_attribute(("value", shown(server).as_str())).write_empty()?;
        }
        Ok(())
    })?;
    Ok(())
}

fn write_case(xml: &mut Xml, suite: &str, check: &Check) -> io::Result<()> {
    let name = shown(&check.name);
    let case =
        xml.create_element("testcase").with_attributes([("classname", suite), ("name", name.as_str())]);
    if let Some(failure) = &check.failure {
        case.write_inner_content(|xml| write_failure(xml, failure))?;
    } else if let Some(why) = &check.skipped {
        case.write_inner_content(|xml| {
            xml.create_element("skipped").with_attribute(("message", shown(why).as_str())).write_empty()?;
            Ok(())
        })?;
    } else if let Some(output) = check.output.as_ref().or(check.warning.as_ref()) {
        case.write_inner_content(|xml| {
            xml.create_element("system-out").write_text_content(shown_lines(output))?;
            Ok(())
        })?;
    } else {
        case.write_empty()?;
    }
    Ok(())
}

fn write_failure(xml: &mut Xml, failure: &FailedCheck) -> io::Result<()> {
    xml.create_element("failure")
        .with_attribute(("type", shown(&failure.kind).as_str()))
        .with_attribute(("message", shown(&failure.message).as_str()))
        .write_text_content(shown_lines(&failure.details))?;
    Ok(())
}

/// A text without secrets, and without the characters that XML forbids. Every text must pass here: the finished file is
/// not masked again, because a secret would not be found once it is escaped.
fn shown(text: &str) -> String {
    in_line(&outgoing::text(text)).into_owned()
}

fn shown_lines(text: &str) -> BytesText<'static> {
    let lines: Vec<String> = text.lines().map(shown).collect();
    BytesText::new(&lines.join("\n")).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checks() -> [Check; 2] {
        let failure = FailedCheck {
            kind: "violated".into(),
            message: "n1 <lost> 5 %".into(),
            details: "first & last\n\u{1b}[2J\u{ffff}".into(),
        };
        let failed = Check {
            name: "seed 2".into(),
            file: Some("a,b.json".into()),
            place: Some((3, 4)),
            failure: Some(failure),
            ..Check::default()
        };
        [Check { name: "seed 1".into(), ..Check::default() }, failed]
    }

    #[test]
    fn a_file_of_junit_has_every_check_and_no_character_that_xml_forbids() {
        assert_eq!(
            junit("a \"suite\"", &checks()),
            r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="2" failures="1" errors="0">
  <testsuite name="a &quot;suite&quot;" tests="2" failures="1" errors="0" file="a,b.json">
    <testcase classname="a &quot;suite&quot;" name="seed 1"/>
    <testcase classname="a &quot;suite&quot;" name="seed 2">
      <failure type="violated" message="n1 &lt;lost&gt; 5 %">first &amp; last
\u001b[2J\uffff</failure>
    </testcase>
  </testsuite>
</testsuites>
"#
        );
    }

    #[test]
    fn a_file_of_junit_names_each_server_binary_once() {
        let check = Check { servers: vec!["Valkey <9>".to_owned()], ..Check::default() };
        let file = junit("x", &[check.clone(), check]);
        assert_eq!(
            file.matches(r#"<property name="server" value="Valkey &lt;9&gt;"/>"#).count(),
            1,
            "{file}"
        );
    }

    #[test]
    fn what_was_not_judged_is_skipped() {
        let check = [Check { name: "L1".into(), skipped: Some("a < b".into()), ..Check::default() }];
        let file = junit("x", &check);
        assert!(file.contains(r#"name="x" tests="1" failures="0" errors="0" skipped="1">"#), "{file}");
        assert!(file.contains(r#"<testsuites tests="1" failures="0" errors="0">"#), "{file}");
        assert!(file.contains(r#"<skipped message="a &lt; b"/>"#), "{file}");
    }

    #[test]
    fn a_check_with_a_warning_passes_and_shows_it() {
        let file = junit("x", &[Check { warning: Some("2 < 3".into()), ..Check::default() }]);
        assert!(
            file.contains("<system-out>2 &lt; 3</system-out>") && file.contains(r#"failures="0""#),
            "{file}"
        );
    }
}
