//! Measures the CPU time of a save in a real cluster, excluding disk I/O:
//! `cargo bench -p labbench --features disks --bench disk_saves`.

use std::fs::File;

use labbench::cpu_time;
use labnode::disk::Store;
use labrpc::DiskWrite;
use redb::backends::FileBackend;

const SAVES: u64 = 5000;

/// The number of records between two snapshots.
const RECORDS: usize = 1000;

fn main() {
    // An in-memory file system has no I/O latency.
    let folder = tempfile::tempdir_in("/dev/shm").expect("Linux has an in-memory file system");
    let path = folder.path().join("saved");
    let file = File::options().read(true).write(true).create_new(true).open(&path).expect("a new file");
    let store =
        Store::create(FileBackend::new(file).expect("the file is not locked")).expect("an empty file");
    for together in [1, 10] {
        let begun = cpu_time();
        for save in 0..SAVES / together {
            let is_full = save as usize % RECORDS == RECORDS - 1;
            let drop_front = if is_full { RECORDS - 1 } else { 0 };
            let write = |first| DiskWrite {
                header: vec![1; 12],
                append: vec![vec![2; 170].into()],
                drop_front: if first == 0 { drop_front * together as usize } else { 0 },
                ..DiskWrite::default()
            };
            let writes: Vec<DiskWrite> = (0..together).map(write).collect();
            store.write(&writes).expect("there is room");
        }
        println!("{together} at a time: {:.1?} each", (cpu_time() - begun) / SAVES as u32);
    }
}
