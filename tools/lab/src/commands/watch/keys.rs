//! Translates the terminal's key events into keys that do not depend on Caps Lock or on the keyboard layout.

use crossterm::event::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};

/// For each letter that `watch` uses, the letters on the same key of the standard Russian, Ukrainian, Greek, Hebrew and
/// Arabic layouts. Terminals report only the letter, not the key.
const SAME_KEY: [(char, &str); 10] = [
    ('b', "иβנ"),
    ('d', "вδגي"),
    ('g', "пγעل"),
    ('h', "рηיا"),
    ('j', "оξחت"),
    ('k', "лκלن"),
    ('l', "дλךم"),
    ('n', "тνמى"),
    ('s', "ыіσדس"),
    ('t', "еτאف"),
];

/// The same for `q`. The Greek and Hebrew layouts have punctuation there.
const QUIT: &str = "qйض";

/// The last letter of Unicode's main Latin blocks.
const LAST_LATIN: char = '\u{24f}';

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Key {
    Quit,
    #[cfg(unix)]
    Suspend,
    /// A key without Ctrl or Alt. Letters are in lower case.
    Plain(KeyCode),
}

impl Key {
    /// `None` for a release, and for combinations that `watch` does not use.
    pub(super) fn of(KeyEvent { code, modifiers, kind, .. }: KeyEvent) -> Option<Key> {
        if kind == KeyEventKind::Release || modifiers.contains(KeyModifiers::ALT) {
            return None;
        }
        let has_control = modifiers.contains(KeyModifiers::CONTROL);
        let KeyCode::Char(letter) = code else { return (!has_control).then_some(Key::Plain(code)) };
        match (has_control, letter.to_lowercase().next()?) {
            (true, 'c') => Some(Key::Quit),
            // Windows reports Ctrl-C with the layout's own letter, and every layout needs a way to quit.
            (true, letter) if letter > LAST_LATIN => Some(Key::Quit),
            #[cfg(unix)]
            (true, 'z') => Some(Key::Suspend),
            (true, _) => None,
            (false, letter) if QUIT.contains(letter) => Some(Key::Quit),
            (false, letter) => {
                let latin = SAME_KEY.iter().find(|(_, others)| others.contains(letter));
                Some(Key::Plain(KeyCode::Char(latin.map_or(letter, |(latin, _)| *latin))))
            }
        }
    }
}

/// True if key events that arrived at once must have been pasted: they type different characters, whereas a key that is
/// held down repeats the same one.
pub(super) fn is_paste(events: &[KeyEvent]) -> bool {
    let presses = events.iter().filter(|event| event.kind != KeyEventKind::Release);
    let mut characters = presses.filter_map(|event| event.code.as_char());
    characters.next().is_some_and(|first| characters.any(|other| other != first))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn press(letter: char, modifiers: KeyModifiers) -> KeyEvent {
        KeyEvent::new(KeyCode::Char(letter), modifiers)
    }

    fn release(letter: char) -> KeyEvent {
        KeyEvent { kind: KeyEventKind::Release, ..press(letter, KeyModifiers::NONE) }
    }

    #[test]
    fn keys_work_with_caps_lock_and_in_other_layouts() {
        for letter in "qQйЙض".chars() {
            assert_eq!(Key::of(press(letter, KeyModifiers::SHIFT)), Some(Key::Quit), "{letter}");
        }
        // Latin, Cyrillic, Greek, Hebrew and Thai.
        for letter in "cCсСψבแ".chars() {
            assert_eq!(Key::of(press(letter, KeyModifiers::CONTROL)), Some(Key::Quit), "{letter}");
        }
        for letter in "hHрРηΗ".chars() {
            assert_eq!(
                Key::of(press(letter, KeyModifiers::NONE)),
                Some(Key::Plain(KeyCode::Char('h'))),
                "{letter}"
            );
        }
    }

    #[test]
    fn releases_and_other_combinations_do_nothing() {
        let alt_gr = KeyModifiers::CONTROL | KeyModifiers::ALT;
        let others = [
            ('h', KeyModifiers::CONTROL),
            ('ö', KeyModifiers::CONTROL),
            ('q', KeyModifiers::ALT),
            ('c', alt_gr),
        ];
        for event in
            others.map(|(letter, modifiers)| press(letter, modifiers)).into_iter().chain([release('q')])
        {
            assert_eq!(Key::of(event), None, "{event:?}");
        }
    }

    #[test]
    fn a_burst_of_text_is_a_paste_but_a_repeated_key_is_not() {
        let typed = |text: &str| Vec::from_iter(text.chars().map(|letter| press(letter, KeyModifiers::NONE)));
        assert!(is_paste(&typed("args.request_vote")));
        assert!(!is_paste(&typed("jjj")));
        assert!(!is_paste(&[release('l'), press('h', KeyModifiers::NONE), release('h')]));
    }
}
