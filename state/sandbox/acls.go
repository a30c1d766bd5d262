package sandbox

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file responds to the requests about ACLs. The sandbox has an authorizer if its snapshot has one.
// It stores ACLs, but does not enforce them: its clients do not authenticate, and count as super
// users.

// aclError returns why requests about ACLs are refused, or nil.
func (c *cluster) aclError() error {
	switch access := c.Snapshot.Access; {
	case access == nil || !access.Authorizer:
		return refuse(kerr.SecurityDisabled, "No Authorizer is configured on the broker")
	case access.Unreadable != "":
		return refuse(kerr.ClusterAuthorizationFailed, "Cluster authorization failed.")
	}
	return nil
}

// accessState returns the state.Access of the initial snapshot, with the current ACLs.
func (c *cluster) accessState() *state.Access {
	if c.Snapshot.Access == nil {
		return nil
	}
	access := *c.Snapshot.Access
	access.ACLs = slices.Clone(c.acls)
	return &access
}

// wireACL converts an ACL to the types of Kafka's protocol. It borrows a type of DeleteAcls, which has all the fields.
func wireACL(acl state.ACL) kmsg.DeleteACLsResponseResultMatchingACL {
	w := kmsg.DeleteACLsResponseResultMatchingACL{
		Principal: acl.Principal, Host: acl.Host, ResourceName: acl.Name,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	// A kind or an operation that kmsg does not know becomes UNKNOWN.
	w.ResourceType, _ = kmsg.ParseACLResourceType(string(acl.Kind))
	w.Operation, _ = kmsg.ParseACLOperation(string(acl.Operation))
	if acl.Prefixed {
		w.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	}
	if acl.Deny {
		w.PermissionType = kmsg.ACLPermissionTypeDeny
	}
	return w
}

// matchesACL reports whether a filter matches an ACL, as Kafka's class AclBindingFilter does.
func matchesACL(f *kmsg.DeleteACLsRequestFilter, acl state.ACL) bool {
	w := wireACL(acl)
	return matchesOptional(f.Principal, acl.Principal) && matchesOptional(f.Host, acl.Host) && matchesPattern(f, acl) &&
		(f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == w.ResourceType) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == w.Operation) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == w.PermissionType)
}

// matchesOptional reports whether a value matches a field of a filter. A nil field matches every value.
func matchesOptional(field *string, value string) bool { return field == nil || *field == value }

// matchesPattern compares only the resource name and the pattern type of a filter with those of an ACL.
func matchesPattern(f *kmsg.DeleteACLsRequestFilter, acl state.ACL) bool {
	nameMatches := matchesOptional(f.ResourceName, acl.Name)
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeAny:
		return nameMatches
	case kmsg.ACLResourcePatternTypeLiteral:
		return nameMatches && !acl.Prefixed
	case kmsg.ACLResourcePatternTypePrefixed:
		return nameMatches && acl.Prefixed
	case kmsg.ACLResourcePatternTypeMatch:
		if nameMatches {
			return true
		}
		// MATCH also finds the ACLs that cover the name. For "orders.eu", it finds the prefix "orders" and the wildcard.
		// Covers needs a kind. Use the ACL's own, because matchesACL compares the kinds.
		return acl.Covers(state.Resource{Kind: acl.Kind, Name: *f.ResourceName})
	default:
		return false
	}
}

// asksForAccountNames imitates a hosted service that shows service accounts by number (see NumberPrincipals). On such a
// service, the filter UserV2:* matches all principals, and shows the accounts by name. The method reports whether a
// request has that filter.
func (c *cluster) asksForAccountNames(req *kmsg.DescribeACLsRequest) bool {
	return c.behaves(NumberPrincipals) && req.Principal != nil && *req.Principal == "UserV2:*"
}

func describeACLs(c *call, req *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) {
	resp.ErrorCode, resp.ErrorMessage = encodeError(c.aclError())
	if resp.ErrorCode != 0 {
		return
	}
	// DescribeAcls and DeleteAcls have the same filter, but kmsg has a type for it only in DeleteAcls.
	filter := &kmsg.DeleteACLsRequestFilter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, ResourcePatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType,
	}
	wantsAccountNames := c.asksForAccountNames(req)
	if wantsAccountNames {
		filter.Principal = nil
	}
	for _, acl := range c.asShown().acls { // A broker that lags shows older ACLs.
		if !matchesACL(filter, acl) {
			continue
		}
		w := wireACL(acl)
		resp.Resources = append(resp.Resources, kmsg.DescribeACLsResponseResource{
			ResourceType: w.ResourceType, ResourceName: w.ResourceName, ResourcePatternType: w.ResourcePatternType,
			ACLs: []kmsg.DescribeACLsResponseResourceACL{{
				Principal:      c.shownPrincipal(acl.Principal, wantsAccountNames),
				Host:           w.Host,
				Operation:      w.Operation,
				PermissionType: w.PermissionType,
			}},
		})
	}
}

