// One server of hashicorp/raft on BoltDB. It takes the same arguments and requests as replica-member.mjs.
package main

import (
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"sort"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
)

// counter is the state machine. Neither side of the comparison takes snapshots.
type counter struct{ count int }

func (c *counter) Apply(*raft.Log) any                 { c.count++; return c.count }
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots") }
func (c *counter) Restore(io.ReadCloser) error         { return errors.New("no snapshots") }

func main() {
	control, directory, self, addresses := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]

	// The defaults, except for the largest batches that it allows, a log cache, and no snapshots.
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(self)
	config.LogLevel = "ERROR"
	config.MaxAppendEntries = 1024
	config.SnapshotInterval = 24 * time.Hour
	check(os.MkdirAll(directory, 0o700))
	store, err := raftboltdb.NewBoltStore(filepath.Join(directory, "raft.db"))
	check(err)
	logs, err := raft.NewLogCache(4096, store)
	check(err)
	transport, err := raft.NewTCPTransport(self, nil, 3, 10*time.Second, os.Stderr)
	check(err)

	var members raft.Configuration
	for _, address := range addresses {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	snapshots := raft.NewDiscardSnapshotStore()
	check(raft.BootstrapCluster(config, logs, store, snapshots, transport, members))
	server, err := raft.NewRaft(config, &counter{}, logs, store, snapshots, transport)
	check(err)

	write := func() { check(server.Apply([]byte("0123456789abcdef"), 0).Error()) }
	http.HandleFunc("/leads", func(w http.ResponseWriter, _ *http.Request) {
		check(json.NewEncoder(w).Encode(server.State() == raft.Leader))
	})
	http.HandleFunc("/write", func(w http.ResponseWriter, _ *http.Request) {
		write()
		check(json.NewEncoder(w).Encode(1))
	})
	http.HandleFunc("/load", func(w http.ResponseWriter, r *http.Request) {
		var l load
		check(json.NewDecoder(r.Body).Decode(&l))
		check(json.NewEncoder(w).Encode(closedLoop(write, l)))
	})
	check(http.ListenAndServe(control, nil))
}

type load struct {
	InFlight        int
	WarmUp, Seconds float64
}

// closedLoop measures as closed-loop.mjs does.
func closedLoop(operate func(), l load) map[string]float64 {
	from := time.Now().Add(time.Duration(l.WarmUp * float64(time.Second)))
	to := from.Add(time.Duration(l.Seconds * float64(time.Second)))
	perClient := make([][]float64, l.InFlight)
	var clients sync.WaitGroup
	for i := range perClient {
		clients.Add(1)
		go func(times *[]float64) {
			defer clients.Done()
			for began := time.Now(); began.Before(to); {
				operate()
				ended := time.Now()
				if ended.After(from) && ended.Before(to) {
					*times = append(*times, ended.Sub(began).Seconds()*1000)
				}
				began = ended
			}
		}(&perClient[i])
	}
	clients.Wait()
	var all []float64
	for _, times := range perClient {
		all = append(all, times...)
	}
	if len(all) == 0 {
		log.Fatal("no write ended within the measured time")
	}
	sort.Float64s(all)
	return map[string]float64{"perSecond": float64(len(all)) / l.Seconds, "p50": all[len(all)/2], "p99": all[len(all)*99/100]}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
