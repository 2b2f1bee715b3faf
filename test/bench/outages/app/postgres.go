package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

const idleConnections = 2

// pool holds idle connections to PostgreSQL. It speaks the simple query protocol, to a server that trusts it.
type pool chan net.Conn

// query returns the rows of a statement with at most one column, once it is committed.
func (p pool) query(statement string) ([]string, error) {
	conn, err := p.connection()
	if err != nil {
		return nil, err
	}
	rows, err := exchange(conn, "Q", statement+"\x00")
	if err != nil {
		conn.Close()
		return nil, err
	}

	select {
	case p <- conn:
	default:
		conn.Close()
	}
	return rows, nil
}

// connection returns an idle connection that answers an empty query, or else a new one.
func (p pool) connection() (net.Conn, error) {
	select {
	case conn := <-p:
		if _, err := exchange(conn, "Q", "\x00"); err == nil {
			return conn, nil
		}
		conn.Close()
	default:
	}

	conn, err := net.DialTimeout("tcp", "db:5432", patience)
	if err != nil {
		return nil, err
	}
	const version3 = "\x00\x03\x00\x00"
	if _, err := exchange(conn, "", version3+"user\x00shop\x00database\x00postgres\x00\x00"); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// exchange sends a message, and reads until the server is ready for the next.
func exchange(conn net.Conn, kind, message string) (rows []string, err error) {
	const lengthSize, rowHeader = 4, 6

	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	head := binary.BigEndian.AppendUint32([]byte(kind), uint32(lengthSize+len(message)))
	if _, err := conn.Write(append(head, message...)); err != nil {
		return nil, err
	}

	for {
		var reply struct {
			Kind   byte
			Length uint32
		}
		if err := binary.Read(conn, binary.BigEndian, &reply); err != nil {
			return nil, err
		}
		body := make([]byte, reply.Length-lengthSize)
		if _, err := io.ReadFull(conn, body); err != nil {
			return nil, err
		}

		switch reply.Kind {
		case 'D': // DataRow
			rows = append(rows, string(body[rowHeader:]))
		case 'E': // ErrorResponse
			return nil, fmt.Errorf("the database says: %s", strings.ReplaceAll(string(body), "\x00", " "))
		case 'Z': // ReadyForQuery
			return rows, nil
		}
	}
}
