//! Signal handlers that report stuck threads and stack overflows. Linux only.
//!
//! This is one of the few files with `unsafe` code. The handlers do things that a signal handler should not
//! do, such as allocate memory. That is acceptable because the process is about to exit anyway, and the watchdog
//! terminates it if a handler hangs.

#![allow(unsafe_code)]

use std::mem::{self, MaybeUninit};
use std::ptr;
use std::sync::{Once, OnceLock};

use super::frames::innermost_frames;
use super::os_thread::ASK;
use super::watchdog::{Suspicion, Vitals, report_fatal};
use crate::constants::STACK_BYTES;
use crate::failure::Cause;
use crate::kernel::current;

/// Stack size for signal handlers. Reporting a stack overflow resolves addresses to source lines, which
/// needs a lot of stack.
const HANDLER_STACK_BYTES: usize = 512 * 1024;

/// The previous handler for memory faults.
static PREVIOUS: OnceLock<libc::sigaction> = OnceLock::new();

/// Installs the handlers for the whole process.
fn install() {
    // SAFETY: the actions are fully initialized, and the handlers have the signature that SA_SIGINFO
    // requires.
    unsafe {
        let mut ask: libc::sigaction = mem::zeroed();
        ask.sa_sigaction = on_ask as *const () as usize;
        ask.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
        libc::sigaction(ASK, &ask, ptr::null_mut());

        let mut fault: libc::sigaction = mem::zeroed();
        fault.sa_sigaction = on_fault as *const () as usize;
        fault.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        let mut previous = MaybeUninit::<libc::sigaction>::zeroed();
        if libc::sigaction(libc::SIGSEGV, &fault, previous.as_mut_ptr()) == 0 {
            let _ = PREVIOUS.set(previous.assume_init());
        }
    }
}

/// An alternate signal stack for the current OS thread, installed until this is dropped.
pub(crate) struct HandlerStack {
    _memory: Vec<u8>,
    previous: libc::stack_t,
}

impl HandlerStack {
    /// Gives the current OS thread a stack for signal handlers. The first call also installs the handlers.
    pub(crate) fn new() -> HandlerStack {
        static INSTALLED: Once = Once::new();
        INSTALLED.call_once(install);
        let mut memory = Vec::<u8>::with_capacity(HANDLER_STACK_BYTES);
        let stack =
            libc::stack_t { ss_sp: memory.as_mut_ptr().cast(), ss_flags: 0, ss_size: HANDLER_STACK_BYTES };
        // SAFETY: the memory lives as long as this value, whose destructor restores the previous stack on the
        // same thread.
        let previous = unsafe {
            let mut previous = MaybeUninit::<libc::stack_t>::zeroed();
            libc::sigaltstack(&stack, previous.as_mut_ptr());
            previous.assume_init()
        };
        HandlerStack { _memory: memory, previous }
    }
}

impl Drop for HandlerStack {
    fn drop(&mut self) {
        // SAFETY: the previous stack belongs to this thread and is still allocated.
        unsafe { libc::sigaltstack(&self.previous, ptr::null_mut()) };
    }
}

/// Reports a stuck thread. Runs on that thread's own stack.
extern "C" fn on_ask(_signal: libc::c_int, _info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    let Some(kernel) = current() else { return };
    let Some(suspicion) = Vitals::here().and_then(|vitals| vitals.suspicion()) else { return };
    // SAFETY: the operating system passes a valid `context`, and from here on the handler does not return.
    unsafe { point_inside_instruction(context.cast()) };
    let (frames, is_waiting) = innermost_frames();
    let blocked = suspicion == Suspicion::Blocked || is_waiting;
    report_fatal(&kernel, |place| Cause::Stuck { place, blocked, frames });
}

/// Adds 1 to the address at which the thread was interrupted, so that a backtrace finds that instruction's line.
///
/// std treats each address in a backtrace as a return address, and looks up the byte before it. Before the first
/// instruction of a loop, that byte is outside the loop, and is often padding that has no line.
///
/// # Safety
///
/// `context` is that of the running signal handler, which must not return afterwards.
#[cfg(target_arch = "x86_64")]
unsafe fn point_inside_instruction(context: *mut libc::ucontext_t) {
    // SAFETY: the caller passes a valid context.
    let address = unsafe { &mut (*context).uc_mcontext.gregs[libc::REG_RIP as usize] };
    // SAFETY: the thread was about to execute this byte.
    let opcode = unsafe { *(*address as *const u8) };
    // push, pop, pushf, popf, ret and leave take one byte and move the stack pointer. At the next byte, the unwinder
    // would assume that they had run, and lose the callers.
    if !matches!(opcode, 0x50..=0x5f | 0x9c | 0x9d | 0xc3 | 0xc9) {
        *address += 1;
    }
}

#[cfg(target_arch = "aarch64")]
unsafe fn point_inside_instruction(context: *mut libc::ucontext_t) {
    // SAFETY: the caller passes a valid context. Every instruction takes four bytes.
    unsafe { (*context).uc_mcontext.pc += 1 };
}

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
unsafe fn point_inside_instruction(_context: *mut libc::ucontext_t) {}

/// Reports a stack overflow, and leaves all other memory faults to the previous handler. Runs on the handler
/// stack.
extern "C" fn on_fault(signal: libc::c_int, info: *mut libc::siginfo_t, _context: *mut libc::c_void) {
    // SAFETY: the operating system passes a valid `info` for this signal.
    let address = unsafe { (*info).si_addr() } as usize;
    if let Some(kernel) = current()
        && is_in_guard(kernel.stack_limit(), page_bytes(), address)
    {
        let kib = STACK_BYTES / 1024;
        report_fatal(&kernel, |place| Cause::StackOverflow { place, kib, frames: innermost_frames().0 });
    }
    // This is not a stack overflow in a simulated thread, so defer to the previous handler.
    if let Some(previous) = PREVIOUS.get() {
        // SAFETY: `previous` came from sigaction itself. When this handler returns, the faulting instruction
        // runs again, and the fault goes to the previous handler.
        unsafe { libc::sigaction(signal, previous, ptr::null_mut()) };
    }
}

/// Returns true if `address` is in the guard page of the stack that begins at `limit`, which is 0 if no simulated
/// thread is running. Some machines have pages of 16 or 64 KiB.
fn is_in_guard(limit: usize, page_bytes: usize, address: usize) -> bool {
    limit != 0 && (limit..limit + page_bytes).contains(&address)
}

fn page_bytes() -> usize {
    // SAFETY: this only queries a value that is available on every Linux system.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as usize }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guard_is_as_large_as_a_page_of_the_machine() {
        assert!(page_bytes().is_power_of_two() && page_bytes() >= 4096);
        for page in [4 << 10, 16 << 10, 64 << 10] {
            let limit = 10 * page;
            let guarded =
                [limit - 1, limit, limit + page - 1, limit + page].map(|at| is_in_guard(limit, page, at));
            assert_eq!(guarded, [false, true, true, false]);
        }
        assert!(!is_in_guard(0, 4096, 100), "no simulated thread is running");
    }
}
