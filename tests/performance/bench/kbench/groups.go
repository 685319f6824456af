package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// formMax is the timeout for all consumer groups to receive their assignments.
const formMax = time.Minute

// members starts the consumer groups that the flag -groups requests, with one member each. Each member reads the
// whole topic and commits offsets. The method returns when all members have their assignments. The caller must
// close the clients, even after an error.
func (o options) members(ctx context.Context) (all []*kgo.Client, err error) {
	assigned := make(chan struct{}, o.groups)
	for k := range o.groups {
		tell := sync.OnceFunc(func() { assigned <- struct{}{} })
		cl, err := kgo.NewClient(o.with(kgo.ConsumerGroup(fmt.Sprint(o.topic, "-", k)), kgo.ConsumeTopics(o.topic),
			kgo.FetchMaxWait(fetchWait), kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { tell() }))...)
		if err != nil {
			return all, err
		}
		all = append(all, cl)
	}
	late := time.After(formMax)
	for range all {
		select {
		case <-assigned:
		case <-ctx.Done():
			return all, ctx.Err()
		case <-late:
			return all, errors.New("the groups have not formed within " + formMax.String())
		}
	}
	return all, nil
}
