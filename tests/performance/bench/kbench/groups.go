package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// formMax is how long groups may take to get their partitions.
const formMax = time.Minute

// members are the only ones of -groups groups, each of which reads the whole topic and commits. It returns when all have
// their partitions. The caller closes them, also after an error.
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
