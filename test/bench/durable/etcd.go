package durable

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// ErrNoEtcd means that the etcd program isn't installed (Debian: etcd-server).
var ErrNoEtcd = errors.New("no etcd program found")

// Etcd is a single etcd on loopback.
type Etcd struct {
	cmd   *exec.Cmd
	log   *os.File
	conns []*grpc.ClientConn // one per client, so that they don't share a stream
	puts  []uint64           // number of puts per client; each client uses only its element
	value []byte
}

// StartEtcd starts etcd and connects the clients. Its data is under dir, which should be on the measured disk.
// Close stops etcd.
func StartEtcd(ctx context.Context, dir string, clients, valueSize int) (*Etcd, error) {
	program, err := exec.LookPath("etcd")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoEtcd, err)
	}
	addrs, err := freeAddresses(2)
	if err != nil {
		return nil, err
	}
	e := &Etcd{puts: make([]uint64, clients), value: make([]byte, valueSize)}
	if err := e.start(program, dir, addrs[0], addrs[1]); err != nil {
		return nil, err
	}
	if err := e.connect(ctx, addrs[0], clients); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

func (e *Etcd) start(program, dir, client, peer string) (err error) {
	if e.log, err = os.Create(filepath.Join(dir, "etcd.log")); err != nil {
		return fmt.Errorf("create etcd's log: %w", err)
	}
	e.cmd = exec.Command(program,
		"--data-dir", filepath.Join(dir, "etcd"),
		"--listen-client-urls", "http://"+client, "--advertise-client-urls", "http://"+client,
		"--listen-peer-urls", "http://"+peer, "--initial-advertise-peer-urls", "http://"+peer,
		"--initial-cluster", "default=http://"+peer)
	e.cmd.Stdout, e.cmd.Stderr = e.log, e.log
	if err := e.cmd.Start(); err != nil {
		return errors.Join(fmt.Errorf("start etcd: %w", err), e.log.Close())
	}
	return nil
}

// connect waits until etcd has elected itself, which the first answered write shows.
func (e *Etcd) connect(ctx context.Context, addr string, clients int) error {
	for range clients {
		conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return fmt.Errorf("connect to etcd: %w", err)
		}
		e.conns = append(e.conns, conn)
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for client := range clients {
		if err := e.Put(ctx, client); err != nil {
			return fmt.Errorf("wait for etcd (its log is %s): %w", e.log.Name(), err)
		}
	}
	return nil
}

// Put is a [Write]. It uses a new key each time, like the entries of a log.
func (e *Etcd) Put(ctx context.Context, client int) error {
	e.puts[client]++
	key := fmt.Appendf(nil, "/bench/%04d/%012d", client, e.puts[client])
	request := appendField(appendField(nil, 1, key), 2, e.value)
	var response []byte
	err := e.conns[client].Invoke(ctx, "/etcdserverpb.KV/Put", &request, &response,
		grpc.ForceCodecV2(rawCodec{}), grpc.WaitForReady(true))
	if err != nil {
		return fmt.Errorf("put: %w", err)
	}
	return nil
}

// Range reads the client's first value. The read is linearizable, which is etcd's default.
func (e *Etcd) Range(ctx context.Context, client int) error {
	request := appendField(nil, 1, fmt.Appendf(nil, "/bench/%04d/%012d", client, 1))
	var response []byte
	err := e.conns[client].Invoke(ctx, "/etcdserverpb.KV/Range", &request, &response,
		grpc.ForceCodecV2(rawCodec{}), grpc.WaitForReady(true))
	if err != nil {
		return fmt.Errorf("range: %w", err)
	}
	if len(response) < len(e.value) {
		return fmt.Errorf("range: the answer of %d bytes does not hold the value", len(response))
	}
	return nil
}

// Close stops etcd and waits for its end.
func (e *Etcd) Close() error {
	var errs []error
	for _, c := range e.conns {
		errs = append(errs, c.Close())
	}
	errs = append(errs, e.cmd.Process.Kill())
	_ = e.cmd.Wait() // reports that it was killed
	return errors.Join(append(errs, e.log.Close())...)
}

// freeAddresses returns loopback addresses whose ports are free.
func freeAddresses(n int) ([]string, error) {
	var addrs []string
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		defer l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs, nil
}
