package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"unique"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// configBatch is how many resources one DescribeConfigs asks for. A topic has
// some 40 keys, and Kafka took 4 s for the first 200 on a slow machine.
const configBatch = 250

// Configs reads effective values with their sources: the named keys, or all for
// nil. A broker's come from that broker, which alone knows them. Others come from
// any broker.
func (c *Client) Configs(ctx context.Context, resources []state.ConfigResource, keys []string) ([]map[string]state.ConfigValue, []error, error) {
	var requests [][]int // the resources of each
	var shared []int
	for i, res := range resources {
		if _, ok := brokerOf(res); ok {
			requests = append(requests, []int{i})
		} else {
			shared = append(shared, i)
		}
	}
	requests = slices.AppendSeq(requests, slices.Chunk(shared, configBatch))
	values := make([]map[string]state.ConfigValue, len(resources))
	errs := make([]error, len(resources))
	failed := make([]error, len(requests))
	inParallel(len(requests), func(n int) {
		part := make([]state.ConfigResource, len(requests[n]))
		for k, i := range requests[n] {
			part[k] = resources[i]
		}
		var found []configs
		var err error
		id, isBroker := brokerOf(part[0])
		switch {
		case isBroker:
			if found, err = c.describeConfigs(ctx, c.readFrom(id), part, keys); err != nil {
				found = []configs{{err: err}}
				err = nil
			}
		default:
			found, err = c.describeConfigs(ctx, c.read(), part, keys)
		}
		failed[n] = err
		for k := range found {
			i := requests[n][k]
			values[i] = found[k].values
			errs[i] = found[k].err
		}
	})
	return values, errs, cmp.Or(failed...)
}

// ConfigsFrom reads the named configs of resources as one broker shows them. Brokers learn of a
// change one after another, on Kafka 4.3 within 245 ms. If the broker does not answer within
// five seconds, each resource that is left has that error.
func (c *Client) ConfigsFrom(ctx context.Context, id state.BrokerID, resources []state.ConfigResource, keys []string) (values []map[string]state.ConfigValue, errs []error) {
	for batch := range slices.Chunk(resources, configBatch) {
		ctx, cancel := context.WithTimeout(ctx, slowBrokerTimeout)
		found, err := c.describeConfigs(ctx, c.readFrom(id), batch, keys)
		cancel()
		if err != nil {
			found = slices.Repeat([]configs{{err: err}}, len(resources)-len(values))
		}
		for _, f := range found {
			values = append(values, f.values)
			errs = append(errs, f.err)
		}
		if err != nil {
			break
		}
	}
	return values, errs
}

// brokerOf returns the broker that a resource belongs to.
func brokerOf(res state.ConfigResource) (state.BrokerID, bool) {
	id, err := strconv.ParseInt(res.Name, 10, 32)
	return state.BrokerID(id), err == nil && res.Type == state.BrokerResource
}

// configs are the configs of one resource, or why they cannot be read.
type configs struct {
	values map[string]state.ConfigValue
	err    error
}

// describeConfigs asks for the configs of some resources.
func (c *Client) describeConfigs(ctx context.Context, ask requester, resources []state.ConfigResource, keys []string) ([]configs, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, res := range resources {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType = kmsg.ConfigResourceType(res.Type)
		r.ResourceName = res.Name
		r.ConfigNames = keys
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, ask)
	if err != nil {
		return nil, err
	}
	byResource := map[state.ConfigResource]configs{}
	for i := range resp.Resources {
		a := &resp.Resources[i]
		found := configs{err: kafkaError(a.ErrorCode, a.ErrorMessage)}
		if found.err == nil {
			found.values = valuesOf(a.Configs)
		}
		byResource[state.ConfigResource{Type: state.ResourceType(a.ResourceType), Name: a.ResourceName}] = found
	}
	out := make([]configs, len(resources))
	for i, res := range resources {
		var ok bool
		if out[i], ok = byResource[res]; !ok {
			out[i].err = fmt.Errorf("the answer does not mention %q", res.Name)
		}
	}
	return out, nil
}

// valuesOf returns configs by name, without those that are null (secret or unset).
// Thousands of topics share one copy of each string.
func valuesOf(list []kmsg.DescribeConfigsResponseResourceConfig) map[string]state.ConfigValue {
	out := make(map[string]state.ConfigValue, len(list))
	for i := range list {
		if v := list[i].Value; v != nil {
			out[unique.Make(list[i].Name).Value()] = state.ConfigValue{Value: unique.Make(*v).Value(), Source: sourceOf(list[i].Source)}
		}
	}
	return out
}

