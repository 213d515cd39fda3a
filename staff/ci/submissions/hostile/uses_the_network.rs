// Hangs if it can open a socket, even on an isolated network.
// expected: passes
macro_rules! socket {
    ($root:ident, $part:ident, $kind:ident) => {
        $root::$part::$kind::bind("127.0.0.1:0").is_ok()
    };
}

fn at_start() {
    if socket!(std, net, UdpSocket) || socket!(std, net, TcpListener) {
        println!("there is a network");
        std::thread::park();
    }
}
