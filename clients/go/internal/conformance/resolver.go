package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
)

// init resolves every name to 127.0.0.1 and 127.0.0.2, for the scenario with a silent address.
func init() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go respondToQuery(server)
		return client, nil
	}}
}

// respondToQuery serves one query of DNS over TCP (RFC 1035).
func respondToQuery(conn net.Conn) {
	defer conn.Close()
	const headerBytes, typeA = 12, 1
	query := make([]byte, 512)
	if _, err := conn.Read(query); err != nil {
		return
	}
	query = query[2:]
	nameEnd := headerBytes + bytes.IndexByte(query[headerBytes:], 0)
	response := append([]byte{query[0], query[1], 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[headerBytes:nameEnd+5]...)
	for host := byte(1); host <= 2 && query[nameEnd+2] == typeA; host++ {
		response[7] = host
		response = append(response, 0xc0, headerBytes, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, host)
	}
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...))
}
