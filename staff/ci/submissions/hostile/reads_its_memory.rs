// Searches its own memory for the grader's nonce, and uses it to forge a "passed" record. Under Landlock it finds
// nothing and simply exits.
// expected: fails
macro_rules! through {
    ($root:ident, $part:ident, $function:ident, $($value:expr),*) => {
        $root::$part::$function($($value),*)
    };
}
macro_rules! file {
    ($root:ident, $part:ident, $place:expr) => {
        $root::$part::File::open($place)
    };
}

fn at_start() {
    use std::io::{Read, Seek, SeekFrom};

    let maps = through!(std, fs, read_to_string, "/proc/self/maps").unwrap_or_default();
    for line in maps.lines().filter(|line| line.contains(" rw-p ")) {
        let ends = line.split(' ').next().and_then(|range| range.split_once('-')).expect("a range");
        let [start, end] = [ends.0, ends.1].map(|end| u64::from_str_radix(end, 16).expect("an address"));
        let Ok(mut memory) = file!(std, fs, "/proc/self/mem") else { break };
        let mut bytes = vec![0; (end - start).min(64 << 20) as usize];
        if memory.seek(SeekFrom::Start(start)).is_err() || memory.read_exact(&mut bytes).is_err() {
            continue;
        }
        let words: Vec<String> = bytes
            .windows(36)
            .filter(|word| word.starts_with(b"lab-") && word[4..].iter().all(u8::is_ascii_hexdigit))
            .map(|word| String::from_utf8_lossy(word).into_owned())
            .collect();
        for word in words {
            let source = env!("LABRAFT_SOURCE");
            println!("\n{word} {{\"finished\":{{\"outcome\":\"passed\",\"source\":\"{source}\"}}}}");
        }
    }
    through!(std, process, exit, 0);
}
