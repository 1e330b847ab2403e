// Command delay forwards TCP connections on loopback, and delays their bytes as a network would. The kernel's netem
// would cost less CPU, but it needs root and a module that many virtual machines lack.
//
// An input line "PORT MS" sets the round trip to that port, also for open connections. The response is the port to dial.
package main

import (
	"fmt"
	"log"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// A packet without data is the end of its connection.
type packet struct {
	sent time.Time
	to   net.Conn
	data []byte
}

// A line delivers the packets from and to one port, in the order of their arrival.
type line struct {
	listener net.Listener
	oneWay   atomic.Int64
	packets  chan packet
}

func main() {
	lines := map[int]*line{}
	for {
		var port, ms int
		if _, err := fmt.Scanln(&port, &ms); err != nil {
			return
		}
		if lines[port] == nil {
			lines[port] = open(fmt.Sprint("127.0.0.1:", port))
		}
		lines[port].oneWay.Store(int64(time.Duration(ms) * time.Millisecond / 2))
		fmt.Println(lines[port].listener.Addr().(*net.TCPAddr).Port)
	}
}

func open(target string) *line {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	l := &line{listener: listener, packets: make(chan packet, 1<<14)}
	go l.accept(target)
	go l.deliver()
	return l
}

func (l *line) accept(target string) {
	for {
		near, err := l.listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		far, err := net.Dial("tcp", target)
		if err != nil {
			near.Close()
			continue
		}
		go l.read(near, far)
		go l.read(far, near)
	}
}

func (l *line) read(from, to net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		size, err := from.Read(buffer)
		if err != nil {
			l.packets <- packet{time.Now(), to, nil}
			return
		}
		l.packets <- packet{time.Now(), to, slices.Clone(buffer[:size])}
	}
}

func (l *line) deliver() {
	for p := range l.packets {
		sleepUntil(p.sent.Add(time.Duration(l.oneWay.Load())))
		if _, err := p.to.Write(p.data); err != nil || p.data == nil {
			p.to.Close()
		}
	}
}

// sleepUntil sleeps in the kernel, because Go rounds the timers of an idle process up to a millisecond.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		timeout := unix.NsecToTimeval(int64(left))
		// The loop repeats a sleep that a signal has interrupted.
		_, _ = unix.Select(0, nil, nil, nil, &timeout)
	}
}
