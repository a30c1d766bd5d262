package kafka

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// sourceGroup marks a group's own config. No snapshot has this source.
const sourceGroup state.ConfigSource = "group"

func groupResource(name string) state.ConfigResource {
	return state.ConfigResource{Type: state.GroupResource, Name: name}
}

// listConfiguredGroups returns all groups that have configs, also those that the client may not read.
func listConfiguredGroups(ctx context.Context, from requester) (groups []state.ConfigResource, err error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(state.GroupResource)}
	resp, err := req.RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	if resp.Version < 1 { // Before Kafka 4.1, this request lists only client metrics.
		return nil, kerr.UnsupportedVersion
	}
	for _, r := range resp.ConfigResources {
		groups = append(groups, groupResource(r.Name))
	}
	return groups, kafkaError(resp.ErrorCode, nil)
}

// describeGroupConfigs reads the configs of all groups that have any. The map of a group is nil if ballast may not
// read it, as is usual on a shared cluster.
func describeGroupConfigs(ctx context.Context, from requester) (entityValues, error) {
	groups, err := listConfiguredGroups(ctx, from)
	if err != nil {
		return nil, err
	}
	entities := entityValues{}
	for batch := range slices.Chunk(groups, configBatchSize) {
		results, err := describeConfigs(ctx, from, batch, nil)
		if err != nil {
			return nil, err
		}
		for i, result := range results {
			switch {
			case lacksPermission(result.err):
				entities[batch[i].Name] = nil
			case result.err != nil:
				return nil, result.err
			default:
				entities[batch[i].Name] = valuesFromSource(result.values, sourceGroup)
			}
		}
	}
	return entities, nil
}

func (*Client) sendGroupConfigs(
	ctx context.Context, to requester, alters []state.AlterValues, mode requestMode,
) (map[string]error, error) {
	results, err := sendConfigs(ctx, to, lists.Map(alters, func(a state.AlterValues) state.AlterConfigs {
		return state.AlterConfigs{Resource: groupResource(a.Name), Changes: a.Changes}
	}), mode)
	errs := map[string]error{}
	for resource, result := range results {
		if lacksPermission(result) { // MissingPermissions cannot find that earlier, and Kafka does not name it.
			needed := state.Permission{Operation: state.OpAlterConfigs, Group: resource.Name}
			result = kafkaError(kerr.GroupAuthorizationFailed.Code, new("ballast needs "+needed.String()))
		}
		errs[resource.Name] = result
	}
	return errs, err
}
