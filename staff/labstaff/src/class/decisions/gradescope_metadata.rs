//! Reads late days and attempts from Gradescope's `submission_metadata.json`.
//!
//! The format is described at <https://gradescope-autograders.readthedocs.io/en/latest/submission_metadata/>. A
//! student's own due date, which includes any extension, is in `users[].assignment`, as in the file quoted at
//! <https://github.com/gradescope/autograder_samples/issues/60>. The clock is never read, so a regrade gives the
//! same result.

use std::fs;
use std::path::Path;

use chrono::{DateTime, FixedOffset, TimeDelta};
use lab::Error;
use serde::{Deserialize, Deserializer, de};

#[derive(Deserialize)]
struct Metadata {
    created_at: Time,
    assignment: Dates,
    users: Vec<User>,
    previous_submissions: Vec<Previous>,
}

#[derive(Deserialize)]
struct Dates {
    due_date: Time,
}

#[derive(Deserialize)]
struct User {
    name: String,
    assignment: Option<Dates>,
}

#[derive(Deserialize)]
struct Previous {
    submission_time: Time,
    /// True if Gradescope itself failed to run the autograder.
    autograder_error: Option<bool>,
    results: Option<Results>,
}

#[derive(Deserialize)]
struct Results {
    extra_data: Option<ExtraData>,
}

#[derive(Deserialize)]
struct ExtraData {
    /// The times of all submissions so far that `run_autograder` failed to grade. Each run passes the list on,
    /// because Gradescope supplies the results of only the latest one.
    #[serde(default)]
    not_graded: Vec<Time>,
}

/// An RFC 3339 timestamp.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Time(DateTime<FixedOffset>);

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let text = String::deserialize(deserializer)?;
        let time = DateTime::parse_from_rfc3339(&text);
        time.map(Time).map_err(|_| de::Error::custom(format!("{text:?} is not a time with a UTC offset")))
    }
}

/// Converts `file` to a table of late days for the only submission of a class.
///
/// # Errors
///
/// If there are several submissions, or if the file does not determine the late days and attempts.
pub(crate) fn table(file: &Path, submissions: &[String]) -> Result<Vec<Vec<String>>, Error> {
    let refuse = |why: String| Error::Usage(format!("{}:\n{why}", file.display()));
    let [name] = submissions else {
        return Err(refuse(format!(
            "Gradescope's metadata describes one submission, but there are {}.\nFor a class, use a CSV file.",
            submissions.len()
        )));
    };
    let text = fs::read(file).map_err(|error| Error::file("read", file, &error))?;
    let metadata: Metadata = serde_json::from_slice(&text).map_err(|error| {
        refuse(format!("this is not valid submission metadata from Gradescope:\n{error}"))
    })?;
    let days_late = metadata.days_late().map_err(refuse)?;
    Ok(vec![
        ["name", "days_late", "attempts"].map(String::from).into(),
        vec![name.clone(), days_late.to_string(), metadata.attempts().to_string()],
    ])
}

impl Metadata {
    /// The number of 24-hour periods that have begun since the students' due date.
    fn days_late(&self) -> Result<i64, String> {
        let of = |user: &User| {
            let due = user.assignment.as_ref().unwrap_or(&self.assignment).due_date;
            let late = (self.created_at.0 - due.0).max(TimeDelta::zero());
            late.num_days() + i64::from(late > TimeDelta::days(late.num_days()))
        };
        let first = self.users.first().ok_or("it lists no student, so the due date is unknown")?;
        match self.users.iter().find(|other| of(other) != of(first)) {
            None => Ok(of(first)),
            Some(other) => Err(format!(
                "a group gets one score, but its members' late days differ:\n  {}: {}\n  {}: {}\n\
                 Give them the same extension, and rerun the autograder.",
                first.name,
                of(first),
                other.name,
                of(other)
            )),
        }
    }