func sourceOf(source kmsg.ConfigSource) state.ConfigSource {
	switch source {
	case kmsg.ConfigSourceDynamicTopicConfig:
		return state.SourceTopic
	case kmsg.ConfigSourceDynamicBrokerConfig:
		return state.SourceBroker
	case kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return state.SourceCluster
	case kmsg.ConfigSourceStaticBrokerConfig:
		return state.SourceStatic
	}
	return state.SourceDefault
}

// configsAgree reports whether all brokers that answer show the same overrides of some topics.
func (c *Client) configsAgree(ctx context.Context, brokers []state.BrokerID, resources []state.ConfigResource) bool {
	shown := make([][]configs, len(brokers))
	inParallel(len(brokers), func(i int) { shown[i], _ = c.describeConfigs(ctx, c.readFrom(brokers[i]), resources, nil) })
	shown = slices.DeleteFunc(shown, func(answer []configs) bool { return answer == nil })
	overrides := func(c configs) map[string]string { return (&state.Topic{Config: c.values}).Overrides() }
	same := func(a, b configs) bool { return maps.Equal(overrides(a), overrides(b)) }
	return !slices.ContainsFunc(shown, func(answer []configs) bool { return !slices.EqualFunc(answer, shown[0], same) })
}

// checkValue refuses a value that is too long.
func checkValue(name, value string) error {
	if n := len(value); n > state.MaxConfigBytes {
		return invalidRequest("%s has %d bytes; Kafka stores at most %d", name, n, state.MaxConfigBytes)
	}
	return nil
}

// AlterConfigs sets and deletes configs (KIP-339). A broker's go to that broker,
// since no other accepts them.
func (c *Client) AlterConfigs(ctx context.Context, alters []state.AlterConfigs) ([]error, error) {
	byBroker := map[state.BrokerID][]int{}
	for i, a := range alters {
		id, ok := brokerOf(a.Resource)
		if !ok {
			id = anyBroker
		}
		byBroker[id] = append(byBroker[id], i)
	}
	brokers := slices.Sorted(maps.Keys(byBroker))
	errs := make([]error, len(alters))
	failed := make([]error, len(brokers))
	inParallel(len(brokers), func(n int) {
		at := byBroker[brokers[n]]
		part := make([]state.AlterConfigs, len(at))
		for k, i := range at {
			part[k] = alters[i]
		}
		partErrs, err := c.alterConfigs(ctx, brokers[n], part, carryOut)
		for k, i := range at {
			errs[i] = partErrs[k]
		}
		if brokers[n] == anyBroker {
			failed[n] = err // another broker's failure is in the errors of its items
		}
	})
	return errs, cmp.Or(failed...)
}

// alterConfigs sends changes to one broker.
func (c *Client) alterConfigs(ctx context.Context, to state.BrokerID, alters []state.AlterConfigs, mode requestMode) ([]error, error) {
	resources := make([]state.ConfigResource, len(alters))
	errs := make([]error, len(alters))
	for i, a := range alters {
		resources[i] = a.Resource
		for _, ch := range a.Changes {
			switch {
			case ch.Value == nil || errs[i] != nil:
			case *ch.Value == "":
				errs[i] = invalidRequest("%s: an empty value would not be stored as one; delete the config instead", ch.Name)
			default:
				errs[i] = checkValue(ch.Name, *ch.Value)
			}
		}
	}
	return items[state.ConfigResource]{name: "IncrementalAlterConfigs", to: to, keys: resources, errs: errs,
		weight: func(i int) int {
			n := len(alters[i].Changes)
			for _, ch := range alters[i].Changes {
				n += len(text(ch.Value)) / 100
			}
			return n
		},
		send: func(ctx context.Context, to requester, at []int) (map[state.ConfigResource]error, error) {
			req := kmsg.NewPtrIncrementalAlterConfigsRequest()
			req.ValidateOnly = mode == validateOnly
			for _, i := range at {
				res := kmsg.NewIncrementalAlterConfigsRequestResource()
				res.ResourceType = kmsg.ConfigResourceType(resources[i].Type)
				res.ResourceName = resources[i].Name
				for _, ch := range alters[i].Changes {
					cfg := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
					cfg.Name = ch.Name
					cfg.Value = ch.Value
					cfg.Op = kmsg.IncrementalAlterConfigOpSet
					if ch.Value == nil {
						cfg.Op = kmsg.IncrementalAlterConfigOpDelete
					}
					res.Configs = append(res.Configs, cfg)
				}
				req.Resources = append(req.Resources, res)
			}
			r, err := req.RequestWith(ctx, to)
			if err != nil {
				return nil, err
			}
			errs := map[state.ConfigResource]error{}
			for _, a := range r.Resources {
				errs[state.ConfigResource{Type: state.ResourceType(a.ResourceType), Name: a.ResourceName}] = kafkaError(a.ErrorCode, a.ErrorMessage)
			}
			return errs, nil
		}}.write(ctx, c)
}
