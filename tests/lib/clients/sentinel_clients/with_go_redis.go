// with_go_redis PORT...: see sentinel_libraries.py.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/redis/go-redis/v9"
)

func connect() *redis.Client {
	options := redis.FailoverOptions{MasterName: "mymaster"}
	for _, port := range os.Args[1:] {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	return redis.NewFailoverClient(&options)
}

func use(client *redis.Client) string {
	err := client.Get(context.Background(), "present").Err()
	if err == nil {
		err = client.Incr(context.Background(), "count").Err()
	}
	if errors.Is(err, redis.Nil) {
		return "missing"
	}
	if err != nil {
		return fmt.Sprintf("failed: %q", err.Error())
	}
	return "ok"
}

func main() {
	lasting := connect()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "new" {
			client := connect()
			fmt.Println(use(client))
			client.Close()
		} else {
			fmt.Println(use(lasting))
		}
	}
}