// ACLOf returns the ACL that an item of a CreateAcls request adds.
func ACLOf(w kmsg.CreateACLsRequestCreation) state.ACL {
	resource := state.Resource{
		Kind:     state.ResourceKind(strings.ToLower(w.ResourceType.String())),
		Name:     w.ResourceName,
		Prefixed: w.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
	}
	deny := w.PermissionType == kmsg.ACLPermissionTypeDeny
	return state.ACL{
		Principal: w.Principal,
		Resource:  resource,
		Operation: state.OperationOf(w.Operation.String()),
		Host:      w.Host,
		Deny:      deny,
	}
}

// creationError returns why an item of a CreateAcls request is refused, or nil.
func (c *cluster) creationError(w kmsg.CreateACLsRequestCreation) error {
	if err := c.aclError(); err != nil {
		return err
	}
	// An ACL cannot have the values UNKNOWN, ANY or MATCH. They come first in their enums, so <= finds them.
	hasInvalidEnum := w.ResourceType <= kmsg.ACLResourceTypeAny || w.Operation <= kmsg.ACLOperationAny ||
		w.PermissionType <= kmsg.ACLPermissionTypeAny || w.ResourcePatternType <= kmsg.ACLResourcePatternTypeMatch
	if hasInvalidEnum || w.ResourceName == "" || !strings.Contains(w.Principal, ":") {
		return refuse(kerr.InvalidRequest, "Invalid ACL")
	}
	if strings.Contains(w.Host, "/") && c.metadataVersion.IsBefore(state.VersionWithHostRanges) {
		return refuse(kerr.UnsupportedVersion, "A range of hosts requires metadata.version 4.4-IV1 or higher.")
	}
	return nil
}

// createACLs adds the valid ACLs of a request. resp already has a result for each ACL; see fillACLResults.
func createACLs(c *call, req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	c.saveCatalog()
	for i, w := range req.Creations {
		err := c.creationError(w)
		if err == nil {
			c.acls = append(c.acls, ACLOf(w))
		}
		resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = encodeError(err)
	}
	c.acls = state.SortedACLs(c.acls)
}

// deleteACLs removes the ACLs that match a filter. resp already has a result for each filter; see fillACLResults.
func deleteACLs(c *call, req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse) {
	c.saveCatalog()
	for i := range req.Filters {
		result := &resp.Results[i]
		result.ErrorCode, result.ErrorMessage = encodeError(c.aclError())
		if result.ErrorCode != 0 {
			continue
		}
		var kept []state.ACL
		for _, acl := range c.acls {
			if matchesACL(&req.Filters[i], acl) {
				result.MatchingACLs = append(result.MatchingACLs, wireACL(acl))
			} else {
				kept = append(kept, acl)
			}
		}
		c.acls = kept
	}
}

// fillACLResults fills the response to CreateAcls or DeleteAcls with one result per item, each with the
// given error code. It does nothing for other requests. responseTo calls it before the request's handler runs.
func fillACLResults(req kmsg.Request, resp kmsg.Response, code int16) {
	switch req := req.(type) {
	case *kmsg.CreateACLsRequest:
		result := []kmsg.CreateACLsResponseResult{{ErrorCode: code}}
		resp.(*kmsg.CreateACLsResponse).Results = slices.Repeat(result, len(req.Creations))
	case *kmsg.DeleteACLsRequest:
		result := []kmsg.DeleteACLsResponseResult{{ErrorCode: code}}
		resp.(*kmsg.DeleteACLsResponse).Results = slices.Repeat(result, len(req.Filters))
	}
}

// staticAccessConfigs returns the authorizer's configs that the brokers list, with hidden values.
func staticAccessConfigs(a *state.Access) map[string]string {
	if a != nil && a.Openness == state.OpennessSet {
		return map[string]string{state.AllowEveryoneConfig: "true"}
	}
	return map[string]string{}
}
