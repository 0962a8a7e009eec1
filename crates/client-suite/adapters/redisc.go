// Adapter for redisc, the cluster client on top of redigo. Its RetryConn, which follows redirects, takes only single
// commands, so there are no workloads for pipelines, transactions and pub/sub.
//
// Install: go mod init adapter && go mod tidy && go build redisc.go
// Run:     rcsim test-client -- ./redisc
package main

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/mna/redisc"
)

type request struct {
	ID    int64
	Op    string
	Seeds []struct {
		Host string
		Port int
	}
	TimeoutMs        int `json:"timeout_ms"`
	Replicas         bool
	Key, Script, Arg string
	Args             []any
	Seconds          float64
}

var (
	cluster  *redisc.Cluster
	replicas bool
	output   sync.Mutex
)

func connect(r request) error {
	timeout := time.Duration(r.TimeoutMs) * time.Millisecond
	cluster, replicas = &redisc.Cluster{
		DialOptions: []redis.DialOption{
			redis.DialConnectTimeout(timeout), redis.DialReadTimeout(timeout), redis.DialWriteTimeout(timeout),
		},
		CreatePool: func(address string, options ...redis.DialOption) (*redis.Pool, error) {
			dial := func() (redis.Conn, error) { return redis.Dial("tcp", address, options...) }
			return &redis.Pool{MaxIdle: 4, Dial: dial}, nil
		},
	}, r.Replicas
	for _, seed := range r.Seeds {
		cluster.StartupNodes = append(cluster.StartupNodes, net.JoinHostPort(seed.Host, strconv.Itoa(seed.Port)))
	}
	return cluster.Refresh()
}

func perform(r request) (any, error) {
	switch r.Op {
	case "connect":
		return nil, connect(r)
	case "close":
		return nil, cluster.Close()
	}
	plain := cluster.Get()
	defer plain.Close()
	if replicas && r.Op == "command" && r.Args[0] == "GET" {
		if err := redisc.ReadOnlyConn(plain); err != nil {
			return nil, err
		}
	}
	if err := redisc.BindConn(plain, r.Key); err != nil {
		return nil, err
	}
	conn, err := redisc.RetryConn(plain, 5, 100*time.Millisecond)
	switch {
	case err != nil:
		return nil, err
	case r.Op == "script":
		return redis.NewScript(1, r.Script).Do(conn, r.Key, r.Arg)
	case r.Op == "blpop":
		return conn.Do("BLPOP", r.Key, r.Seconds)
	default:
		return conn.Do(fmt.Sprint(r.Args[0]), r.Args[1:]...)
	}
}

// readable turns the bytes in a reply into strings.
func readable(reply any) any {
	switch value := reply.(type) {
	case []byte:
		return string(value)
	case []any:
		for i := range value {
			value[i] = readable(value[i])
		}
	}
	return reply
}

func write(line map[string]any) {
	output.Lock()
	defer output.Unlock()
	if json.NewEncoder(os.Stdout).Encode(line) != nil {
		os.Exit(1)
	}
}

func version() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, module := range build.Deps {
			if module.Path == "github.com/mna/redisc" {
				return module.Version
			}
		}
	}
	return "unknown"
}

func main() {
	write(map[string]any{
		"client": "redisc", "version": version(), "options": "pools of 4, RetryConn with 5 attempts",
		"workloads": []string{"commands", "replica-reads", "scripts", "blocking-reads"},
	})
	for input := json.NewDecoder(os.Stdin); ; {
		var r request
		if input.Decode(&r) != nil {
			return
		}
		go func() {
			if result, err := perform(r); err != nil {
				write(map[string]any{"id": r.ID, "error": err.Error()})
			} else {
				write(map[string]any{"id": r.ID, "result": readable(result)})
			}
		}()
	}
}
