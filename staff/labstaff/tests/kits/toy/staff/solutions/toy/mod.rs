//! The reference solution for the students' file.

use labrpc::Handlers;
use labrpc::sync::Mutex;

pub fn serve(saved: u64, save: impl Fn(u64) + Send + Sync + 'static) -> Handlers {
    let mark = Mutex::new(saved);
    Handlers::new().with(move |crate::Raise(value)| {
        let mut mark = mark.lock();
        if value > *mark {
            save(value);
            *mark = value;
        }
        *mark
    })
}
