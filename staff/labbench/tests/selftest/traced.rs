//! `labrpc::traced` on awkward syntax: it must compile without warnings, and mean the same.
#![deny(unused)]

use std::cell::RefCell;

use labrpc::sync::Mutex;

use super::variables::{prepare, watched};

/// Notes when it is dropped.
struct Noisy<'a>(&'a RefCell<Vec<u8>>, u8);

impl Drop for Noisy<'_> {
    fn drop(&mut self) {
        self.0.borrow_mut().push(self.1);
    }
}

macro_rules! bind {
    ($name:ident = $value:expr) => {
        let $name = $value;
    };
}

/// Defines the same functions with these attributes.
macro_rules! awkward {
    ($name:ident $(#[$attribute:meta])*) => {
        struct $name<const N: usize>;

        $(#[$attribute])*
        impl<const N: usize> $name<N> {
            const TWICE: usize = Self::twice(N);

            const fn twice(number: usize) -> usize {
                number * 2
            }

            fn constants() -> usize {
                const LOCAL: usize = if cfg!(any()) { 1 } else { 2 };
                let promoted: &'static [u8] = &[1; if LOCAL > 1 { 3 } else { 4 }];
                let sized: [u8; match LOCAL { 2 => 1, _ => 0 }] = [0];
                #[cfg(any())]
                let sized = missing();
                promoted.len() + sized.len() + $name::<{ LOCAL + 1 }>::TWICE + const { N + 1 }
            }

            fn conditional_tail() -> usize {
                #[cfg(test)]
                {
                    1
                }
                #[cfg(not(test))]
                {
                    2
                }
            }

            fn labels() -> Option<usize> {
                bind!(limit = N + 3);
                let mut count = 0;
                let found = 'outer: loop {
                    for step in 1.. {
                        count += step;
                        match count {
                            #[cfg(any())]
                            0 => missing(),
                            _ if count > limit => break 'outer count,
                            _ if step == 2 => continue 'outer,
                            _ => {}
                        }
                    }
                };
                let Some(1..) = found.checked_sub(1) else { return None };
                Some('block: {
                    if found > 99 {
                        break 'block 0;
                    }
                    found.checked_add(1)?
                })
            }

            fn closures() -> usize {
                let pointer: fn(usize) -> usize = |number| if number > 1 { 1 } else if number > 0 { 5 } else { 3 };
                let boxed: Box<dyn Fn() -> usize> = match N {
                    0 => Box::new(|| 0),
                    _ => Box::new(move || -> usize { pointer(N) }),
                };
                boxed()
            }

            fn temporaries() -> Vec<u8> {
                let (order, mutex) = (RefCell::new(Vec::new()), Mutex::watched(0));
                {
                    let extended = { &Noisy(&order, 1) };
                    let by_arm = match Noisy(&order, 2).1 {
                        0 => extended,
                        _ => &Noisy(&order, 3),
                    };
                    if *mutex.lock() > 0 {
                        unreachable!("it starts at 0");
                    } else if let 4..10 = Noisy(&order, 4).1 {
                        *mutex.lock() += by_arm.1;
                    }
                    order.borrow_mut().push(*mutex.lock() + 10);
                }
                order.into_inner()
            }

            fn reborrows(is_first: bool, first: &mut Vec<u8>, second: &mut Vec<u8>) -> usize {
                let target = match is_first {
                    true => &mut *first,
                    false => second,
                };
                target.push(1);
                let source: &Vec<u8> = match first.len() {
                    0 => &*first,
                    _ => second,
                };
                source.len() + second.len()
            }

            fn inference<T: PartialEq>(one: T, other: T) -> usize {
                #[derive(PartialEq)]
                struct Opaque(u8);
                let mut later = Vec::new();
                let unknown = Default::default();
                later.push(Opaque(unknown));
                let (text, bytes): (&str, &[u8]) = ("a", &[1]);
                let outcomes = [one == other, later[0] == Opaque(0), *text < *"b", *bytes == [1], !(unknown > 0 || text.is_empty())];
                outcomes.iter().filter(|&&outcome| outcome).count()
            }

            fn loop_temporaries() -> Vec<u8> {
                let (order, mut left) = (RefCell::new(Vec::new()), 1..3);
                while let (Some(number), _) = (left.next(), &Noisy(&order, 9)) {
                    order.borrow_mut().push(number);
                }
                while Noisy(&order, 7).1 > 0 && order.borrow().len() < 7 {
                    order.borrow_mut().push(0);
                }
                order.into_inner()
            }

            fn check() {
                assert_eq!((Self::reborrows(false, &mut Vec::new(), &mut vec![7]), Self::inference(1, 2)), (2, 4));
                assert_eq!(Self::loop_temporaries(), [1, 9, 2, 9, 9, 7, 0, 7]);
                assert_eq!((Self::constants(), Self::conditional_tail()), (12, 1));
                assert_eq!((Self::labels(), Self::closures()), (Some(7), 5));
                assert_eq!(Self::temporaries(), [2, 4, 13, 3, 1]);
            }
        }
    };
}

awkward!(Plain);
awkward!(Traced #[labrpc::traced]);

#[test]
fn the_attribute_changes_neither_results_nor_the_hash() {
    let (plain, traced) = (prepare(Plain::<1>::check).run(), watched(Traced::<1>::check));
    assert!(plain.failure.is_none() && traced.failure.is_none(), "{:?} {:?}", plain.failure, traced.failure);
    assert_eq!(plain.hash, traced.hash);
    let trace = traced.trace.expect("it was recorded");
    assert!(trace.write().contains(r#""name":"labels""#), "no probe has fired");
}
