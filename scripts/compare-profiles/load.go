// Usage: load RATE SECONDS
// Starts RATE increments a second with the default settings of go-redis, and prints when each began and how it ended.
package main

import "C" // rcsim runs only programs that are linked with glibc.

import (
	"context"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	rate, _ := strconv.Atoi(os.Args[1])
	seconds, _ := strconv.Atoi(os.Args[2])
	start := time.Now()
	note := func(word string, number int) {
		fmt.Printf("request %d %s %.3f\n", number, word, time.Since(start).Seconds())
	}
	// The size of the connection pool depends on the number of cores, and the profile assumes two.
	runtime.GOMAXPROCS(2)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: strings.Split(os.Getenv("RCSIM_NODES"), ",")})
	for number := 0; number < rate*seconds; number++ {
		note("began", number)
		go func(number int) {
			if client.Incr(context.Background(), fmt.Sprintf("app:%d", rand.Intn(100))).Err() == nil {
				note("served", number)
			} else {
				note("failed", number)
			}
		}(number)
		time.Sleep(time.Until(start.Add(time.Duration(number+1) * time.Second / time.Duration(rate))))
	}
}
