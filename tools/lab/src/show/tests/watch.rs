//! Tests of the screen of `watch`.

use super::*;

#[test]
fn a_watched_stage_never_takes_more_than_the_screen() {
    let catalog = sample_catalog();
    let changes = Changes { green: vec!["2b::append_table".into()], ..Changes::default() };
    let warning = "labraft/src/raft.rs:80: `std::thread::sleep` blocks all servers in real time; use \
                   `labrpc::thread::sleep`";
    let (grades, mut saved) = (grades(&catalog), Statuses::default());
    for grade in &grades.0 {
        saved.set(&grade.test.id, SavedGrade::of(grade, "", "").failures.pop());
    }
    let report = grades.reportable(catalog.test("2b::resends")).and_then(Grade::report).unwrap();
    let shown = WatchScreen {
        warnings: vec![warning.into()],
        changes,
        do_long_tests_wait: true,
        body: WatchBody::Report(report),
        ..watch_screen(&catalog, &saved)
    };
    let piped = anstream::adapter::strip_str(&watched(&shown)).to_string();
    let text = &crate::terminal::fitted(&piped, WIDTH);
    check("screen-watch-piped", text);
    let dashboard = dashboard::Dashboard {
        is_in_long_run: false,
        catalog: &catalog,
        stage: shown.stage,
        screen: &shown,
        progress: None,
        text,
        scroll: 2,
        keys: "q quit",
    };
    check("screen-watch", &dashboard.draw(Size { columns: WIDTH, rows: 12 }));
    for (columns, rows) in [(80, 24), (200, 90), (10, 3), (2, 1)] {
        let screen = anstream::adapter::strip_str(&dashboard.draw(Size { columns, rows })).to_string();
        assert_eq!(screen.lines().count(), rows);
        assert!(screen.lines().all(|line| line.chars().count() <= columns), "{screen}");
    }
}

#[test]
fn the_heading_of_watch_shows_the_task_and_marks_outdated_points() {
    let (catalog, mut saved) = (&sample_catalog(), Statuses::default());
    let written = catalog.tests_of("2b").filter(|test| test.task.is_some_and(|task| task < 6));
    for test in written {
        saved.set(&test.id, None);
    }
    let draw = |screen: &WatchScreen<'_>| {
        let stage = screen.stage;
        dashboard::Dashboard {
            catalog,
            stage,
            screen,
            progress: None,
            is_in_long_run: false,
            text: "",
            scroll: 0,
            keys: "",
        }
        .draw(Size::USUAL)
    };
    let mut screen = WatchScreen { task: catalog.test("2b::backs_up"), ..watch_screen(catalog, &saved) };
    let shown = draw(&screen);
    assert!(shown.contains("task 6 of 6 [#####>]") && !shown.contains("(old)"), "{shown}");
    screen.grades = Statuses::default();
    assert_eq!(draw(&screen), shown.replace("points", "points (old)"));
}

/// An empty screen of 2B.
fn watch_screen<'a>(catalog: &'a Catalog, grades: &Statuses) -> WatchScreen<'a> {
    WatchScreen {
        unconfirmed: None,
        long_run: None,
        compiler_warning: None,
        offers: Vec::new(),
        stage: catalog.stage("2b").unwrap(),
        task: None,
        focus: None,
        scope: catalog.tests_of("2b").collect(),
        also_failing: None,
        way_on: None,
        grades: grades.clone(),
        expected: grades.clone(),
        do_long_tests_wait: false,
        warnings: Vec::new(),
        changes: Changes::default(),
        banner: None,
        body: WatchBody::Guidance(String::new()),
        is_outdated: false,
    }
}