    /// Counts this submission and the earlier ones, except those that the autograder failed to grade.
    fn attempts(&self) -> usize {
        let previous = || self.previous_submissions.iter();
        let extra_data = previous().filter_map(|previous| previous.results.as_ref()?.extra_data.as_ref());
        let not_graded: Vec<Time> = extra_data.flat_map(|data| data.not_graded.iter().copied()).collect();
        let counts = |previous: &&Previous| {
            previous.submission_time < self.created_at
                && previous.autograder_error != Some(true)
                && !not_graded.contains(&previous.submission_time)
        };
        previous().filter(counts).count() + 1
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const DUE: &str = "2026-03-06T23:00:00.000000-08:00";

    fn submitted_at(time: &str) -> Value {
        json!({
            "created_at": time,
            "assignment": { "due_date": DUE, "late_due_date": "2026-04-01T23:00:00.000000-07:00" },
            "users": [{ "name": "Ann" }],
            "previous_submissions": [],
        })
    }

    fn user(name: &str, due: &str) -> Value {
        json!({ "name": name, "assignment": { "due_date": due, "late_due_date": null } })
    }

    /// The row of the submission, or the error.
    fn row(metadata: &impl ToString) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), metadata.to_string()).unwrap();
        table(file.path(), &["ann".into()]).map_or_else(|error| error.to_string(), |rows| rows[1].join(","))
    }

    #[test]
    fn a_day_counts_as_soon_as_it_has_begun() {
        for (time, days) in [
            ("2026-03-01T10:00:00.000000-08:00", 0),
            (DUE, 0),
            ("2026-03-07T07:00:00Z", 0),
            ("2026-03-06T23:00:00.000001-08:00", 1),
            ("2026-03-07T23:00:00.000000-08:00", 1),
            ("2026-03-07T23:00:01.000000-08:00", 2),
            // Daylight saving time has begun: 47.5 hours have passed.
            ("2026-03-08T23:30:00.000000-07:00", 2),
        ] {
            assert_eq!(row(&submitted_at(time)), format!("ann,{days},1"), "{time}");
        }
    }

    #[test]
    fn an_extension_replaces_the_due_date_and_a_group_must_agree() {
        let with_users = |users: Value| {
            let mut metadata = submitted_at("2026-03-11T12:00:00-07:00");
            metadata["users"] = users;
            row(&metadata)
        };
        let ann = user("Ann", "2026-03-10T23:00:00-07:00");
        assert_eq!(with_users(json!([{ "name": "Ann", "assignment": null }])), "ann,5,1");
        assert_eq!(with_users(json!([ann])), "ann,1,1");
        assert_eq!(with_users(json!([ann, user("Bob", "2026-03-11T09:00:00-07:00")])), "ann,1,1");
        assert!(with_users(json!([ann, user("Bob", DUE)])).contains("differ:\n  Ann: 1\n  Bob: 5\n"));
        assert!(with_users(json!([])).contains("it lists no student"));
    }

    #[test]
    fn only_earlier_submissions_that_were_graded_are_attempts() {
        let day = |day: u8| format!("2026-03-0{day}T10:00:00.000000-08:00");
        let mut metadata = submitted_at(&day(6));
        metadata["previous_submissions"] = json!([
            { "submission_time": day(1), "score": 0.0 },
            { "submission_time": day(2), "score": "0.0", "autograder_error": true, "results": null },
            { "submission_time": day(3), "autograder_error": false, "results": {} },
            { "submission_time": day(4), "results": { "extra_data": { "not_graded": [day(3)] } } },
            { "submission_time": day(7) },
        ]);
        assert_eq!(row(&metadata), "ann,0,3");
    }

    #[test]
    fn malformed_metadata_is_refused() {
        for (place, value, why) in [
            ("/created_at", json!("2026-03-07T10:00:00"), "is not a time with a UTC offset"),
            ("/created_at", json!("2026-02-30T10:00:00Z"), "is not a time with a UTC offset"),
            ("/assignment/due_date", json!(null), "invalid type: null"),
            ("/users/0", user("Ann", "next week"), "\"next week\" is not a time"),
            ("/users/0", json!({ "name": "Ann", "assignment": {} }), "missing field `due_date`"),
            ("/previous_submissions", json!([{}]), "missing field `submission_time`"),
            ("", json!({}), "missing field `created_at`"),
        ] {
            let mut metadata = submitted_at(DUE);
            *metadata.pointer_mut(place).unwrap() = value;
            assert!(row(&metadata).contains(why), "{}", row(&metadata));
        }
        assert!(row(&"{\"created_at\":").contains("is not valid submission metadata"));
        let class = table(Path::new("metadata.json"), &["ann".into(), "bob".into()]).unwrap_err();
        assert!(class.to_string().contains("describes one submission, but there are 2"));
    }
}
