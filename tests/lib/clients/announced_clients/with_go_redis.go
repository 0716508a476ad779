// with_go_redis PORT: go-redis's cluster client with default options. See announced.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

const channel = "go-redis:{b}"

func report(word string, number int, err error) {
	if err != nil {
		fmt.Printf("failed %q\n", err.Error())
	} else {
		fmt.Println(word, number)
	}
}

func scan(ctx context.Context, primary *redis.Client) error {
	keys := primary.Scan(ctx, 0, "go-redis:*", 0).Iterator()
	for keys.Next(ctx) {
		fmt.Println("found", keys.Val())
	}
	return keys.Err()
}

func main() {
	ctx := context.Background()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + os.Args[1]}})
	subscriber := client.SSubscribe(ctx, channel)
	if _, err := subscriber.Receive(ctx); err != nil { // the confirmation
		log.Fatal(err)
	}
	go func() {
		for message := range subscriber.Channel() {
			fmt.Println("heard", message.Payload)
		}
	}()
	lines := make(chan bool, 1)
	go func() {
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			lines <- true
		}
		os.Exit(0)
	}()
	for number := 0; ; number++ {
		if len(lines) > 0 {
			<-lines
			if err := client.ForEachMaster(ctx, scan); err != nil {
				log.Fatal(err)
			}
			fmt.Println("scanned", number)
		}
		report("wrote", number, client.Set(ctx, fmt.Sprint("go-redis:", number), number, 0).Err())
		report("published", number, client.SPublish(ctx, channel, number).Err())
		time.Sleep(5 * time.Millisecond)
	}
}
