//! Keeps `watch` within a limit on its address space, such as `ulimit -v`. A failed allocation would abort the process,
//! and leave the terminal in raw mode.

use labgrading::early_exit::Shortage;

use crate::error::Error;

/// The memory that the screen, the reports and the threads' stacks may need.
const BYTES: usize = 64 << 20;

/// Fails if there is too little memory. Under a limit, this may first replace the process with the same command.
pub(super) fn secure() -> Result<(), Error> {
    #[cfg(target_os = "linux")]
    use_one_arena()?;
    match Shortage::of_memory(BYTES) {
        Some(shortage) => Err(Error::shortage("`watch` cannot start.", shortage)),
        None => Ok(()),
    }
}

/// By default, glibc reserves 64 MB for each thread. It reads the setting only when a process starts: see mallopt(3).
#[cfg(target_os = "linux")]
fn use_one_arena() -> Result<(), Error> {
    use std::env;
    use std::process::Command;

    use rustix::process::{Resource, getrlimit};

    const VARIABLE: &str = "MALLOC_ARENA_MAX";
    if getrlimit(Resource::As).current.is_some()
        && env::var_os(VARIABLE).is_none_or(|arenas| arenas != "1")
        && let Ok(program) = env::current_exe()
    {
        crate::os::exec(Command::new(program).args(env::args_os().skip(1)).env(VARIABLE, "1"))?;
    }
    Ok(())
}
